import type { Clock } from '../../platform/clock.ts';
import { ToolFailure } from './tools/failures.ts';

/**
 * The shortest and the longest pause between polls. Each poll starts a Java process, so the pauses grow
 * during a long batch.
 */
const PAUSE_MS = { first: 1_000, longest: 10_000 };
/**
 * How often a failing tool is tried in a row. Each try waits up to a minute for a cluster that does not
 * answer.
 */
export const MOST_TRIES = 10;

interface PaceOptions {
  readonly clock: Clock;
  readonly signal: AbortSignal;
  readonly pollMs: number | undefined;
  readonly noteOnce: (text: string) => void;
}

/** The pauses and retries of a run. Each rejects with the signal's reason once the signal is aborted. */
export class Pace {
  readonly #options: PaceOptions;

  constructor(options: PaceOptions) {
    this.#options = options;
  }

  /** Does the work, and repeats it after a pause if a tool fails. */
  async retried<T>(work: (isFirstTry: boolean) => Promise<T>): Promise<T> {
    for (let tries = 1; ; tries++) {
      try {
        return await work(tries === 1);
      } catch (error) {
        if (!(error instanceof ToolFailure) || tries === MOST_TRIES) throw error;
        this.#options.noteOnce(`${error.message}. The run tries again`);
        await this.pause(tries);
      }
    }
  }

  /**
   * Waits before the next poll.
   * @param count How many pauses came before this one. The pause doubles with each.
   */
  pause(count: number): Promise<void> {
    const { clock, signal, pollMs } = this.#options;
    const ms = pollMs ?? Math.min(PAUSE_MS.first * 2 ** count, PAUSE_MS.longest);
    signal.throwIfAborted();
    return new Promise((resolve, reject) => {
      const abort = (): void => {
        clock.clearTimeout(timer);
        reject(signal.reason as Error);
      };
      const timer = clock.setTimeout(() => {
        signal.removeEventListener('abort', abort);
        resolve();
      }, ms);
      signal.addEventListener('abort', abort, { once: true });
    });
  }
}
