import { isOptional, scopeFinder, type Stop, type StoppedMoves, type WaitReason } from '../model/index.ts';
import type { QueuedMove, MoveQueue } from './queue.ts';

/** Tells the walk which moves an operator has paused or cancelled. */
export class Stopped {
  readonly #stops: readonly Stop[];
  readonly #paused;
  readonly #cancelled;

  constructor(stops: readonly Stop[] = []) {
    this.#stops = stops;
    this.#paused = scopeFinder(stops.filter(({ kind }) => kind === 'paused'));
    this.#cancelled = scopeFinder(stops.filter(({ kind }) => kind === 'cancelled'));
  }

  /**
   * Returns the pause or cancellation that keeps a move from starting. Surplus copies are still dropped after
   * a cancellation, because cancelling a move can leave a surplus copy behind.
   */
  by(move: Pick<QueuedMove, 'row' | 'from' | 'to' | 'drops'>): Stop | undefined {
    const { shard } = move.row;
    return this.#paused(shard, move) ?? (move.to === null ? undefined : this.#cancelled(shard, move));
  }

  /** Returns each stop with the moves that wait for it. A move counts for one stop only. */
  count({ lanes }: MoveQueue): StoppedMoves[] {
    if (this.#stops.length === 0) return [];
    const counted = this.#stops.map((stop) => ({ ...stop, needed: 0, optional: 0 }));
    const byStop = new Map(this.#stops.map((stop, i) => [stop, counted[i]]));
    for (const entry of [...lanes.drops, ...lanes.handOvers, ...lanes.copies]) {
      const stop = this.by(entry);
      const counts = stop && byStop.get(stop);
      if (counts !== undefined) counts[isOptional(entry.reason) ? 'optional' : 'needed']++;
    }
    return counted;
  }
}

/** Returns the `WaitReason` of a move that this pause or cancellation keeps from starting. */
export function stopWait({ kind, scope }: Stop): WaitReason {
  if (kind === 'cancelled') return kind;
  return scope === 'broker' ? 'broker_paused' : 'resource_paused';
}
