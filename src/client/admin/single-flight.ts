import type { Clock } from '../../platform/clock.ts';
import { EvenkeelError } from '../../errors.ts';
import { within } from '../../platform/waits.ts';

/**
 * Shares one run of some work, such as a dial, among concurrent calls. Each call keeps its own time limit.
 */
export class SingleFlight<T> {
  readonly #clock: Clock;
  readonly #work: (expiresAt: number) => Promise<T>;
  #running: { readonly result: Promise<T>; readonly expiresAt: number } | null = null;
  /** The latest time limit that any call has given. */
  #latest = -Infinity;

  /** @param work Must end by the time that it is given, in ms on the clock. */
  constructor(clock: Clock, work: (expiresAt: number) => Promise<T>) {
    this.#clock = clock;
    this.#work = work;
  }

  /**
   * Starts the work, or waits for the run that is under way. If that run had an earlier time limit and fails,
   * the work is tried once more.
   */
  async join(expiresAt: number): Promise<T> {
    const hasMoreTime = expiresAt > (this.#running?.expiresAt ?? Infinity);
    this.#latest = Math.max(this.#latest, expiresAt);
    try {
      return await this.#wait(expiresAt, expiresAt);
    } catch (error) {
      if (!hasMoreTime || !(error instanceof EvenkeelError && error.retriable)) throw error;
      return this.#wait(expiresAt, this.#latest);
    }
  }

  #wait(expiresAt: number, workExpiresAt: number): Promise<T> {
    this.#running ??= {
      result: this.#work(workExpiresAt).finally(() => (this.#running = null)),
      expiresAt: workExpiresAt,
    };
    const { result } = this.#running;
    if (this.#running.expiresAt <= expiresAt) return result;
    const leftMs = expiresAt - this.#clock.now();
    return within(this.#clock, leftMs, result, () =>
      Promise.reject(
        new EvenkeelError('unreachable', 'the time limit passed before a node could be reached'),
      ),
    );
  }
}
