// A *spare* is a worker that is emptied to try a parked shard, so that a crash costs no other shard.
import type { Broker } from '../model/index.ts';

/**
 * A spare is marked by damping it with one of these reasons. The mark is in the replicated state, so a new
 * Raft leader carries on. The texts are part of the stored format.
 */
export const SPARE_REASONS = {
  emptying: 'it makes room to try a parked shard',
  trying: 'it tries a parked shard',
} as const;

export type SparePhase = keyof typeof SPARE_REASONS;

export function isSpare({ damping }: Broker, phase: SparePhase): boolean {
  return damping?.reason === SPARE_REASONS[phase];
}
