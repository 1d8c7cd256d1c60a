import { namedResources } from '../model/broker/workers.ts';
import type { Broker, Cause } from '../model/index.ts';
import { splitShard } from '../model/fields/names.ts';

type Labelled = Pick<Broker, 'labels'>;

const NONE: readonly never[] = [];
const byLabels = new WeakMap<object, readonly string[]>();

/**
 * Returns the resources that a worker serves, or an empty list for any other broker. The result is cached for
 * each set of labels.
 */
export function resourcesOf({ labels }: Labelled = {}): readonly string[] {
  if (labels === undefined) return NONE;
  if (!byLabels.has(labels))
    byLabels.set(
      labels,
      namedResources(labels).map(({ resource }) => resource),
    );
  return byLabels.get(labels)!;
}

/** Returns the resources that an event concerns, or an empty list if it may concern all. */
export function resourcesOfCause(
  { broker = '', resource, shard }: Cause,
  brokers: ReadonlyMap<string, Broker>,
): readonly string[] {
  if (shard !== undefined) return [splitShard(shard).resource];
  return resource === undefined ? resourcesOf(brokers.get(broker)) : [resource];
}

/** Groups the workers by resource, and keeps their order. Workers that are gone are included. */
export function servicesAmong<Row extends Labelled>(brokers: Iterable<Row>): Map<string, Row[]> {
  const services = new Map<string, Row[]>();
  for (const worker of brokers)
    for (const resource of resourcesOf(worker))
      if (services.get(resource)?.push(worker) === undefined) services.set(resource, [worker]);
  return services;
}

/** Returns the given resources, and those that share a worker with them, directly or through others. */
export function withSharers(
  resources: Iterable<string>,
  workersOf: ReadonlyMap<string, readonly Broker[]>,
): Set<string> {
  const keys = new Set(resources);
  const seen = new Set<Broker>();
  // The loop also visits the keys that it adds.
  for (const key of keys)
    for (const worker of workersOf.get(key) ?? []) {
      if (!seen.has(worker)) for (const other of resourcesOf(worker)) keys.add(other);
      seen.add(worker);
    }
  return keys;
}
