import type { LogDirs } from '../input/log-dirs.ts';
import { nameOf, without } from '../model.ts';
import type { Move } from '../steps.ts';

/** The time left follows the speed of this period, so that it soon reflects a change. */
const SPEED_WINDOW_MS = 30 * 60_000;

/** How far a run has come. */
export interface Progress {
  /** Of the whole run; `null` without sizes. Partitions grow meanwhile, and so does the total. */
  readonly bytes: { readonly copied: number; readonly total: number } | null;
  /** `null` until a speed has been measured. */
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
  /** As of the last `sample`. */
  progress: Progress = { bytes: null, leftMs: null };
  /** By `nameOf` a partition. */
  readonly #counts = new Map<string, { readonly total: number; readonly left: number }>();
  #samples: { readonly atMs: number; readonly left: number }[] = [];

  /** Updates the counts of moves that have not ended. Returns their new replicas that are behind, the furthest first. */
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
    // Bytes that vanish from the plan would count as speed.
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

/** Another broker may have a stray directory of any size, so only those of the move count. */
export function sizeOf(move: Move, replicas: LogDirs['replicas']): number {
  return Math.max(...[...move.from, ...move.to].map((id) => replicas.get(id)?.get(nameOf(move)) ?? 0));
}

function sum(numbers: readonly number[]): number {
  return numbers.reduce((total, number) => total + number, 0);
}
