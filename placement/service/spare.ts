// A *spare* is a worker that is emptied to try a parked shard, so that a crash costs no other shard.
import { dampingCause, type Broker, type DampingCause } from '../model/index.ts';

/** A spare is marked by its damping. The mark is in the replicated state, so a new Raft leader carries on. */
export type SparePhase = Extract<DampingCause, 'emptying' | 'trying'>;

export function isSpare(worker: Broker, phase: SparePhase): boolean {
  return dampingCause(worker) === phase;
}
