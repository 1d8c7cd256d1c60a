import { COUNTS_FOR_MS, failureCounts, MOST_TRIES, type Failure } from '../model/index.ts';
import type { Brokers } from './brokers.ts';

/** A broker at which moves of this many shards failed is given no copies. */
export const SHUNNED_AFTER = 3;

/** The failed moves that still count. */
export class Failures {
  /** When the first of them stops counting, cluster time in ms. */
  untilMs = Infinity;
  readonly #brokers: Brokers;
  readonly #nowMs: number;
  /** By shard, then by broker. */
  readonly #times = new Map<number, Map<number, number>>();
  readonly #failedShards: Int32Array;

  constructor(brokers: Brokers, nowMs: number) {
    this.#brokers = brokers;
    this.#nowMs = nowMs;
    this.#failedShards = brokers.counts();
  }

  add(s: number, failures: readonly Failure[]): void {
    for (const { to, times, atMs } of failures) {
      const b = this.#brokers.find(to);
      if (b === undefined || !failureCounts(atMs, this.#brokers.rows[b], this.#nowMs)) continue;
      this.#times.set(s, (this.#times.get(s) ?? new Map<number, number>()).set(b, times));

      this.#failedShards[b]!++;
      this.untilMs = Math.min(this.untilMs, atMs + COUNTS_FOR_MS);
    }
  }

  /** How many moves of the shard to the broker failed. */
  times(s: number, b: number): number {
    return this.#times.size === 0 ? 0 : (this.#times.get(s)?.get(b) ?? 0);
  }

  /** Whether nothing of the shard is sent to the broker for now. */
  bars(s: number, b: number): boolean {
    return this.times(s, b) >= MOST_TRIES;
  }

  /** Whether no data is copied to the broker for now. */
  shuns(b: number): boolean {
    return this.#failedShards[b]! >= SHUNNED_AFTER;
  }
}
