import type { Clock } from '../../../platform/clock.ts';
import { ResettableTimer } from '../../../platform/resettable-timer.ts';

/** Producers run at least this long between two pauses for a copy's backlog, ms. */
const RUN_MS = 60;
const MAX_PAUSE_MS = 250;
/** A pause for the last gap lasts at most three round trips of the copy, within these bounds, ms. */
const LAST_GAP_MS = { least: 250, most: 2_000 };
/** After a pause that failed to close the last gap, producers run this many times as long as it lasted. */
const REST_TIMES = 8;

/** The kind of pause that out-of-sync copies need from the producers. */
export type Need =
  /**
   * The copy lacks only the latest writes. It can join the in-sync set only at a moment when it lacks
   * nothing.
   */
  | { readonly kind: 'lastGap'; readonly copy: string; readonly roundTripMs: number }
  /**
   * The copy makes progress, but producers leave it too little of the disk, the link or the CPU. They pause
   * for this fraction of the time that they ran.
   */
  | { readonly kind: 'share'; readonly pausePart: number };

interface Pause {
  readonly copy: string | null;
  readonly forMs: number;
  readonly end: () => void;
  isCounting: boolean;
}

/**
 * Pauses the writes of a shard for short times, so that its copies can catch up. Every pause has a time
 * limit, so a stuck copy cannot prolong it.
 */
export class Pacer {
  readonly #clock: Clock;
  readonly #timer: ResettableTimer;
  #pause: Pause | null = null;
  #runsSinceMs: number;
  #restsUntilMs = -Infinity;

  constructor(clock: Clock) {
    this.#clock = clock;
    this.#timer = new ResettableTimer(clock);
    this.#runsSinceMs = clock.now();
  }

  /**
   * Returns a promise for the pause before the next write, or `null` if none is due. Call `update`
   * afterwards.
   */
  pauseFor(need: Need | null): Promise<void> | null {
    const nowMs = this.#clock.now();
    if (need === null) this.#runsSinceMs = nowMs;
    const ranMs = nowMs - this.#runsSinceMs;
    if (need?.kind === 'lastGap' && nowMs >= this.#restsUntilMs)
      return this.#begin(
        need.copy,
        Math.min(Math.max(3 * need.roundTripMs, LAST_GAP_MS.least), LAST_GAP_MS.most),
      );
    if (need?.kind !== 'share' || ranMs < RUN_MS) return null;
    return this.#begin(null, Math.min(need.pausePart * ranMs, MAX_PAUSE_MS));
  }

  /**
   * Ends a pause whose copy has joined the in-sync set, or starts the pause's timer.
   * @param isAcknowledged Whether the in-sync copies have all records. The timer starts only then, since
   * until then the disks and links are still busy.
   */
  update(isAcknowledged: boolean, required: readonly string[]): void {
    const pause = this.#pause;
    if (pause === null) return;
    if (pause.copy !== null && required.includes(pause.copy)) return this.resume();
    if (pause.isCounting || !isAcknowledged) return;
    pause.isCounting = true;
    this.#timer.set(() => {
      if (pause.copy !== null) this.#restsUntilMs = this.#clock.now() + REST_TIMES * pause.forMs;
      this.resume();
    }, pause.forMs);
  }

  resume(): void {
    this.#timer.clear();
    this.#pause?.end();
    this.#pause = null;
    this.#runsSinceMs = this.#clock.now();
  }

  #begin(copy: string | null, forMs: number): Promise<void> {
    return new Promise((end) => (this.#pause = { copy, forMs, end, isCounting: false }));
  }
}
