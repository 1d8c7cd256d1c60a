import type { Clock } from '../../../platform/clock.ts';
import type { Admin } from '../admin.ts';

/** For how long polls must agree before a run trusts them. */
export interface Patience {
  readonly ms: number;
  /** How many polls through Kafka's tools take about that long. No run trusts fewer. */
  readonly polls: number;
}

/** Returns the time that the run must wait beside its polls. Slow polls take that time by themselves. */
export function timeOf({ ms }: Patience, { isFast }: Pick<Admin, 'isFast'>): number {
  return isFast ? ms : 0;
}

/** Tells whether polls have shown the same thing for long enough. */
export class Streak {
  readonly #clock: Clock;
  readonly #least: Patience;
  #polls = 0;
  #firstMs = 0;
  #lastMs = 0;

  constructor(patience: Patience, { clock, admin }: { readonly clock: Clock; readonly admin: Admin }) {
    this.#clock = clock;
    this.#least = { polls: patience.polls, ms: timeOf(patience, admin) };
  }

  get polls(): number {
    return this.#polls;
  }

  get isLongEnough(): boolean {
    return this.#polls >= this.#least.polls && this.#lastMs - this.#firstMs >= this.#least.ms;
  }

  /** Notes whether a poll has shown the thing. */
  see(isShown: boolean): void {
    this.#lastMs = this.#clock.now();
    this.#polls = isShown ? this.#polls + 1 : 0;
    if (this.#polls <= 1) this.#firstMs = this.#lastMs;
  }
}
