import type { TypicalTimeMessage } from './heartbeat.ts';

/**
 * Finds the typical length of some waits, which is their geometric mean. A few long polls or one pause hardly move it,
 * whereas they would decide an arithmetic mean.
 */
export class TypicalTime {
  #count = 0;
  #sumOfLogs = 0;

  /** Adds `count` waits of this typical length. */
  add(ms: number, count = 1): void {
    this.#count += count;
    this.#sumOfLogs += count * Math.log1p(ms);
  }

  /** Returns `null` if nothing has been added. */
  read(): TypicalTimeMessage | null {
    const count = this.#count;
    return count === 0 ? null : { count, typicalMs: Math.round(Math.expm1(this.#sumOfLogs / count)) };
  }
}
