// Chooses the brokers' rows for a watch with `ownBrokers`. The node remembers nothing of what such a watcher has, so that
// watchers share their messages and can resume on any node. In return, they follow every broker that is not a worker.
import { hasWorkerLabel, worksOnAny } from '../../../placement/model/broker/workers.ts';
import type { AssignmentRow, BrokerRow, StateView } from '../../state/index.ts';
import { wantsBroker, type WatchedRowChange, type WatchFilter } from '../../watch/index.ts';

/** Returns the brokers that a route of the shard may name. */
export function brokersOf({ leader, replicas }: AssignmentRow): readonly string[] {
  return replicas.includes(leader) ? replicas : [leader, ...replicas];
}

/**
 * Returns the brokers of a snapshot.
 *
 * @param named - the brokers that the shards of the snapshot name
 */
export function snapshotBrokers(
  all: readonly BrokerRow[],
  filter: WatchFilter,
  named: ReadonlySet<string>,
): BrokerRow[] {
  const { ownBrokers, resources, broker } = filter;
  if (ownBrokers !== true || typeof resources !== 'object')
    return all.filter((row) => wantsBroker(row, filter));
  const permitted = { ...filter, ownBrokers: false };
  return all.filter(
    (row) =>
      (named.has(row.id) || row.id === broker || worksOnAny(row.labels, resources)) &&
      wantsBroker(row, permitted),
  );
}

/**
 * Puts the present row of each broker that gets a copy before the changes. Workers are left out, since a watcher
 * has all workers of its resources.
 */
export function withNewBrokers(changes: readonly WatchedRowChange[], state: StateView): WatchedRowChange[] {
  const ids = new Set<string>();
  for (const change of changes) {
    if (change.kind !== 'assignment') continue;
    const { assignment, previous } = change;
    // The watcher may not have seen the shard under its former name.
    const known = previous?.shard === assignment.shard ? brokersOf(previous) : [];
    for (const id of brokersOf(assignment)) if (!known.includes(id)) ids.add(id);
  }
  const rows = [...ids].flatMap((id): WatchedRowChange[] => {
    const broker = state.brokers.get(id);
    return broker === undefined || hasWorkerLabel(broker.labels) ? [] : [{ kind: 'broker', broker }];
  });
  return [...rows, ...changes];
}
