import type { Clock } from '../platform/clock.ts';

/** A leaky bucket that may go into debt: the generic cell rate algorithm (ITU-T I.371). */
export class RateLimiter {
  readonly #clock: Clock;
  readonly #unitMs: number;
  readonly #burstMs: number;
  /** The time at which everything charged so far is paid off. */
  #paidAtMs = -Infinity;

  constructor(clock: Clock, { perSecond, burst }: { perSecond: number; burst: number }) {
    this.#clock = clock;
    this.#unitMs = 1_000 / perSecond;
    this.#burstMs = (burst - 1) * this.#unitMs;
  }

  /** How long the next unit has to wait. */
  get waitMs(): number {
    return Math.max(0, this.#paidAtMs - this.#burstMs - this.#clock.now());
  }

  get isPaid(): boolean {
    return this.#paidAtMs <= this.#clock.now();
  }

  charge(units: number): void {
    this.#paidAtMs = Math.max(this.#paidAtMs, this.#clock.now()) + units * this.#unitMs;
  }
}
