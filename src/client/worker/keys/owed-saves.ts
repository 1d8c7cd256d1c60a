import { TIMES } from '../../../../placement/service/times.ts';
import type { Clock } from '../../../platform/clock.ts';
import { ResettableTimer } from '../../../platform/resettable-timer.ts';
import type { PendingSaves } from './key-scope.ts';
import { PATIENCE_MS, type Key } from './key.ts';

const REVIEW_MS = 250;
/** A trial or a stopping worker's shard is stuck if the store has refused its last keys for this long, ms. */
const REFUSED_MS = 2_000;

interface Options {
  readonly clock: Clock;
  /** How long the saves may go without progress before they count as stuck, ms. */
  readonly patienceMs: number;
  /** Returns when any save of the worker last succeeded. */
  readonly lastSavedAtMs: () => number;
  readonly isStopping: () => boolean;
  readonly onStuck: (saves: PendingSaves) => void;
}

/**
 * The keys that must be saved before their shard can move, and whether those saves are stuck. That verdict
 * stops no save. It only calls the move off, so that the shard's other keys are served meanwhile.
 */
export class OwedSaves<Value> {
  readonly #options: Options;
  readonly #timer: ResettableTimer;
  /** When each key became due, ms. */
  readonly #dueAtMs = new Map<Key<Value>, number>();
  /** When the last of these saves succeeded, or when they became due, ms. */
  #progressAtMs = 0;
  #awaitedBy: 'handOver' | 'trial' | null = null;
  #isStuck = false;
  /** How long the save that ended the last verdict had stalled. The next hand-over waits for such a save. */
  #slowMs = 0;

  constructor(options: Options) {
    this.#options = options;
    this.#timer = new ResettableTimer(options.clock);
  }

  get keys(): Key<Value>[] {
    return [...this.#dueAtMs.keys()];
  }

  get isEmpty(): boolean {
    return this.#dueAtMs.size === 0;
  }

  get pending(): PendingSaves | null {
    const keys = this.#counted;
    const worst = keys.find(({ failure }) => failure !== null) ?? keys.find(({ stalledMs }) => stalledMs > 0);
    if (keys[0] === undefined) return null;
    const { name: key, failure } = worst ?? keys[0];
    return { keys: keys.length, isStuck: this.#isStuck, key, failure };
  }

  has(key: Key<Value>): boolean {
    return this.#dueAtMs.has(key);
  }

  /** Adds keys for which a hand-over or a trial waits. */
  await(keys: readonly Key<Value>[], by: 'handOver' | 'trial'): void {
    for (const key of keys) this.add(key);
    this.#awaitedBy = this.isEmpty ? null : by;
    this.#progressAtMs = this.#options.clock.now();
    this.#isStuck = false;
  }

  add(key: Key<Value>): void {
    const nowMs = this.#options.clock.now();
    if (this.isEmpty) this.#progressAtMs = key.failure?.sinceMs ?? nowMs;
    this.#dueAtMs.set(key, nowMs);
    if (!this.#timer.isSet) this.#timer.set(() => this.#review(), REVIEW_MS);
  }

  delete(key: Key<Value>): void {
    if (!this.#dueAtMs.delete(key)) return;
    const wasStuck = this.#isStuck;
    const nowMs = this.#options.clock.now();
    if (wasStuck) this.#slowMs = key.failure === null ? nowMs - this.#progressAtMs : 0;
    this.#progressAtMs = nowMs;
    this.#isStuck = false;
    if (this.isEmpty) {
      this.#awaitedBy = null;
      this.#timer.clear();
    } else if (wasStuck) this.#isStuck = this.#judge();
  }

  /**
   * A key that is in constant use stops counting after a while. Only a new hand-over can save it, so it must
   * not block that hand-over for ever.
   */
  get #counted(): Key<Value>[] {
    const { clock, patienceMs, isStopping } = this.#options;
    const sinceMs = clock.now() - (isStopping() ? patienceMs : TIMES.lastRetryMs);
    return this.keys.filter((key) => key.users === 0 || this.#dueAtMs.get(key)! > sinceMs);
  }

  /** In an outage, a stopping worker must not serve the shard again. It would lack the time to save once more. */
  get #mustOnlySave(): boolean {
    return this.#options.isStopping() && !this.#counted.every(({ isSingledOut }) => isSingledOut);
  }

  #review(): void {
    this.#timer.set(() => this.#review(), REVIEW_MS);
    if (this.#mustOnlySave) this.#isStuck = false;
    if (this.#isStuck || !this.#judge()) return;
    this.#isStuck = true;
    this.#options.onStuck(this.pending!);
  }

  #judge(): boolean {
    const { clock, lastSavedAtMs, isStopping } = this.#options;
    const keys = this.#counted;
    const patienceMs = Math.max(this.#options.patienceMs, Math.min(2 * this.#slowMs, PATIENCE_MS));
    const isOverdue = (atMs: number): boolean => clock.now() - atMs >= patienceMs;
    const refusedMs = ({ failure }: Key<Value>): number => (failure ? failure.atMs - failure.sinceMs : 0);
    if (keys.length === 0) return false;
    const isRefused = keys.every((key) => refusedMs(key) >= REFUSED_MS);
    if (this.#mustOnlySave) return false;
    // A trial delays nobody, so it waits for a slow save.
    if (this.#awaitedBy === 'trial') return isRefused;
    if (this.#awaitedBy === 'handOver' && isRefused && isStopping()) return true;
    // A shard whose saves only wait in the queue is not stuck, as long as the saves of other shards succeed.
    const isTroubled = (key: Key<Value>): boolean => Math.max(refusedMs(key), key.stalledMs) >= patienceMs;
    return isOverdue(this.#progressAtMs) && (keys.some(isTroubled) || isOverdue(lastSavedAtMs()));
  }
}
