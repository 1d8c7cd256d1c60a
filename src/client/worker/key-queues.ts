import { EvenkeelError } from '../../errors.ts';

/** Lets the calls of each key take turns, in the order of their arrival. */
export class KeyQueues {
  /** For each key with a call under way, the calls that wait behind it. */
  readonly #waiting = new Map<string, (() => void)[]>();

  /**
   * Returns `null` if the call may run at once, or else a promise that resolves at its turn. The turn lasts
   * until `leave`.
   *
   * @throws {EvenkeelError} `overloaded` if `maxQueued` calls of the key already wait.
   */
  enter(key: string, maxQueued: number): Promise<void> | null {
    const waiting = this.#waiting.get(key);
    if (waiting === undefined) {
      this.#waiting.set(key, []);
      return null;
    }
    if (waiting.length < maxQueued) return new Promise((resolve) => waiting.push(resolve));
    const message = `the queue of this key is full, with ${maxQueued} calls (maxQueued); the work has not begun`;
    throw new EvenkeelError('overloaded', message, { reason: 'queue_full' });
  }

  leave(key: string): void {
    const next = this.#waiting.get(key)?.shift();
    if (next === undefined) this.#waiting.delete(key);
    else next();
  }

  /** Wakes all waiting calls at once, and empties the queues. */
  dissolve(): void {
    for (const waiting of this.#waiting.values()) for (const wake of waiting) wake();
    this.#waiting.clear();
  }
}
