import type { AssignmentRow, Change } from '../state/index.ts';

/** Which rows a watch wants. Without `broker`: all of them. */
export interface WatchFilter {
  readonly broker?: string;
}

/** The kinds of change that broker watches receive. */
export type WatchedRowChange = Extract<
  Change,
  { kind: 'assignment' | 'removed' | 'broker' | 'brokerRemoved' }
>;

/** Whether a watch wants this row: its broker has a copy, or is about to get one. */
export function matchesFilter(row: AssignmentRow, filter: WatchFilter): boolean {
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
      case 'resourceRemoved':
      case 'layout':
      case 'stops':
      case 'policy':
        return false;
    }
  });
}
