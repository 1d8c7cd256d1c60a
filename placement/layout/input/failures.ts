import {
  blame,
  COUNTS_FOR_MS,
  countsForBlame,
  failureCounts,
  MOST_TRIES,
  type Assignment,
  type FailedMove,
} from '../../model/index.ts';
import type { BrokerTable } from './brokers.ts';

/** The recent failed moves, which make a layout avoid their destinations. */
export class Failures {
  /** When the first of the failures stops counting, cluster time in ms. */
  untilMs = Infinity;
  readonly #brokers: BrokerTable;
  readonly #nowMs: number;
  /** The number of failed moves, by shard and then by destination. */
  readonly #times = new Map<number, Map<number, number>>();
  readonly #failed: FailedMove[] = [];
  #shunned: ReadonlySet<string> | undefined;

  constructor(brokers: BrokerTable, nowMs: number) {
    this.#brokers = brokers;
    this.#nowMs = nowMs;
  }

  add(s: number, row: Assignment): void {
    const { leader, failures = [] } = row;
    for (const { to, times, atMs } of failures) {
      const b = this.#brokers.find(to);
      if (b === undefined || !failureCounts(atMs, this.#brokers.rows[b], this.#nowMs)) continue;
      this.#times.set(s, (this.#times.get(s) ?? new Map<number, number>()).set(b, times));
      if (countsForBlame(row, { to, times })) this.#failed.push({ from: leader, to });
      this.untilMs = Math.min(this.untilMs, atMs + COUNTS_FOR_MS);
    }
  }

  /** How many moves of the shard to the broker failed. */
  times(s: number, b: number): number {
    return this.#times.size === 0 ? 0 : (this.#times.get(s)?.get(b) ?? 0);
  }

  /**
   * Whether moves of the shard to the broker have failed so often that neither a copy nor the leadership is
   * sent there for now.
   */
  bars(s: number, b: number): boolean {
    return this.times(s, b) >= MOST_TRIES;
  }

  /**
   * Whether moves of several shards have failed at the broker, so that no data is copied to it for now. Call
   * this only after the last `add`, because the result is cached.
   */
  shuns(b: number): boolean {
    return (
      this.#failed.length > 0 && (this.#shunned ??= blame(this.#failed).shunned).has(this.#brokers.id(b))
    );
  }
}
