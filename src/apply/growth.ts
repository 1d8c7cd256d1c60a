import { MAX_STATE_BYTES, SHARD_BYTES } from '../command/index.ts';
import type { ClusterState } from '../state/index.ts';
import { refuse, type Outcome } from './outcome.ts';

/**
 * Refuses a command that would make the state too large for a snapshot. Shards that are not placed yet count as
 * placed. Commands that shrink the state always pass.
 *
 * @param bytes by how much the command grows the state
 * @returns the refusal, or `null` if there is enough space
 */
export function growthProblem(
  state: Pick<ClusterState, 'bytes' | 'unplacedShards'> & Partial<Pick<ClusterState, 'maxBytes' | 'history'>>,
  what: string,
  bytes: number,
): Outcome | null {
  const maxBytes = Math.min(state.maxBytes ?? Infinity, MAX_STATE_BYTES);
  // The history is not counted, since it has its own limit and an operator cannot shrink it.
  const planned = state.bytes - (state.history?.bytes ?? 0) + state.unplacedShards * SHARD_BYTES;
  if (bytes <= 0 || planned + bytes <= maxBytes) return null;
  return refuse(
    'limit_exceeded',
    `${what} takes ${bytes} bytes of the state, which has ${planned} of at most ${maxBytes}: ` +
      'delete resources, shorten labels or abort imports first',
  );
}
