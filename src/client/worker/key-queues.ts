import { EvenkeelError } from '../../errors.ts';
import type { Clock } from '../../platform/clock.ts';
import { asTurn, guardOwnTurn } from './turns.ts';

/** The calls that wait behind the one that has the turn of a key. Each is told whether it has got the turn. */
type Queue = Set<(hasTurn: boolean) => void>;

/** Lets the calls of each key take turns, in the order of their arrival. */
export class KeyQueues {
  readonly #clock: Clock;
  /** The queue of each key with a call under way. */
  readonly #waiting = new Map<string, Queue>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /**
   * Calls `work` once the earlier calls of the key have ended, and at once if there are none. Returns `null`, without a call of
   * `work`, if `dismiss` comes first.
   *
   * @throws {EvenkeelError} `overloaded` if `maxQueued` calls of the key already wait; `invalid_argument` if the call
   * seems to wait for the work that has made it.
   */
  async run<T>(key: string, maxQueued: number, work: () => Promise<T>): Promise<T | null> {
    let queue = this.#waiting.get(key);
    if (queue === undefined) this.#waiting.set(key, (queue = new Set()));
    else if (queue.size >= maxQueued) throw queueIsFull(maxQueued);
    else if (!(await this.#wait(queue))) return null;
    try {
      return await asTurn(queue, work);
    } finally {
      this.#leave(key);
    }
  }

  /** Ends the wait of all calls. Those that have a turn keep it. */
  dismiss(): void {
    for (const waiting of this.#waiting.values()) {
      for (const wake of waiting) wake(false);
      waiting.clear();
    }
  }

  #wait(queue: Queue): Promise<boolean> {
    return new Promise((wake, reject) => {
      queue.add(wake);
      guardOwnTurn(queue, this.#clock, (error) => {
        queue.delete(wake);
        reject(error);
      });
    });
  }

  #leave(key: string): void {
    const waiting = this.#waiting.get(key);
    const [next] = waiting ?? [];
    if (next === undefined) return void this.#waiting.delete(key);
    waiting?.delete(next);
    next(true);
  }
}

export function queueIsFull(maxQueued: number): EvenkeelError {
  const message = `the queue of this key is full, with ${maxQueued} calls (maxQueued); the work has not begun`;
  return new EvenkeelError('overloaded', message, { reason: 'queue_full' });
}
