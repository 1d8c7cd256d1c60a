import type { Clock } from '../clock.ts';
import type { KeyValueStore } from './disk.ts';

/** Measures how long the synced writes of a store take. */
export class SyncTimes {
  readonly #clock: Clock;
  readonly #listeners = new Set<(tookMs: number) => void>();
  /** When each write under way began. */
  readonly #underWay = new Set<{ readonly sinceMs: number }>();
  #longestMs = 0;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Calls the listener after each sync. */
  onSync(listener: (tookMs: number) => void): void {
    this.#listeners.add(listener);
  }

  /** Returns the longest sync since the last call, ms. One that still runs counts with its time so far. */
  takeLongestMs(): number {
    const nowMs = this.#clock.now();
    const running = Array.from(this.#underWay, ({ sinceMs }) => nowMs - sinceMs);
    const longestMs = Math.max(this.#longestMs, ...running);
    this.#longestMs = 0;
    return longestMs;
  }

  /** Returns the same store, with its writes measured. */
  measured(store: KeyValueStore): KeyValueStore {
    return {
      get: (key) => store.get(key),
      range: (options) => store.range(options),
      reclaim: (range) => store.reclaim?.(range),
      reclaimNow: (leastBytes) => store.reclaimNow?.(leastBytes) ?? null,
      close: () => store.close(),
      write: (operations) => this.measure(() => store.write(operations)),
    };
  }

  /** Runs an operation of the disk, and counts its time as that of a sync. */
  async measure<T>(operation: () => Promise<T>): Promise<T> {
    const running = { sinceMs: this.#clock.now() };
    this.#underWay.add(running);
    try {
      return await operation();
    } finally {
      this.#underWay.delete(running);
      this.#ended(this.#clock.now() - running.sinceMs);
    }
  }

  #ended(tookMs: number): void {
    this.#longestMs = Math.max(this.#longestMs, tookMs);
    for (const listener of this.#listeners) listener(tookMs);
  }
}
