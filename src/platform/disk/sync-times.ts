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
      close: () => store.close(),
      write: async (operations) => {
        const write = { sinceMs: this.#clock.now() };
        this.#underWay.add(write);
        try {
          await store.write(operations);
        } finally {
          this.#underWay.delete(write);
          this.#ended(this.#clock.now() - write.sinceMs);
        }
      },
    };
  }

  #ended(tookMs: number): void {
    this.#longestMs = Math.max(this.#longestMs, tookMs);
    for (const listener of this.#listeners) listener(tookMs);
  }
}
