import { TIMES } from '../../../../placement/service/times.ts';
import type { Clock } from '../../../platform/clock.ts';
import type { PendingSaves } from './key-scope.ts';
import type { SaveQueue } from './save-queue.ts';

interface Used {
  readonly users: number;
}

/** The values that must be saved before their shard can move. It judges whether those saves make progress. */
export class OwedSaves<Value extends Used> {
  readonly #clock: Clock;
  readonly #queue: SaveQueue;
  readonly #patienceMs: number;
  /** By value: when its save last failed, or became due, ms. */
  readonly #triedAtMs = new Map<Value, number>();
  /** When the last of these saves succeeded, or when they became due, ms. */
  #progressAtMs = 0;
  /** Whether one value has kept failing for all of `patienceMs`, with no progress since. */
  #hasKeptFailing = false;
  #error: string | null = null;

  /** @param patienceMs - how long the saves may go without progress */
  constructor(clock: Clock, queue: SaveQueue, patienceMs: number) {
    this.#clock = clock;
    this.#queue = queue;
    this.#patienceMs = patienceMs;
  }

  get values(): Value[] {
    return [...this.#triedAtMs.keys()];
  }

  get isEmpty(): boolean {
    return this.#triedAtMs.size === 0;
  }

  get pending(): PendingSaves | null {
    const nowMs = this.#clock.now();
    let keys = 0;
    // Only another hand-over can save a value that is in use without a break, so such a value must not prevent one for ever.
    for (const [{ users }, triedAtMs] of this.#triedAtMs)
      if (users === 0 || nowMs - triedAtMs < TIMES.lastRetryMs) keys++;
    if (keys === 0) return null;
    const isOverdue = (atMs: number): boolean => nowMs - atMs >= this.#patienceMs;
    // A shard that only waits for its turn is not stuck while the saves of other shards succeed.
    const isStuck =
      isOverdue(this.#progressAtMs) && (this.#hasKeptFailing || isOverdue(this.#queue.lastSavedAtMs));
    return { keys, isStuck, error: this.#error };
  }

  has(value: Value): boolean {
    return this.#triedAtMs.has(value);
  }

  /** A hand-over begins. */
  begin(values: Iterable<Value>): void {
    this.#noteProgress();
    for (const value of values) this.#triedAtMs.set(value, this.#progressAtMs);
  }

  /**
   * A save has failed. The value is owed from now on, if it was not yet.
   *
   * @param forMs - since the first try to save the value
   */
  failed(value: Value, error: string, forMs: number): void {
    if (this.isEmpty) this.#progressAtMs = this.#clock.now() - forMs;
    this.#triedAtMs.set(value, this.#clock.now());
    this.#error = error;
    this.#hasKeptFailing ||= forMs >= this.#patienceMs;
  }

  delete(value: Value): void {
    if (this.#triedAtMs.delete(value)) this.#noteProgress();
    if (this.isEmpty) this.#error = null;
  }

  #noteProgress(): void {
    this.#progressAtMs = this.#clock.now();
    this.#hasKeptFailing = false;
  }
}
