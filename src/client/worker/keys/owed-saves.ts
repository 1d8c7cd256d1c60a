import { TIMES } from '../../../../placement/service/times.ts';
import type { Clock } from '../../../platform/clock.ts';
import type { PendingSaves } from './key-scope.ts';
import type { SaveQueue } from './save-queue.ts';

interface Used {
  readonly users: number;
}

/**
 * The values that must be saved before their shard can move. The class also judges whether those saves make
 * progress.
 */
export class OwedSaves<Value extends Used> {
  readonly #clock: Clock;
  readonly #queue: SaveQueue;
  readonly #patienceMs: number;
  /** For each value, when its save last failed or became due, ms. */
  readonly #triedAtMs = new Map<Value, number>();
  /** When the last of these saves succeeded, or when they became due, ms. */
  #progressAtMs = 0;
  /** Whether some value has kept failing for all of `patienceMs`, with no progress since. */
  #hasKeptFailing = false;
  #error: string | null = null;

  /** @param patienceMs How long the saves may go without progress before they count as stuck. */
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
    // A value that is in constant use stops counting after a while. Only a new hand-over can save it, so it
    // must not block that hand-over for ever.
    for (const [{ users }, triedAtMs] of this.#triedAtMs)
      if (users === 0 || nowMs - triedAtMs < TIMES.lastRetryMs) keys++;
    if (keys === 0) return null;
    const isOverdue = (atMs: number): boolean => nowMs - atMs >= this.#patienceMs;
    // A shard whose saves only wait in the queue is not stuck, as long as the saves of other shards succeed.
    const isStuck =
      isOverdue(this.#progressAtMs) && (this.#hasKeptFailing || isOverdue(this.#queue.lastSavedAtMs));
    return { keys, isStuck, error: this.#error };
  }

  has(value: Value): boolean {
    return this.#triedAtMs.has(value);
  }

  /** Marks these values as due for a save, because a hand-over begins. */
  begin(values: Iterable<Value>): void {
    this.#noteProgress();
    for (const value of values) this.#triedAtMs.set(value, this.#progressAtMs);
  }

  /**
   * Records a failed save. The value counts as owed from now on.
   *
   * @param forMs The time since the first try to save the value.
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
