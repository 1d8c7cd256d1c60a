import type { Resource } from '../../../placement/model/index.ts';
import { hasWorkerLabel } from '../../../placement/model/broker/workers.ts';
import type { AdminResult } from '../../../src/client/index.ts';
import { keyHasText } from '../../../src/views/key-search.ts';
import { labelTexts, servicesOf, type BrokerItem } from '../brokers/state.ts';
import { counted, hasText, type Tone } from '../ui/text.ts';

export type Replication = AdminResult<'placement.replication'>['items'][number];

export function keyOf({ kind, name }: Resource): string {
  return `${kind}:${name}`;
}

/** A service is a resource whose shards run on workers. */
export function isService({ constraints }: Resource): boolean {
  return hasWorkerLabel(constraints?.brokers);
}

/** Returns `stream`, `cache` or `service`, as in `non-exclusive service`. */
export function kindOf(resource: Resource): string {
  return `${resource.exclusive === false ? 'non-exclusive ' : ''}${isService(resource) ? 'service' : resource.kind}`;
}

/** Whether a search finds the resource: by its key, by a label, or as a service. */
export function isFound(resource: Resource, typed: string): boolean {
  const words = [...(isService(resource) ? ['service'] : []), ...labelTexts(resource.labels)];
  return keyHasText(keyOf(resource), typed.trim()) || hasText(words, typed);
}

/** Returns the workers of a service, including those that are gone. */
export function workersOf(resource: string, brokers: readonly BrokerItem[]): BrokerItem[] {
  return brokers.filter((broker) => servicesOf(broker).includes(resource));
}

/** Returns the worst that clients of a resource see. */
export function resourceStateOf(row: Replication | undefined): {
  readonly text: string;
  readonly tone: Tone;
} {
  if (row?.conditions === undefined) return { text: 'unknown', tone: 'plain' };
  const {
    unserved,
    refusing_appends: refusing,
    unknown,
    unwanted,
    starting,
    handing_over: moving,
  } = row.conditions;
  if (unwanted > 0) return { text: 'scaled to zero', tone: 'plain' };
  if (unserved > 0 && row.copiesHeld === 0) return { text: 'not placed yet', tone: 'bad' };
  if (unserved > 0) return { text: `${counted(unserved, 'shard')} not served`, tone: 'bad' };
  if (refusing > 0)
    return { text: `${counted(refusing, 'shard refuses', 'shards refuse')} appends`, tone: 'bad' };
  if (unknown > 0) return { text: `unknown for ${counted(unknown, 'shard')}`, tone: 'warn' };
  if (row.short > 0)
    return { text: `${counted(row.short, 'shard lacks', 'shards lack')} a copy`, tone: 'warn' };
  return starting + moving > 0 && row.conditions.served === 0
    ? { text: 'starting', tone: 'info' }
    : { text: 'served', tone: 'good' };
}
