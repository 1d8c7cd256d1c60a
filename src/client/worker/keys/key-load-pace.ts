/** Loads are counted in periods of this length, ms. */
const PERIOD_MS = 10_000;
/** A worker has slowed down if it ends less than this fraction of the loads of its best period. */
const SLOWED_PART = 0.75;

/**
 * Distinguishes a store that has become too slow for this worker from a rush of loads. Both make callers wait. But in a rush,
 * as after a failover, the worker loads as many keys as it ever has, and another worker would do no better.
 */
export class KeyLoadPace {
  #period = 0;
  #current = { begun: 0, ended: 0 };
  #last = { begun: 0, ended: 0 };
  #mostEnded = 0;

  count(event: 'begun' | 'ended', nowMs: number): void {
    const period = Math.floor(nowMs / PERIOD_MS);
    if (period !== this.#period) {
      this.#last = period === this.#period + 1 ? this.#current : { begun: 0, ended: 0 };
      this.#current = { begun: 0, ended: 0 };
      this.#period = period;
    }
    this.#current[event]++;
    this.#mostEnded = Math.max(this.#mostEnded, this.#current.ended);
  }

  /** Whether the backlog grew in the last whole period, while the worker was slower than it has been, and still is. */
  get isFallingBehind(): boolean {
    const { begun, ended } = this.#last;
    return ended > 0 && Math.max(ended, this.#current.ended) < Math.min(begun, SLOWED_PART * this.#mostEnded);
  }
}
