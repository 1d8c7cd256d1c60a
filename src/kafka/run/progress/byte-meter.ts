import { sum } from '../../../platform/sum.ts';
import type { LogDirs } from '../../input/log-dirs.ts';
import { nameOf, without } from '../../model.ts';
import type { Move, Step } from '../../steps.ts';

/** The time left is estimated from the speed over this period, so that the estimate soon follows a change. */
const SPEED_WINDOW_MS = 30 * 60_000;
/** The most time that a batch is taken to spend on calls and polls. */
const MOST_OVERHEAD_MS = 60_000;

/** How far a run has come. */
export interface Progress {
  /** The bytes of the whole run, or `null` without sizes. The total grows as producers write. */
  readonly bytes: { readonly copied: number; readonly total: number } | null;
  /** The estimated time left, or `null` until a speed or a batch has been measured. */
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
  readonly #receivers = new Set<number>();
  /** The step in flight if it copies, with the number of such batches after it. */
  #batch: { readonly sinceMs: number; readonly ahead: number; readonly rate: number } | null = null;
  readonly #durationsMs: number[] = [];

  /** Notes that the first of the remaining steps begins, with a throttle of `rate` bytes a second. */
  begin(steps: readonly Step[], sinceMs: number, rate: number): void {
    const batches = steps.filter(({ kind }) => kind === 'copy' || kind === 'restore');
    this.#batch = batches[0] === steps[0] ? { sinceMs, ahead: batches.length - 1, rate } : null;
  }

  end(nowMs: number): void {
    if (this.#batch !== null) this.#durationsMs.push(nowMs - this.#batch.sinceMs);
    this.#batch &&= { ...this.#batch, sinceMs: nowMs };
    this.sample(nowMs);
  }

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
      for (const { broker } of own) this.#receivers.add(broker);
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
    if (counts.length === 0) return { bytes: null, leftMs: null };
    this.#samples.push({ atMs: nowMs, left });
    while (this.#samples.length > 2 && this.#samples[1]!.atMs < nowMs - SPEED_WINDOW_MS)
      this.#samples.shift();
    const first = this.#samples[0]!;
    const { sinceMs = nowMs, ahead = 0, rate = 0 } = this.#batch ?? {};
    const durations = this.#durationsMs;
    const overheadMs = durations.length === 0 ? 0 : Math.min(MOST_OVERHEAD_MS, ...durations);
    // Small batches spend their time on calls and polls, and so say less about the speed than the throttle does.
    const areSmall = 2 * overheadMs * durations.length > sum(durations) + nowMs - sinceMs;
    const allowed = areSmall ? (rate * this.#receivers.size) / 1_000 : 0;
    const speed = Math.max(allowed, (first.left - left) / (nowMs - first.atMs || Infinity));
    const batchMs = areSmall ? sum(durations) / durations.length : overheadMs;
    const leftMs = Math.max(speed > 0 ? left / speed : 0, ahead * batchMs);
    const isKnown = leftMs > 0 && (speed > 0 || left === 0);
    return {
      bytes: total === 0 ? null : { copied: total - left, total },
      leftMs: isKnown ? Math.round(leftMs) : null,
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
