import type { Clock } from '../../platform/clock.ts';
import { Queue } from '../../platform/queue.ts';

/** How many calls go on in one turn of the event loop, and the size of their messages together. */
const BATCH = { calls: 256, bytes: 4 * 2 ** 20 };

/**
 * Spreads a rush of calls over turns of the event loop, in their order, so that heartbeats get through. A call never waits here
 * for the end of another one. The calls of a batch share a promise, since a fan-out pays for each before it lets the loop turn.
 */
export class Pace {
  readonly #clock: Clock;
  /** What lets each waiting batch go on. A turn of the event loop is scheduled exactly while this is not empty. */
  readonly #waiting = new Queue<() => void>();
  #last = { calls: 0, bytes: 0, turn: null as Promise<void> | null };

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Returns what a call must wait for, or `null` if it may go on. */
  enter(bytes: number): Promise<void> | null {
    if (this.#last.calls >= BATCH.calls || this.#last.bytes >= BATCH.bytes) {
      this.#last = { calls: 0, bytes: 0, turn: new Promise((goOn) => this.#waiting.push(goOn)) };
      if (this.#waiting.size === 1) this.#clock.defer(() => this.#turn());
    }
    this.#last.calls++;
    this.#last.bytes += bytes;
    return this.#last.turn;
  }

  #turn(): void {
    this.#waiting.shift()!();
    if (this.#waiting.size > 0) this.#clock.defer(() => this.#turn());
    else this.#last.turn = null;
  }
}
