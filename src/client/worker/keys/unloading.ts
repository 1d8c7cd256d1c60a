import { Backoff } from '../../../platform/backoff.ts';
import type { Clock } from '../../../platform/clock.ts';
import { ResettableTimer } from '../../../platform/resettable-timer.ts';
import { unawaited } from '../../../platform/unawaited.ts';
import { LazySignal } from '../lazy-signal.ts';
import type { SaveQueue } from './save-queue.ts';

/**
 * The backoff between two calls of `unload` for one value, ms. A failed call keeps its slot in the queue for
 * `firstMs` of that.
 */
const RETRY = { firstMs: 100, maxMs: 1_000 };
/**
 * After a call has succeeded, how long earlier calls that are still running get to return, ms. They could
 * overwrite a later change.
 */
const STRAGGLERS_MS = 2_000;

interface UnloadingOptions {
  readonly clock: Clock;
  readonly queue: SaveQueue;
  /** How long one call may take, ms. */
  readonly limitMs: number;
  /** Returns `false` while the value is in use. The unloading then pauses until the next `enqueue`. */
  readonly mayCall: () => boolean;
  readonly call: (aborted: LazySignal) => Promise<unknown>;
  readonly onSaved: () => void;
  /**
   * Called after each failed call.
   * @param forMs The time since the first call began.
   */
  readonly onFailed: (cause: unknown, forMs: number) => void;
}

/** Calls `unload` for one value, again and again, until a call succeeds or the unloading is cancelled. */
export class Unloading {
  readonly #options: UnloadingOptions;
  readonly #backoff = new Backoff(RETRY);
  /** The timer that ends the current phase. */
  readonly #timer: ResettableTimer;
  /** The calls that have not returned, including those that have passed their time limit. */
  readonly #calls = new Set<LazySignal>();
  #phase: 'resting' | 'queued' | 'calling' | 'pausing' | 'saved' | 'over' = 'resting';
  #firstCallAtMs: number | null = null;

  constructor(options: UnloadingOptions) {
    this.#options = options;
    this.#timer = new ResettableTimer(options.clock);
  }

  /** Whether the value must not be used, because a change now might miss the save. */
  get freezesValue(): boolean {
    return this.#calls.size > 0 || this.#phase === 'saved';
  }

  /** Queues a call of `unload`, unless one is under way or scheduled. */
  enqueue(): void {
    if (this.#phase !== 'resting') return;
    this.#phase = 'queued';
    this.#options.queue.enter(this.#call);
  }

  /** Makes the next call at once, skipping the queue and any pause. */
  callNow(): void {
    if (this.#phase !== 'resting' && this.#phase !== 'queued' && this.#phase !== 'pausing') return;
    this.#options.queue.leave(this.#call);
    this.#call();
  }

  cancel(): void {
    this.#phase = 'over';
    this.#timer.clear();
    for (const call of this.#calls) call.abort();
    this.#options.queue.leave(this.#call);
  }

  readonly #call = (): void => {
    const { clock, queue, limitMs, mayCall, call } = this.#options;
    this.#timer.clear();
    if (!mayCall()) {
      this.#phase = 'resting';
      return queue.leave(this.#call);
    }
    const aborted = new LazySignal();
    this.#phase = 'calling';
    this.#firstCallAtMs ??= clock.now();
    this.#calls.add(aborted);
    this.#timer.set(() => {
      aborted.abort();
      this.#failed(`unload has not returned within ${limitMs} ms (handOverMs and saveMs)`);
    }, limitMs);
    unawaited(
      call(aborted).then(
        () => this.#succeeded(aborted),
        (cause: unknown) => this.#threw(aborted, cause),
      ),
    );
  };

  /**
   * Handles a successful call. It counts even after its time limit, because the value has been frozen since
   * the call began.
   */
  #succeeded(call: LazySignal): void {
    const { queue, onSaved } = this.#options;
    this.#calls.delete(call);
    call.abort();
    if (this.#phase === 'over') return;
    if (this.#phase !== 'saved') {
      this.#phase = 'saved';
      queue.noteSuccess();
      queue.leave(this.#call);
      for (const other of this.#calls) other.abort();
      if (this.#calls.size > 0) this.#timer.set(onSaved, STRAGGLERS_MS);
    }
    if (this.#calls.size === 0) onSaved();
  }

  #threw(call: LazySignal, cause: unknown): void {
    this.#calls.delete(call);
    if (!call.isAborted) this.#failed(cause);
    else if (this.#phase === 'saved' && this.#calls.size === 0) this.#options.onSaved();
  }

  #failed(cause: unknown): void {
    const { clock, queue, onFailed } = this.#options;
    const restMs = this.#backoff.next() - RETRY.firstMs;
    this.#phase = 'pausing';
    // The slot is kept for a moment after a failure. Otherwise a store that refuses at once would be hit by
    // all waiting saves together.
    this.#timer.set(() => {
      queue.leave(this.#call);
      this.#timer.set(() => {
        this.#phase = 'resting';
        this.enqueue();
      }, restMs);
    }, RETRY.firstMs);
    onFailed(cause, clock.now() - (this.#firstCallAtMs ?? 0));
  }
}
