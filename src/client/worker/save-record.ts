import type { Clock } from '../../platform/clock.ts';

/** How many values a new release unloads early to show that it can, and the pause between them, ms. */
const PROBES = { most: 3, apartMs: 1_000 };
/** What a save is assumed to cost until some have been measured, ms. */
export const FIRST_MS_PER_SAVE = 20;
/** The weight of the latest save in `msPerSave`. */
const LATEST_WEIGHT = 0.1;
/** A save opens a batch if no other has returned during this last part of its time. Behind a pool, others do. */
const SILENT_PART = 0.75;
/** The last batch begins when the time left is less than this many batches take, so that one more can follow it. */
const LAST_BATCHES = 3;

/** The saves that have succeeded since the worker began to stop. */
interface Stop {
  readonly atMs: number;
  /** When the worker gives up the keys that are still unsaved. */
  readonly endMs: number;
  saves: number;
  savedAtMs: number;
  /** What each of the latest saves has cost, ms. */
  latestMs: number;
  /** How long the latest batch took, ms. */
  batchMs: number;
}

/** What a worker knows about the saves of `stateByKey`, across all its shards. */
export class SaveRecord {
  /** Whether any call of `unload` has succeeded on this worker. */
  hasSaved = false;
  /** Whether a stopping worker has only the time left that its saves need. */
  isLastCall = false;
  /**
   * Whether all saves must begin now, because the store answers in batches and the worker's time allows only two more.
   * A saturated link can look the same. It then loses at most the saves of those two batches, in a stop that could not save all.
   */
  isLastBatch = false;
  /** The longest save that has succeeded since the worker began to stop, ms. */
  longestInStopMs = 0;
  readonly #clock: Clock;
  #stop: Stop | null = null;
  #probesLeft: number | null = null;
  #probedAtMs = -Infinity;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Whether the worker's release is new, and has not saved anything here yet. */
  get isUnproven(): boolean {
    return this.#probesLeft !== null && !this.hasSaved;
  }

  get isStopping(): boolean {
    return this.#stop !== null;
  }

  /**
   * How long the store takes for each further save, ms, or `null` until a stopping worker has saved a key. A
   * pause of the process inflates the latest saves, and idle time inflates the average, so the lower one counts.
   */
  get msPerSave(): number | null {
    const { atMs = 0, saves = 0, latestMs = 0 } = this.#stop ?? {};
    return saves === 0 ? null : Math.min(latestMs, (this.#clock.now() - atMs) / saves);
  }

  noteStop(endMs: number): void {
    const atMs = this.#clock.now();
    this.#stop = { atMs, endMs, saves: 0, savedAtMs: atMs, latestMs: FIRST_MS_PER_SAVE, batchMs: 0 };
  }

  noteTrial(): void {
    this.#probesLeft ??= PROBES.most;
  }

  /**
   * Returns whether a value that has just become idle should be unloaded at once. Otherwise nothing would call
   * a new release's `unload` before it has replaced the old one.
   */
  takeProbe(): boolean {
    if (this.hasSaved || !this.#probesLeft || this.#clock.now() - this.#probedAtMs < PROBES.apartMs)
      return false;
    this.#probesLeft--;
    this.#probedAtMs = this.#clock.now();
    return true;
  }

  /** @param atOnce How many saves ran at the same time. */
  succeeded(tookMs: number, atOnce: number): void {
    this.hasSaved = true;
    if (this.#stop === null) return;
    this.#stop.saves++;
    this.#stop.latestMs += LATEST_WEIGHT * (tookMs / atOnce - this.#stop.latestMs);
    this.longestInStopMs = Math.max(this.longestInStopMs, tookMs);
    this.#noteBatch(this.#stop, tookMs);
  }

  #noteBatch(stop: Stop, tookMs: number): void {
    const nowMs = this.#clock.now();
    const silentMs = nowMs - stop.savedAtMs;
    stop.savedAtMs = nowMs;
    if (silentMs <= SILENT_PART * tookMs) return;
    // One long wait may be a pause of the store, so the shorter of two counts.
    this.isLastBatch ||= stop.endMs - nowMs < LAST_BATCHES * Math.min(tookMs, stop.batchMs);
    stop.batchMs = tookMs;
  }
}
