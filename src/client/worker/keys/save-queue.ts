import type { Clock } from '../../../platform/clock.ts';

/** How many saves may run at once: at first, and at most. */
const CONCURRENCY = { first: 32, most: 1_024 };
/** At this many saves a second, the limit is not raised any further. */
const ENOUGH_PER_SECOND = 1_000;
/** The limit is doubled again only if the last doubling has raised the rate by this factor. */
const GAIN = 1.25;
/**
 * The limit is not raised once a round takes this long, ms. Behind a connection pool, twice as many saves
 * would come near their time limit.
 */
const SLOW_ROUND_MS = 4_000;

/**
 * Lets a limited number of a worker's saves run at once, in the order of their arrival.
 *
 * No fixed limit suits all stores. Behind a pool of ten connections, a thousand saves would only queue, and delay every other
 * query. An object store takes a second for each save, and needs hundreds at once. So the limit doubles for as long as that
 * raises the rate of saves, like the slow start of TCP. It begins again when the queue has run empty.
 */
export class SaveQueue {
  readonly #clock: Clock;
  readonly #waiting = new Set<() => void>();
  readonly #running = new Set<() => void>();
  #limit = CONCURRENCY.first;
  /**
   * The current round of measuring. A round ends after as many successful saves as the limit allows at once.
   */
  #round = { beganAtMs: 0, saved: 0 };
  #bestPerSecond = 0;
  #isStarting = false;
  #lastSavedAtMs = -Infinity;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** When any save last succeeded, ms. */
  get lastSavedAtMs(): number {
    return this.#lastSavedAtMs;
  }

  /** Calls `save` now, or once its turn comes. The save occupies a slot until `leave` is called. */
  enter(save: () => void): void {
    if (this.#running.size + this.#waiting.size === 0) {
      this.#limit = CONCURRENCY.first;
      this.#round = { beganAtMs: this.#clock.now(), saved: 0 };
      this.#bestPerSecond = 0;
    }
    this.#waiting.add(save);
    this.#startNext();
  }

  /** Frees the slot of a running save, or removes a waiting one. */
  leave(save: () => void): void {
    this.#waiting.delete(save);
    if (this.#running.delete(save)) this.#startNext();
  }

  noteSuccess(): void {
    const nowMs = (this.#lastSavedAtMs = this.#clock.now());
    if (++this.#round.saved < this.#limit) return;
    const roundMs = nowMs - this.#round.beganAtMs;
    const perSecond = (1_000 * this.#round.saved) / roundMs;
    if (roundMs < SLOW_ROUND_MS && perSecond < ENOUGH_PER_SECOND && perSecond > GAIN * this.#bestPerSecond)
      this.#limit = Math.min(2 * this.#limit, CONCURRENCY.most);
    this.#bestPerSecond = Math.max(this.#bestPerSecond, perSecond);
    this.#round = { beganAtMs: nowMs, saved: 0 };
  }

  /**
   * Starts waiting saves up to the limit. A save may call `leave` at once, so the flag keeps that from
   * recursing.
   */
  #startNext(): void {
    if (this.#isStarting) return;
    this.#isStarting = true;
    for (const save of this.#waiting) {
      if (this.#running.size >= this.#limit) break;
      this.#waiting.delete(save);
      this.#running.add(save);
      save();
    }
    this.#isStarting = false;
  }
}
