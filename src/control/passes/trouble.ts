import type { Concerns } from '../../node/index.ts';
import type { Clock } from '../../platform/clock.ts';
import { messageOf } from '../../platform/thrown.ts';

/** A planner that takes longer than this for one plan counts as stuck, ms. */
const STUCK_AFTER_MS = 60_000;

/** Knows whether the passes, or the layouts, fail or hang. Times are on this node's clock, ms. */
export class Trouble {
  readonly #clock: Clock;
  #askedAtMs = Infinity;
  #failing: { readonly sinceMs: number; readonly error: string } | null = null;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Why no plan is being written, or `undefined` if the planner works. */
  get concern(): Concerns['planner'] {
    const nowMs = this.#clock.now();
    if (this.#failing !== null) return { forMs: nowMs - this.#failing.sinceMs, error: this.#failing.error };
    const forMs = nowMs - this.#askedAtMs;
    return forMs > STUCK_AFTER_MS ? { forMs, error: null } : undefined;
  }

  /** Times the wait for a plan, and returns that plan. */
  async watch<T>(plan: Promise<T>): Promise<T> {
    this.#askedAtMs = this.#clock.now();
    try {
      return await plan;
    } finally {
      this.#askedAtMs = Infinity;
    }
  }

  noteSuccess(): void {
    this.#failing = null;
  }

  noteFailure(error: unknown, beganAtMs: number): void {
    const [firstLine = ''] = messageOf(error).split('\n');
    this.#failing = { sinceMs: this.#failing?.sinceMs ?? beganAtMs, error: firstLine };
  }
}
