import { isOptional, scopeFinder, type Stop, type StoppedMoves, type WaitReason } from '../model/index.ts';
import type { QueuedMove, MoveQueue } from './queue.ts';

/** The pauses and cancellations, as the walk asks about them. */
export class Stopped {
  readonly #stops: readonly Stop[];
  readonly #paused;
  readonly #cancelled;

  constructor(stops: readonly Stop[] = []) {
    this.#stops = stops;
    this.#paused = scopeFinder(stops.filter(({ kind }) => kind === 'paused'));
    this.#cancelled = scopeFinder(stops.filter(({ kind }) => kind === 'cancelled'));
  }

  /** The stop that keeps a move from starting. A cancellation lets surplus copies go: it may have left one itself. */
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

/** The code of the moves that wait for a stop. */
export function stopWait({ kind, scope }: Stop): WaitReason {
  if (kind === 'cancelled') return kind;
  return scope === 'broker' ? 'broker_paused' : 'resource_paused';
}
