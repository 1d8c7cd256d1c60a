import type { Clock } from '../../platform/clock.ts';
import { unawaited } from '../../platform/unawaited.ts';

interface Waiter {
  readonly resolve: () => void;
  readonly reject: (error: unknown) => void;
}

/**
 * Shares quorum rounds between callers. Each caller gets a round that starts after its call. One round runs at a
 * time; calls that arrive meanwhile share the next.
 */
export class QuorumRounds {
  readonly #run: () => Promise<void>;
  readonly #clock: Clock;
  #waiting: Waiter[] = [];
  #beganAtMs: number | null = null;
  #lastMs = 0;

  /** @param run - starts a round, and resolves once a quorum has acknowledged it */
  constructor(clock: Clock, run: () => Promise<void>) {
    this.#clock = clock;
    this.#run = run;
  }

  /** How long the last round took, or how long the running round has taken so far if that is longer. */
  get latestMs(): number {
    return Math.max(this.#lastMs, this.#beganAtMs === null ? 0 : this.#clock.now() - this.#beganAtMs);
  }

  /** Resolves after a round that started after this call. Rejects if that round fails. */
  join(): Promise<void> {
    return new Promise((resolve, reject) => {
      this.#waiting.push({ resolve, reject });
      if (this.#beganAtMs === null) unawaited(this.#pump());
    });
  }

  async #pump(): Promise<void> {
    while (this.#waiting.length > 0) {
      const batch = this.#waiting;
      this.#waiting = [];
      this.#beganAtMs = this.#clock.now();
      try {
        await this.#run();
        for (const waiter of batch) waiter.resolve();
      } catch (error) {
        for (const waiter of batch) waiter.reject(error);
      }
      this.#lastMs = this.#clock.now() - this.#beganAtMs;
    }
    this.#beganAtMs = null;
  }
}
