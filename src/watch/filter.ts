import { hasWorkerLabel, worksOnAny } from '../../placement/model/broker/workers.ts';
import { isOnlyMeasured, type AssignmentRow, type BrokerRow, type Change } from '../state/index.ts';

/** Which rows a watch wants. An empty filter selects all assignments and all brokers. */
export interface WatchFilter {
  readonly broker?: string;
  /** The present keys of the wanted resources. Only a watch with this field gets the resources' own rows. */
  readonly resources?: ReadonlySet<string> | 'all';
  /** With `false`, the watch gets no broker's row but that of `broker`. */
  readonly otherBrokers?: boolean;
  /** With `false`, the watch gets no worker's row but those of `broker` and of the workers of `resources`. */
  readonly otherWorkers?: boolean;
  /**
   * With `true`, a snapshot has only the workers of `resources` and the brokers that their shards name. A broker that a
   * shard names later comes with that change. It is set only if `resources` lists keys.
   */
  readonly ownBrokers?: boolean;
  /** Whether a snapshot sends the normally served shards of `resources` as compact runs, in place of rows. */
  readonly runs?: boolean;
}

/** Returns a text that is the same for filters that select the same rows. */
export function filterKey({
  broker,
  resources,
  otherBrokers,
  otherWorkers,
  ownBrokers,
}: WatchFilter): string {
  return JSON.stringify([
    broker,
    typeof resources === 'object' ? [...resources].sort() : resources,
    otherBrokers,
    otherWorkers,
    ownBrokers,
  ]);
}

/** The kinds of change that broker watches receive. */
export type WatchedRowChange = Extract<
  Change,
  { kind: 'assignment' | 'removed' | 'broker' | 'brokerRemoved' | 'resource' | 'resourceRemoved' }
>;

/** Whether a watch wants this row: it wants the resource, and its broker has a copy or is about to get one. */
export function matchesFilter(row: AssignmentRow, filter: WatchFilter): boolean {
  if (filter.resources !== undefined && !wantsResource(resourceOfRow(row), filter)) return false;
  return (
    filter.broker === undefined || row.replicas.includes(filter.broker) || row.move?.to === filter.broker
  );
}

export function resourceOfRow({ shard }: AssignmentRow): string {
  return shard.slice(0, shard.lastIndexOf('/'));
}

function wantsResource(key: string, { resources }: WatchFilter): boolean {
  return resources === 'all' || resources?.has(key) === true;
}

/**
 * Whether a watch follows a broker's row. It gets every broker unless it declines, since a copy needs the
 * others' addresses.
 */
export function wantsBroker({ id, labels }: Pick<BrokerRow, 'id' | 'labels'>, filter: WatchFilter): boolean {
  const { broker, resources, otherBrokers, otherWorkers, ownBrokers } = filter;
  if (id === broker) return true;
  if (otherBrokers === false) return false;
  const wantsAllWorkers = (otherWorkers !== false && ownBrokers !== true) || resources === 'all';
  return (
    wantsAllWorkers || !hasWorkerLabel(labels) || (resources !== undefined && worksOnAny(labels, resources))
  );
}

/** Selects the changes of one revision for a watch. */
export function filterChanges(changes: readonly Change[], filter: WatchFilter): WatchedRowChange[] {
  return changes.filter((change) => wantsChange(change, filter));
}

/**
 * Whether a watch wants a change. A row that stops matching is sent once more, so that the watcher learns that it lost
 * the row. The function needs no memory of the watch: each change carries the previous row.
 */
export function wantsChange(change: Change, filter: WatchFilter): change is WatchedRowChange {
  switch (change.kind) {
    case 'assignment':
      // Brokers and routers get no loads and sizes.
      if (isOnlyMeasured(change)) return false;
      return (
        matchesFilter(change.assignment, filter) ||
        (change.previous !== null && matchesFilter(change.previous, filter))
      );
    case 'removed':
      // A rename's removal is not sent, since brokers know a shard by its id, which a rename keeps.
      return change.renamedTo === undefined && matchesFilter(change.previous, filter);
    case 'broker':
      return (
        wantsBroker(change.broker, filter) ||
        (change.previous !== undefined && wantsBroker(change.previous, filter))
      );
    case 'brokerRemoved':
      return wantsBroker({ id: change.id, labels: {} }, filter);
    case 'resource':
      return wantsResource(`${change.resource.kind}:${change.resource.name}`, filter);
    case 'resourceRemoved':
      return wantsResource(change.resource, filter);
    case 'layout':
    case 'stops':
    case 'policy':
      return false;
  }
}
