import type { Clock } from '../../platform/clock.ts';
import { sleep } from '../../platform/waits.ts';

/** How many values a new release unloads early to show that it can, and the pause between them, ms. */
const PROBES = { most: 3, apartMs: 1_000 };
/** What a save is assumed to cost until some have been measured, ms. */
export const FIRST_MS_PER_SAVE = 20;
/** The weight of the latest save in `msPerSave`. */
const LATEST_WEIGHT = 0.1;
const RECHECK_MS = 50;

/** What a worker knows about the saves of `stateByKey`, across all its shards. */
export class SaveRecord {
  /** Whether any save has succeeded on this worker. */
  hasSaved = false;
  /** Whether a stopping worker has only the time left that its saves need. */
  isLastCall = false;
  /** The longest save that has succeeded since the worker began to stop, ms. */
  longestInStopMs = 0;
  readonly #clock: Clock;
  /** The keys that were lost with their shards, and whose current `unload` is still open. */
  readonly #lateKeys = new Set<object>();
  #lostAtMs = -Infinity;
  /** When the worker began to stop, how many saves have succeeded since, and what the latest have cost. */
  #stop: { readonly atMs: number; saves: number; latestMs: number } | null = null;
  #endMs = Infinity;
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

  /** The time until a stopping worker gives up the keys that are still unsaved, ms. */
  get leftMs(): number {
    return this.#endMs - this.#clock.now();
  }

  noteStop(endMs: number): void {
    this.#endMs = endMs;
    this.#stop = { atMs: this.#clock.now(), saves: 0, latestMs: FIRST_MS_PER_SAVE };
  }

  noteLost(key: object): void {
    this.#lateKeys.add(key);
    this.#lostAtMs = this.#clock.now();
  }

  noteGone(key: object): void {
    this.#lateKeys.delete(key);
  }

  /** Waits for the saves that were open when their shards were lost, until `limitMs` after the last loss, but not beyond the end of the stop. */
  async awaitLateSaves(limitMs: number): Promise<void> {
    const endMs = Math.min(this.#endMs, this.#lostAtMs + limitMs);
    while (this.isStopping && this.#lateKeys.size > 0 && this.#clock.now() < endMs)
      await sleep(this.#clock, RECHECK_MS);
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
  }
}
