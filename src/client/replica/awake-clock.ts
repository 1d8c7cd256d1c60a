import type { Clock, Timer } from '../../platform/clock.ts';

const TICK_MS = 500;
/** A gap between two ticks that is longer than this means that the process was paused, ms. */
const LONGEST_TICK_MS = 2 * TICK_MS;

/**
 * A clock whose `now` stands still while this process is paused. A leader measures its followers' lag with
 * it, so that its own pause does not count against them. Never use it for a lease.
 */
export class AwakeClock implements Clock {
  readonly #clock: Clock;
  #pausedMs = 0;
  #tickedAtMs: number;
  #timer: Timer;

  constructor(clock: Clock) {
    this.#clock = clock;
    this.#tickedAtMs = clock.now();
    this.#timer = clock.setTimeout(this.#tick, TICK_MS);
  }

  now(): number {
    return Math.min(this.#clock.now(), this.#tickedAtMs + LONGEST_TICK_MS) - this.#pausedMs;
  }

  wallNow(): number {
    return this.#clock.wallNow();
  }

  setTimeout(callback: () => void, delayMs: number): Timer {
    return this.#clock.setTimeout(callback, delayMs);
  }

  clearTimeout(timer: Timer): void {
    this.#clock.clearTimeout(timer);
  }

  defer(callback: () => void): void {
    this.#clock.defer(callback);
  }

  close(): void {
    this.#clock.clearTimeout(this.#timer);
  }

  readonly #tick = (): void => {
    const nowMs = this.#clock.now();
    this.#pausedMs += Math.max(0, nowMs - this.#tickedAtMs - LONGEST_TICK_MS);
    this.#tickedAtMs = nowMs;
    this.#timer = this.#clock.setTimeout(this.#tick, TICK_MS);
  };
}
