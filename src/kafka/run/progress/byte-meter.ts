import type { LogDirs } from '../../input/log-dirs.ts';
import { nameOf, without } from '../../model.ts';
import type { Move } from '../../steps.ts';

/** The time left is estimated from the speed over this period, so that the estimate soon follows a change. */
const SPEED_WINDOW_MS = 30 * 60_000;

/** How far a run has come. */
export interface Progress {
  /** The bytes of the whole run, or `null` without sizes. The total grows as producers write. */
  readonly bytes: { readonly copied: number; readonly total: number } | null;
  /** The estimated time left, or `null` until a speed has been measured. */
  readonly leftMs: number | null;
}

/** A new replica that is behind the others. */
export interface Lag {
  readonly move: Move;
  readonly broker: number;
  readonly bytes: number;
}

/** Counts the bytes that the moves of a run must copy, and those that have arrived. */
export class ByteMeter {
  /** The progress at the last call of `sample`. */
  progress: Progress = { bytes: null, leftMs: null };
  /** The total and the remaining bytes of each partition, keyed by its name. */
  readonly #counts = new Map<string, { readonly total: number; readonly left: number }>();
  #samples: { readonly atMs: number; readonly left: number }[] = [];

  /**
   * Updates the byte counts of moves that have not ended. Returns their new replicas that are behind, the
   * furthest first.
   */
  measure(moves: readonly Move[], { replicas }: LogDirs): Lag[] {
    const lags = moves.flatMap((move) => {
      const name = nameOf(move);
      const size = sizeOf(move, replicas);
      const own = without(move.to, move.from).map((broker) => ({
        move,
        broker,
        bytes: size - (replicas.get(broker)?.get(name) ?? 0),
      }));
      this.#counts.set(name, { total: size * own.length, left: sum(own.map(({ bytes }) => bytes)) });
      return own;
    });
    return lags.filter(({ bytes }) => bytes > 0).sort((a, b) => b.bytes - a.bytes);
  }

  arrived(move: Move): void {
    const count = this.#counts.get(nameOf(move));
    if (count !== undefined) this.#counts.set(nameOf(move), { total: count.total, left: 0 });
  }

  skipped(move: Move): void {
    // The samples are dropped, since the bytes of a skipped move would otherwise count as copied.
    if (this.#counts.delete(nameOf(move))) this.#samples = [];
  }

  sample(nowMs: number): void {
    this.progress = this.#progressAt(nowMs);
  }

  #progressAt(nowMs: number): Progress {
    const counts = [...this.#counts.values()];
    const total = sum(counts.map((count) => count.total));
    const left = sum(counts.map((count) => count.left));
    if (total === 0) return { bytes: null, leftMs: null };
    this.#samples.push({ atMs: nowMs, left });
    while (this.#samples.length > 2 && this.#samples[1]!.atMs < nowMs - SPEED_WINDOW_MS)
      this.#samples.shift();
    const first = this.#samples[0]!;
    const gained = first.left - left;
    return {
      bytes: { copied: total - left, total },
      leftMs: gained > 0 && left > 0 ? Math.round((left * (nowMs - first.atMs)) / gained) : null,
    };
  }
}

/**
 * Returns the size of a move's partition. Only the brokers of the move count, since another broker may have a
 * stray directory of any size.
 */
export function sizeOf(move: Move, replicas: LogDirs['replicas']): number {
  return Math.max(...[...move.from, ...move.to].map((id) => replicas.get(id)?.get(nameOf(move)) ?? 0));
}

function sum(numbers: readonly number[]): number {
  return numbers.reduce((total, number) => total + number, 0);
}
