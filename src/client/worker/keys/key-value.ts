import { EvenkeelError } from '../../../errors.ts';
import type { Clock } from '../../../platform/clock.ts';
import { ResettableTimer } from '../../../platform/resettable-timer.ts';
import { unawaited } from '../../../platform/unawaited.ts';
import { within } from '../../../platform/waits.ts';
import { LazySignal } from '../lazy-signal.ts';
import type { Unloading } from './unloading.ts';

interface Load<Value> {
  readonly limitMs: number;
  readonly call: () => Value | Promise<Value>;
  readonly onLoaded: () => void;
  /**
   * Called when the load fails.
   * @param isOwnFault `false` if the load was ended from outside, by `failLoad`.
   */
  readonly onFailed: (cause: unknown, isOwnFault: boolean) => void;
}

/** The value of one key, from the beginning of its load until it is forgotten. */
export class KeyValue<Value> {
  readonly key: string;
  /** The epoch with which `load` has claimed the key. */
  readonly epoch: number;
  /** Aborts when the value is forgotten. */
  readonly done = new LazySignal();
  /** The timer for the load's time limit, and later for how long `reload()` waits for the value's users. */
  readonly timer: ResettableTimer;
  /**
   * The pending load, or `null` after a success. It rejects if the load fails, and resolves if it succeeds or
   * the value is forgotten.
   */
  loading: Promise<void> | null = null;
  /** Ends the pending load with an error. It is `null` after a success. */
  failLoad: ((cause: unknown) => void) | null = null;
  /** Set once the load has succeeded. */
  value!: Value;
  /** How many calls of `use` are working on the value. */
  users = 0;
  /**
   * Whether a request for another key has used this value. A `reload()` of any key may then mean this one.
   */
  isShared = false;
  /** Whether `reload()` has marked the value, so that no further work begins on it. */
  isStale = false;
  /**
   * Whether `reload()` was called for exactly this key. The value is then dropped even if it cannot be
   * unloaded.
   */
  isDistrusted = false;
  /** The unloading of the value, while one is queued or under way. */
  unloading: Unloading | null = null;
  readonly #clock: Clock;
  readonly #waiters: (() => void)[] = [];

  constructor(key: string, epoch: number, clock: Clock) {
    this.key = key;
    this.epoch = epoch;
    this.#clock = clock;
    this.timer = new ResettableTimer(clock);
  }

  get isLoaded(): boolean {
    return this.loading === null;
  }

  get isUsable(): boolean {
    return this.isLoaded && !this.isStale && this.unloading?.freezesValue !== true;
  }

  /** Begins the load. Its result is ignored if the value has been forgotten meanwhile. */
  load({ limitMs, call, onLoaded, onFailed }: Load<Value>): void {
    this.loading = new Promise((resolve, reject) => {
      const fail = (cause: unknown, isOwnFault = true): void => {
        if (this.done.isAborted) return;
        reject(cause);
        onFailed(cause, isOwnFault);
      };
      const succeed = (value: Value): void => {
        if (this.done.isAborted) return;
        this.timer.clear();
        this.value = value;
        this.loading = null;
        this.failLoad = null;
        onLoaded();
        this.wakeWaiters();
      };
      this.#waiters.push(resolve);
      this.failLoad = (cause) => fail(cause, false);
      this.timer.set(() => fail(loadTimedOut(limitMs)), limitMs);
      unawaited(Promise.resolve().then(call).then(succeed, fail));
    });
  }

  /** Resolves with `true` when a call of `unload` fails or the value is forgotten, and with `false` after `limitMs`. */
  untilChanged(limitMs: number): Promise<boolean> {
    const changed = new Promise<boolean>((resolve) => this.#waiters.push(() => resolve(true)));
    return within(this.#clock, limitMs, changed, () => false);
  }

  wakeWaiters(): void {
    for (const wake of this.#waiters.splice(0)) wake();
  }

  stopUnloading(): void {
    this.unloading?.cancel();
    this.unloading = null;
  }

  forget(): void {
    this.timer.clear();
    this.stopUnloading();
    this.done.abort();
    this.wakeWaiters();
  }
}

function loadTimedOut(limitMs: number): EvenkeelError {
  const message = `load has not returned within ${limitMs} ms (loadMs)`;
  return new EvenkeelError('deadline_exceeded', message, { reason: 'load_timeout' });
}
