import { compareShards } from '../../../placement/model/index.ts';
import type { AssignmentRow, StateView } from '../types.ts';

/** Returns the rows with a copy on a broker, including the destinations of moves, in shard order. It reads no others. */
export function rowsWithCopyOn(state: StateView, broker: string): AssignmentRow[] {
  return [...state.shardsOn(broker)]
    .sort(compareShards)
    .flatMap((shard) => state.assignments.get(shard) ?? []);
}

/** Whether a broker has a copy of a shard that is not parked. It stops at the first. */
export function hasUnparkedCopy(state: StateView, broker: string): boolean {
  for (const shard of state.shardsOn(broker))
    if (state.assignments.get(shard)?.parked === undefined) return true;
  return false;
}
