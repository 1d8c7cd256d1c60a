import type { Clock } from '../../platform/clock.ts';
import { sleep } from '../../platform/waits.ts';

/** For this long before a stop ends, saves that stall are repeated, ms. Any sooner, that could abort a save that is only slow. */
const LAST_CALL_MS = 6_000;
const RECHECK_MS = 50;

/** What a worker knows about the saves of `stateByKey`, across all its shards. */
export class SaveRecord {
  /** Whether any save has succeeded on this worker. */
  hasSaved = false;
  /** The longest save that has succeeded since the worker began to stop, ms. */
  longestInStopMs = 0;
  readonly #clock: Clock;
  /** The keys that were lost with their shards, and whose current `unload` is still open. */
  readonly #lateKeys = new Set<object>();
  #lostAtMs = -Infinity;
  #endMs = Infinity;
  #wasOnTrial = false;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Whether the worker's release is new, and has not saved anything here yet. */
  get isUnproven(): boolean {
    return this.#wasOnTrial && !this.hasSaved;
  }

  get isStopping(): boolean {
    return this.#endMs !== Infinity;
  }

  get isLastCall(): boolean {
    return this.leftMs <= LAST_CALL_MS;
  }

  /** The time until a stopping worker gives up the keys that are still unsaved, ms. */
  get leftMs(): number {
    return this.#endMs - this.#clock.now();
  }

  noteStop(endMs: number): void {
    this.#endMs = endMs;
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
    this.#wasOnTrial = true;
  }

  succeeded(tookMs: number): void {
    this.hasSaved = true;
    if (this.isStopping) this.longestInStopMs = Math.max(this.longestInStopMs, tookMs);
  }
}
