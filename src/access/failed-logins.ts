import type { Clock } from '../platform/clock.ts';
import { sleep } from '../platform/waits.ts';

/** Failures are counted for this long, and then from 0 again. */
export const FAILURE_WINDOW_MS = 60_000;
/** How many failures of an address in one window are refused without a delay. */
const FREE_FAILURES = 5;
const FIRST_DELAY_MS = 50;
const MAX_DELAY_MS = 1_000;
/** The most addresses that are counted separately. Further addresses share one count. */
export const MAX_ADDRESSES = 10_000;
/**
 * The most refusals that are delayed at a time. Further ones are sent at once, since each delayed one keeps a
 * request in memory.
 */
export const MAX_DELAYED = 1_024;
/**
 * The most failures of one window that go into the audit log, so that strangers cannot quickly rotate its
 * history away.
 */
export const AUDITED_FAILURES = { perAddress: 20, perNode: 100 };

export interface FailedLogin {
  /** How many failures the address has had in this window. */
  readonly failures: number;
  readonly isAudited: boolean;
}

/**
 * Slows down the refusals of an address that fails again and again. A login that succeeds never waits, so a stranger
 * cannot lock out others behind the same proxy.
 */
export class FailedLogins {
  readonly #clock: Clock;
  readonly #failures = new Map<string, number>();
  #sinceMs = -Infinity;
  #delayed = 0;
  #audited = 0;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Counts a failure. Resolves after its delay. */
  async add(address: string): Promise<FailedLogin> {
    if (this.#clock.now() - this.#sinceMs >= FAILURE_WINDOW_MS) {
      this.#failures.clear();
      this.#audited = 0;
      this.#sinceMs = this.#clock.now();
    }
    const key = this.#failures.has(address) || this.#failures.size < MAX_ADDRESSES ? address : '';
    const count = (this.#failures.get(key) ?? 0) + 1;
    this.#failures.set(key, count);
    const isAudited = count <= AUDITED_FAILURES.perAddress && this.#audited < AUDITED_FAILURES.perNode;
    if (isAudited) this.#audited += 1;
    const failure = { failures: count, isAudited };
    if (count <= FREE_FAILURES || this.#delayed >= MAX_DELAYED) return failure;
    const delayMs = Math.min(FIRST_DELAY_MS * 2 ** (count - FREE_FAILURES - 1), MAX_DELAY_MS);
    this.#delayed += 1;
    await sleep(this.#clock, delayMs);
    this.#delayed -= 1;
    return failure;
  }
}
