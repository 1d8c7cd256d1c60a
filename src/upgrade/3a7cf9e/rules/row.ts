import type { Assignment } from '../../../../placement/index.ts';
import type { AssignmentRow, ClusterState, Served } from '../../../state/index.ts';

/**
 * The `served` of every old row. Release 0.0.0 did not record who has served a shard, so any shard may have
 * records.
 */
export const SERVED: Served = 'leader';

type Patch = Partial<Pick<AssignmentRow, 'inSync' | 'state' | 'move' | 'drained' | 'stagedIncarnation'>>;

/** Writes a changed row at the next generation. */
export function rewrite(state: ClusterState, row: AssignmentRow, patch: Patch, opensEpoch = false): void {
  const generation = row.generation + 1;
  const next = { ...row, ...patch, generation, epoch: opensEpoch ? generation : row.epoch };
  state.putAssignment({ ...next, drained: next.drained && keepsDrained(row, next) });
}

/** Whether the fence is the same, and its destination in sync. */
export function keepsDrained(row: Assignment, next: Assignment): boolean {
  return (
    row.state === 'draining' &&
    next.state === 'draining' &&
    next.epoch === row.epoch &&
    next.move !== null &&
    next.move.to === row.move?.to &&
    next.inSync.includes(next.move.to)
  );
}

/** Whether a row is valid in itself. */
export function isWellFormed(
  row: Pick<Assignment, 'leader' | 'replicas' | 'inSync' | 'state' | 'move'>,
): boolean {
  const { leader, replicas, inSync, state, move } = row;
  const named = [leader, ...inSync, move?.to ?? null, move?.from ?? null, move?.drops ?? null];
  if (named.some((id) => id !== null && !replicas.includes(id))) return false;
  if (hasRepeats(replicas) || hasRepeats(inSync)) return false;
  if ((move?.step === 'fenced') !== (state === 'draining')) return false;
  if (move === null) return true;
  if (move.from === move.to || move.drops === move.to) return false;
  if (move.role === 'leader') return move.step !== 'joining' && move.from === leader;
  return move.step === 'joining' && move.to !== leader && move.drops !== leader;
}

export function hasRepeats(names: readonly string[]): boolean {
  return new Set(names).size < names.length;
}

export function isServing(state: ClusterState, broker: string): boolean {
  const lifecycle = state.brokers.get(broker)?.lifecycle;
  return lifecycle === 'live' || lifecycle === 'draining';
}
