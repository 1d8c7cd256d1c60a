import type { Clock } from '../../../platform/clock.ts';
import { BatchPeriod, TOGETHER_PART } from './batch-period.ts';

/** How many saves may run at once: at first, and after all doublings. */
const CONCURRENCY = { first: 32, most: 1_024 };
/** A quicker save is not measured, ms. It may have skipped an unchanged value, and a store that fast needs no higher limit. */
const MEASURED_FROM_MS = 5;
/** The limit is doubled again only if the last doubling has raised the rate by this factor. */
const GAIN = 1.25;
/** The limit is not raised after a round this long, unless it repeats a quick one, ms. Behind a pool, more saves would only queue. */
const SLOW_ROUND_MS = 4_000;
/** The limit is lifted once fewer than this many batches fit before the worker's end. */
const LAST_BATCHES = 3;
/** A save loses its slot once it has stalled for twice as long as the last one took, within these bounds, ms. */
const STALL_MS = { least: 1_000, most: 10_000 };
/** A save that fails is repeated within this time, so the store counts as troubled for that long, ms. */
const TROUBLED_MS = 2_000;

/** A round of measuring. It ends after as many successful saves as the limit allows at once. */
interface Round {
  readonly isFirst: boolean;
  readonly beganAtMs: number;
  firstSavedAtMs: number;
  saved: number;
  /** If this round measures the first one again, how long the first took, and otherwise `Infinity`. The quicker of the two counts. */
  firstRoundMs: number;
}

function newRound(beganAtMs: number): Round {
  return { isFirst: false, beganAtMs, firstSavedAtMs: 0, saved: 0, firstRoundMs: Infinity };
}

/**
 * Lets a limited number of a worker's saves run at once, in the order of their arrival.
 *
 * No fixed limit suits all stores. Behind a pool of ten connections, a thousand saves would only queue, and delay every other
 * query. An object store takes a second for each save, and needs hundreds at once. So the limit doubles for as long as that
 * raises the rate of saves, like the slow start of TCP. It begins again when the queue has run empty.
 *
 * A store that answers in batches gets all the rest shortly before the worker must exit. If it cannot take them,
 * that costs at most the saves of the two batches that would have fitted.
 */
export class SaveQueue {
  readonly #clock: Clock;
  readonly #batchPeriod = new BatchPeriod();
  readonly #waiting = new Set<() => void>();
  readonly #running = new Set<() => void>();
  /** When a save last failed or stalled, ms. */
  #troubledAtMs = -Infinity;
  /** Whether the program has heard of a failure, and no save has succeeded since. */
  #isFailureKnown = false;
  #limit = CONCURRENCY.first;
  #round: Round = { ...newRound(0), isFirst: true };
  #bestPerSecond = 0;
  #isStarting = false;
  #lastSaved = { beganAtMs: -Infinity, atMs: -Infinity };

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** When any save last succeeded, ms. */
  get lastSavedAtMs(): number {
    return this.#lastSaved.atMs;
  }

  get isTroubled(): boolean {
    return this.#clock.now() - this.#troubledAtMs < TROUBLED_MS;
  }

  /** Calls `save` now, or once its turn comes. The save occupies a slot until `leave` is called. */
  enter(save: () => void): void {
    if (this.#running.has(save)) return;
    if (this.#running.size + this.#waiting.size === 0) {
      this.#limit = CONCURRENCY.first;
      this.#round = { ...newRound(this.#clock.now()), isFirst: true };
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

  noteFailure(): void {
    this.#troubledAtMs = this.#clock.now();
  }

  /** Returns whether to tell the program of a failure. An outage of the store hits all keys, and it hears only of the first. */
  takeReport(): boolean {
    const isNews = !this.#isFailureKnown;
    this.#isFailureKnown = true;
    return isNews;
  }

  /**
   * Frees the slot of a save that may hang. Otherwise the keys of one tenant could take all slots. That is done
   * early only if the store takes other saves, since a store that hangs for all must not get ever more.
   */
  noteStall(save: () => void, beganAtMs: number, stalledMs: number): void {
    const isPassed = this.#lastSaved.beganAtMs > beganAtMs;
    if (stalledMs < STALL_MS.least) return;
    this.noteFailure();
    const isLate = stalledMs >= 2 * (this.#lastSaved.atMs - this.#lastSaved.beganAtMs);
    if (stalledMs >= STALL_MS.most || (isPassed && isLate)) this.leave(save);
  }

  /** @param leftMs The time until the worker gives up its unsaved keys, if it is stopping. */
  noteSuccess(beganAtMs: number, leftMs = Infinity): void {
    const nowMs = this.#clock.now();
    this.#lastSaved = { beganAtMs, atMs: nowMs };
    this.#isFailureKnown = false;
    if (nowMs - beganAtMs < MEASURED_FROM_MS) return;
    const batchMs = this.#batchPeriod.note(beganAtMs, nowMs);
    if (batchMs !== null && leftMs < LAST_BATCHES * batchMs) this.#limit = Infinity;
    if (this.#round.saved === 0) this.#round.firstSavedAtMs = nowMs;
    if (++this.#round.saved >= this.#limit) this.#endRound(nowMs);
  }

  #endRound(nowMs: number): void {
    const { isFirst, beganAtMs, firstSavedAtMs, saved, firstRoundMs } = this.#round;
    const roundMs = nowMs - beganAtMs;
    this.#round = newRound(nowMs);
    // A writer that collects saves returns them together. Its first batch may have been due at once, and no later round
    // could beat that rate, so the round is measured again.
    if (isFirst && nowMs - firstSavedAtMs < TOGETHER_PART * roundMs) {
      this.#round.firstRoundMs = roundMs;
      return;
    }
    const perSecond = (1_000 * saved) / roundMs;
    if (Math.min(roundMs, firstRoundMs) < SLOW_ROUND_MS && perSecond > GAIN * this.#bestPerSecond)
      this.#limit = Math.min(2 * this.#limit, CONCURRENCY.most);
    this.#bestPerSecond = Math.max(this.#bestPerSecond, perSecond);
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
