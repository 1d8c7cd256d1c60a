import type { Clock } from '../../../platform/clock.ts';
import { Queue } from '../../../platform/queue.ts';
import type { Awaitable } from './storage.ts';

/** Once the storage's methods have blocked for this long, the event loop gets a turn, ms. */
const BLOCKED_MS_PER_TURN = 10;

/**
 * Spreads the calls of a storage that blocks, such as better-sqlite3, over turns of the event loop. A thousand shards that each
 * sync for 5 ms would otherwise run back to back, and the broker would send no heartbeat for as long as its lease lasts.
 */
export class StorageTurns {
  readonly #clock: Pick<Clock, 'now' | 'defer'>;
  readonly #waiting = new Queue<() => void>();
  #blockedMs = 0;
  #isYielding = false;

  constructor(clock: Pick<Clock, 'now' | 'defer'>) {
    this.#clock = clock;
  }

  /**
   * Makes the call at once, or in a later turn if earlier calls have blocked for too long. Calls keep their
   * order.
   */
  readonly run = <T>(call: () => Awaitable<T>): Awaitable<T> => {
    if (!this.#isYielding) return this.#timed(call);
    return new Promise<T>((resolve, reject) =>
      this.#waiting.push(() => {
        try {
          resolve(this.#timed(call));
        } catch (error) {
          reject(error);
        }
      }),
    );
  };

  #timed<T>(call: () => T): T {
    const beganMs = this.#clock.now();
    try {
      return call();
    } finally {
      this.#blockedMs += this.#clock.now() - beganMs;
      if (!this.#isYielding && this.#blockedMs >= BLOCKED_MS_PER_TURN) {
        this.#isYielding = true;
        this.#clock.defer(this.#nextTurn);
      }
    }
  }

  readonly #nextTurn = (): void => {
    this.#blockedMs = 0;
    this.#isYielding = false;
    while (!this.#isYielding && this.#waiting.size > 0) this.#waiting.shift()?.();
  };
}
