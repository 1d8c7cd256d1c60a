import type { Clock } from '../../platform/clock.ts';
import { sleep } from '../../platform/waits.ts';
import { CallFailure, Refusal } from './call-failure.ts';

/** The shortest and the longest pause. */
const PAUSE_MS = { first: 1_000, longest: 10_000 };
/** The shortest pause between polls with fast calls. */
const FAST_PAUSE_MS = 500;
/** With fast calls, a pause is this many times as long as the poll before it, so that a large cluster is not kept busy. */
const PAUSE_PER_POLL = 5;
/** How often a failing call is tried in a row. Each try waits up to a minute for a cluster that does not answer. */
export const MOST_TRIES = 10;

interface PaceOptions {
  readonly clock: Clock;
  readonly signal: AbortSignal;
  readonly pollMs: number | undefined;
  /** Whether a call takes milliseconds, and not seconds. */
  readonly isFast: boolean;
  readonly noteOnce: (text: string) => void;
}

/** The pauses and retries of a run. Each rejects with the signal's reason once the signal is aborted. */
export class Pace {
  readonly #options: PaceOptions;
  #lastPollMs = 0;

  constructor(options: PaceOptions) {
    this.#options = options;
  }

  /** Does the work, and repeats it after a pause if a call fails. */
  async retried<T>(work: (isFirstTry: boolean) => Promise<T>): Promise<T> {
    for (let tries = 1; ; tries++) {
      try {
        return await work(tries === 1);
      } catch (error) {
        if (!(error instanceof CallFailure) || error instanceof Refusal || tries === MOST_TRIES) throw error;
        this.#options.noteOnce(`${error.message}. The run tries again`);
        await this.pause(tries);
      }
    }
  }

  /** Takes a poll, and notes its duration for the next pause. */
  async timed<T>(poll: () => Promise<T>): Promise<T> {
    const startMs = this.#options.clock.now();
    const result = await poll();
    this.#lastPollMs = this.#options.clock.now() - startMs;
    return result;
  }

  /**
   * Waits before the run tries something again.
   * @param count How many pauses came before this one. The pause doubles with each.
   */
  pause(count: number): Promise<void> {
    return this.#sleep(PAUSE_MS.first * 2 ** count);
  }

  /** Like `pause`, after a poll of `timed`. */
  pauseAfterPoll(count: number): Promise<void> {
    const leastMs = this.#options.isFast ? PAUSE_PER_POLL * this.#lastPollMs : 0;
    return this.#sleep(Math.max(PAUSE_MS.first * 2 ** count, leastMs));
  }

  /** Waits for the next poll of a step that has nothing to do. Slow calls start a JVM each, so their pauses grow. */
  pauseWhileWaiting(polls: number): Promise<void> {
    if (!this.#options.isFast) return this.pause(polls);
    return this.#sleep(Math.max(FAST_PAUSE_MS, PAUSE_PER_POLL * this.#lastPollMs));
  }

  #sleep(ms: number): Promise<void> {
    const { clock, signal, pollMs } = this.#options;
    return sleep(clock, pollMs ?? Math.min(ms, PAUSE_MS.longest), signal);
  }
}
