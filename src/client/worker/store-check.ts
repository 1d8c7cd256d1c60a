import { TIMES } from '../../../placement/service/times.ts';
import { EvenkeelError } from '../../errors.ts';
import type { Clock } from '../../platform/clock.ts';
import { unawaited } from '../../platform/unawaited.ts';
import type { StoreCheckMessage } from '../../protocol/index.ts';
import { reportedErrorOf } from '../session/unserved-report.ts';

const NO_ANSWER = 'check has not returned';

/**
 * Runs the program's `check`, which fails once it has gone 5 s without passing. A call that hangs cannot be ended from
 * here. So the next one begins beside it after 5 s, and a late pass still counts.
 */
export class StoreCheck {
  /** Whether the check has ever passed. */
  hasPassed = false;
  readonly #clock: Clock;
  readonly #check: () => unknown;
  readonly #onFatal: (cause: EvenkeelError) => void;
  /** When the newest call began, while that call is open. */
  #openSinceMs: number | null = null;
  /** When the first call since the last pass began. */
  #triedSinceMs: number | null = null;
  #error = NO_ANSWER;

  /** @param onFatal Called if the check says that only a new process can use the store. */
  constructor(clock: Clock, check: () => unknown, onFatal: (cause: EvenkeelError) => void) {
    this.#onFatal = onFatal;
    this.#clock = clock;
    this.#check = check;
  }

  /** Why the check fails, or `null` if it does not. */
  get error(): string | null {
    return this.#isLongAgo(this.#triedSinceMs) ? this.#error : null;
  }

  /** Begins a call, unless a recent one is open. Call it with each heartbeat. */
  run(): void {
    if (this.#openSinceMs === null || this.#isLongAgo(this.#openSinceMs)) unawaited(this.#call());
  }

  /**
   * @param valueAtMs - when a load last returned a value. That shows that the store works, even if the check
   * is stuck behind many loads in the program's pool.
   */
  report(valueAtMs: number): StoreCheckMessage {
    const { error } = this;
    if (error === null) return {};
    return this.#isLongAgo(valueAtMs) ? { error } : { error, hasValues: true };
  }

  async #call(): Promise<void> {
    const beganAtMs = (this.#openSinceMs = this.#clock.now());
    this.#triedSinceMs ??= beganAtMs;
    // This yields first, so that the program's code does not run in the middle of a heartbeat.
    await Promise.resolve();
    try {
      if ((await this.#check()) === false) this.#error = 'check has returned false';
      else {
        this.hasPassed = true;
        this.#triedSinceMs = null;
        this.#error = NO_ANSWER;
      }
    } catch (cause) {
      this.#error = reportedErrorOf(cause);
      if (cause instanceof EvenkeelError && cause.data['endsWorker'] === true) this.#onFatal(cause);
    }
    if (this.#openSinceMs === beganAtMs) this.#openSinceMs = null;
  }

  #isLongAgo(atMs: number | null): boolean {
    return atMs !== null && this.#clock.now() - atMs >= TIMES.verdictMs;
  }
}
