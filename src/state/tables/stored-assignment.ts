import type { Field } from '../../../placement/model/index.ts';
import { assignmentRowFields, type AssignmentRow } from '../types.ts';

type MutableRow = { -readonly [K in keyof AssignmentRow]: AssignmentRow[K] };

const OPTIONAL_KEYS = Object.entries<Field>(assignmentRowFields)
  .filter(([, field]) => field.optional === true)
  .map(([key]) => key);

/**
 * Returns the row to store for an assignment. There may be a million, so it is kept small: V8 stores a
 * literal's fields inside the object, and `inSync` shares the array of `replicas` if all copies are in sync.
 */
export function storedAssignment(given: Omit<AssignmentRow, 'revision'>, revision: number): MutableRow {
  const { replicas, inSync } = given;
  const row: MutableRow = {
    shard: given.shard,
    leader: given.leader,
    replicas,
    inSync: isSameList(replicas, inSync) ? replicas : inSync,
    generation: given.generation,
    epoch: given.epoch,
    state: given.state,
    failedMoves: given.failedMoves,
    move: given.move,
    drained: given.drained,
    stagedIncarnation: given.stagedIncarnation,
    served: given.served,
    decision: given.decision,
    revision,
  };
  for (const key of OPTIONAL_KEYS) {
    const value = (given as Readonly<Record<string, unknown>>)[key];
    if (value !== undefined) (row as Record<string, unknown>)[key] = value;
  }
  return row;
}

function isSameList(a: readonly string[], b: readonly string[]): boolean {
  return a.length === b.length && a.every((id, i) => id === b[i]);
}
