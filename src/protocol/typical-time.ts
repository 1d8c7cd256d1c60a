import type { TypicalTimeMessage } from './heartbeat.ts';

/**
 * Without this shift, waits of a millisecond would hide that every second wait lasts two seconds. With a larger one, a few
 * long polls would make a worker look slow.
 */
const SHIFT_MS = 10;

/**
 * Finds the typical length of some waits. That is their geometric mean, after each has been lengthened by `SHIFT_MS`, less
 * that shift. A few long polls or one pause hardly move it, whereas they would decide an arithmetic mean.
 */
export class TypicalTime {
  #count = 0;
  #sumOfLogs = 0;

  /** Adds `count` waits of this typical length. */
  add(ms: number, count = 1): void {
    this.#count += count;
    this.#sumOfLogs += count * Math.log1p(ms / SHIFT_MS);
  }

  /** Returns `null` if nothing has been added. */
  read(): TypicalTimeMessage | null {
    const count = this.#count;
    return count === 0
      ? null
      : { count, typicalMs: Math.round(SHIFT_MS * Math.expm1(this.#sumOfLogs / count)) };
  }
}
