import type { Clock, Timer } from './clock.ts';

/** A timer with at most one callback waiting: setting it again cancels the earlier callback. */
export class ResettableTimer {
  readonly #clock: Clock;
  #timer: Timer | null = null;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Whether a callback waits. It is already `false` while the callback runs. */
  get isSet(): boolean {
    return this.#timer !== null;
  }

  set(callback: () => void, delayMs: number): void {
    this.clear();
    this.#timer = this.#clock.setTimeout(() => {
      this.#timer = null;
      callback();
    }, delayMs);
  }

  clear(): void {
    if (this.#timer !== null) this.#clock.clearTimeout(this.#timer);
    this.#timer = null;
  }
}
