import type { Clock } from '../../../platform/clock.ts';
import { ResettableTimer } from '../../../platform/resettable-timer.ts';
import type { PendingSaves } from './key-scope.ts';
import type { Key } from './key.ts';
import { PATIENCE_MS } from './key-tools.ts';

const REVIEW_MS = 250;
/** The saves of a release that has saved nothing yet are stuck if the store has refused them for this long, ms. */
const REFUSED_MS = 2_000;

interface Options {
  readonly clock: Clock;
  /** How long the saves may go without progress before they count as stuck, ms. */
  readonly patienceMs: number;
  /** Returns when any save of the worker last succeeded. */
  readonly lastSavedAtMs: () => number;
  readonly isStopping: () => boolean;
  readonly isUnproven: () => boolean;
  readonly onStuck: (saves: PendingSaves) => void;
}

/**
 * The keys that must be saved before their shard can move, and whether those saves are stuck. That verdict
 * stops no save. It only calls the move off, so that the shard's other keys are served meanwhile.
 * A stopping worker is never stuck, because it would lack the time to save further changes.
 */
export class OwedSaves<Value> {
  readonly #options: Options;
  readonly #timer: ResettableTimer;
  readonly #keys = new Set<Key<Value>>();
  /** When the last of these saves succeeded, or when they became due, ms. */
  #progressAtMs = 0;
  #isStuck = false;
  /** How long the save that ended the last verdict had stalled. The next hand-over waits for such a save. */
  #slowMs = 0;

  constructor(options: Options) {
    this.#options = options;
    this.#timer = new ResettableTimer(options.clock);
  }

  get keys(): Key<Value>[] {
    return [...this.#keys];
  }

  get isEmpty(): boolean {
    return this.#keys.size === 0;
  }

  get pending(): PendingSaves | null {
    const { keys } = this;
    const worst = keys.find(({ failure }) => failure !== null) ?? keys.find(({ stalledMs }) => stalledMs > 0);
    if (keys[0] === undefined) return null;
    const { name: key, failure } = worst ?? keys[0];
    return { keys: keys.length, isStuck: this.#isStuck && !this.#options.isStopping(), key, failure };
  }

  has(key: Key<Value>): boolean {
    return this.#keys.has(key);
  }

  awaitHandOver(keys: readonly Key<Value>[]): void {
    for (const key of keys) this.add(key);
    this.#progressAtMs = this.#options.clock.now();
    this.#isStuck = false;
  }

  add(key: Key<Value>): void {
    const nowMs = this.#options.clock.now();
    if (this.isEmpty) this.#progressAtMs = key.failure?.sinceMs ?? nowMs;
    this.#keys.add(key);
    if (!this.#timer.isSet) this.#timer.set(() => this.#review(), REVIEW_MS);
  }

  delete(key: Key<Value>): void {
    if (!this.#keys.delete(key)) return;
    const wasStuck = this.#isStuck;
    const nowMs = this.#options.clock.now();
    if (wasStuck) this.#slowMs = key.failure === null ? nowMs - this.#progressAtMs : 0;
    this.#progressAtMs = nowMs;
    this.#isStuck = false;
    if (this.isEmpty) this.#timer.clear();
    else if (wasStuck) this.#isStuck = this.#judge();
  }

  #review(): void {
    this.#timer.set(() => this.#review(), REVIEW_MS);
    if (this.#isStuck || !this.#judge()) return;
    this.#isStuck = true;
    this.#options.onStuck(this.pending!);
  }

  #judge(): boolean {
    const { clock, lastSavedAtMs, isStopping, isUnproven } = this.#options;
    const { keys } = this;
    const patienceMs = Math.max(this.#options.patienceMs, Math.min(2 * this.#slowMs, PATIENCE_MS));
    const isOverdue = (atMs: number): boolean => clock.now() - atMs >= patienceMs;
    const refusedMs = ({ failure }: Key<Value>): number => (failure ? failure.atMs - failure.sinceMs : 0);
    if (keys.length === 0 || isStopping()) return false;
    if (isUnproven() && keys.every((key) => refusedMs(key) >= REFUSED_MS)) return true;
    // A shard whose saves only wait in the queue is not stuck, as long as the saves of other shards succeed.
    const isTroubled = (key: Key<Value>): boolean => Math.max(refusedMs(key), key.stalledMs) >= patienceMs;
    return isOverdue(this.#progressAtMs) && (keys.some(isTroubled) || isOverdue(lastSavedAtMs()));
  }
}
