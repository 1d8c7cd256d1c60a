import { isOnlyMeasured, type AssignmentRow, type Change } from '../state/index.ts';

/** Which rows a watch wants. An empty filter selects all assignments. */
export interface WatchFilter {
  readonly broker?: string;
  /** Selects resources by their present key. Only a watch with this gets the resources themselves. */
  readonly resource?: (key: string) => boolean;
}

/** The kinds of change that broker watches receive. */
export type WatchedRowChange = Extract<
  Change,
  { kind: 'assignment' | 'removed' | 'broker' | 'brokerRemoved' | 'resource' | 'resourceRemoved' }
>;

/** Whether a watch wants this row: it wants the resource, and its broker has a copy or is about to get one. */
export function matchesFilter(row: AssignmentRow, filter: WatchFilter): boolean {
  if (filter.resource?.(row.shard.slice(0, row.shard.lastIndexOf('/'))) === false) return false;
  return (
    filter.broker === undefined || row.replicas.includes(filter.broker) || row.move?.to === filter.broker
  );
}

/**
 * Selects the changes of one revision for a watch. A row that stops matching is sent once more, so that the
 * watcher learns that it lost the row. Every broker is sent, because a copy needs the addresses of the
 * others. The function needs no memory of the watch: each change carries the previous row.
 */
export function filterChanges(changes: readonly Change[], filter: WatchFilter): WatchedRowChange[] {
  return changes.filter((change): change is WatchedRowChange => {
    switch (change.kind) {
      case 'assignment':
        // Brokers and routers get no loads and sizes.
        if (isOnlyMeasured(change)) return false;
        return (
          matchesFilter(change.assignment, filter) ||
          (change.previous !== null && matchesFilter(change.previous, filter))
        );
      case 'removed':
        // Brokers know a shard by its id, which a rename keeps.
        return change.renamedTo === undefined && matchesFilter(change.previous, filter);
      case 'broker':
      case 'brokerRemoved':
        return true;
      case 'resource':
        return filter.resource?.(`${change.resource.kind}:${change.resource.name}`) === true;
      case 'resourceRemoved':
        return filter.resource?.(change.resource) === true;
      case 'layout':
      case 'stops':
      case 'policy':
        return false;
    }
  });
}
