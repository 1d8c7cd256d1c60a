import type { Clock } from '../../../platform/clock.ts';
import { ResettableTimer } from '../../../platform/resettable-timer.ts';
import { LazySignal } from '../lazy-signal.ts';

const REVIEW_MS = 250;

/** One call of `load` or `unload`. */
export interface Call {
  readonly aborted: LazySignal;
  readonly beganAtMs: number;
  /** Is called four times a second while the call is watched, with the time for which it has stalled. */
  readonly review: (stalledMs: number) => void;
  /** When the call began, or an earlier call last returned. */
  movedAtMs: number;
  hasReturned: boolean;
}

/**
 * Tells a call that waits in a queue from one that may hang.
 *
 * Drivers queue their queries behind a few connections, so the age of a call says nothing. A call has
 * *stalled* only for as long as none of the calls that began before it has returned.
 */
export class OpenCalls {
  readonly #clock: Clock;
  readonly #timer: ResettableTimer;
  /** The watched calls, the oldest first. One that has returned stays until the next review. */
  readonly #calls = new Set<Call>();
  #open = 0;

  constructor(clock: Clock) {
    this.#clock = clock;
    this.#timer = new ResettableTimer(clock);
  }

  begin(review: Call['review']): Call {
    const nowMs = this.#clock.now();
    const call = {
      aborted: new LazySignal(),
      beganAtMs: nowMs,
      review,
      movedAtMs: nowMs,
      hasReturned: false,
    };
    this.watch(call);
    return call;
  }

  watch(call: Call): void {
    if (this.#calls.has(call)) return;
    this.#calls.add(call);
    this.#open++;
    if (!this.#timer.isSet) this.#timer.set(() => this.#review(), REVIEW_MS);
  }

  /** Stops watching a call. The calls behind it do not count that as progress. */
  unwatch(call: Call): void {
    if (!call.hasReturned && this.#calls.delete(call)) this.#countEnd();
  }

  returned(call: Call): void {
    call.hasReturned = true;
    if (this.#calls.has(call)) this.#countEnd();
  }

  /** The timer stops with the last call, since it would keep the process alive. */
  #countEnd(): void {
    if (--this.#open > 0) return;
    this.#calls.clear();
    this.#timer.clear();
  }

  #review(): void {
    const nowMs = this.#clock.now();
    let hasMoved = false;
    this.#timer.set(() => this.#review(), REVIEW_MS);
    for (const call of this.#calls) {
      hasMoved ||= call.hasReturned;
      if (hasMoved) call.movedAtMs = nowMs;
      if (call.hasReturned) this.#calls.delete(call);
      else call.review(nowMs - call.movedAtMs);
    }
  }
}
