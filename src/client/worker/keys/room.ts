import { EvenkeelError } from '../../../errors.ts';
import type { Clock } from '../../../platform/clock.ts';
import { ResettableTimer } from '../../../platform/resettable-timer.ts';
import type { KeyValue } from './key-value.ts';

/** How long a request waits for one value to be unloaded before it starts to unload another as well, ms. */
const EVICTION_MS = 1_000;
/** A request that needs room gives up once this many values have failed to unload. */
const MOST_FAILED_EVICTIONS = 3;

/** Begins to unload an idle value. With `isUrgent`, the unload skips the queue of saves. */
type Evict = (isUrgent: boolean) => void;

/** Counts the values of all shards of a worker against `maxKeys`, and evicts the idle ones. */
export class Room<Value> {
  /** How many values the open shards have. */
  count = 0;
  readonly #clock: Clock;
  readonly #maxKeys: number;
  readonly #idleMs: number;
  readonly #timer: ResettableTimer;
  /** The idle values, with the one that has been idle longest first. */
  readonly #idle = new Map<KeyValue<Value>, { readonly dueAtMs: number; readonly evict: Evict }>();
  /** The values whose unloading has begun. */
  readonly #evicting = new Map<KeyValue<Value>, Evict>();

  constructor(clock: Clock, { maxKeys, idleMs }: { readonly maxKeys: number; readonly idleMs: number }) {
    this.#clock = clock;
    this.#maxKeys = maxKeys;
    this.#idleMs = idleMs;
    this.#timer = new ResettableTimer(clock);
  }

  get isFull(): boolean {
    return this.count >= this.#maxKeys;
  }

  markIdle(value: KeyValue<Value>, evict: Evict): void {
    this.#evicting.delete(value);
    this.#idle.set(value, { dueAtMs: this.#clock.now() + this.#idleMs, evict });
    if (!this.#timer.isSet) this.#timer.set(() => this.#evictDue(), this.#idleMs);
  }

  /** Records that the value is being unloaded for another reason, and will free its room. */
  markLeaving(value: KeyValue<Value>): void {
    this.#idle.delete(value);
    this.#evicting.set(value, () => {});
  }

  /** Takes a value off the lists, because it is in use or gone, or its shard has closed. */
  unmarkIdle(value: KeyValue<Value>): void {
    this.#idle.delete(value);
    this.#evicting.delete(value);
  }

  /** Stops the idle timer if no value is idle, since the timer would keep the process alive. */
  stopTimerIfUnneeded(): void {
    if (this.#idle.size === 0) this.#timer.clear();
  }

  /**
   * Unloads idle values until there is room for another.
   *
   * @throws {EvenkeelError} `overloaded` if no value can be unloaded by `endMs`
   */
  async makeRoom(endMs: number): Promise<void> {
    const failed = new Set<KeyValue<Value>>();
    while (this.isFull) {
      const leftMs = endMs - this.#clock.now();
      const [[idle] = []] = this.#idle;
      const [[evicting] = []] = this.#evicting;
      const victim = idle ?? evicting;
      if (victim === undefined || failed.has(victim) || failed.size >= MOST_FAILED_EVICTIONS || leftMs <= 0) {
        const message = `${this.#maxKeys} keys are loaded (maxKeys), and they are in use or fail to unload`;
        throw new EvenkeelError('overloaded', message, { reason: 'too_many_keys' });
      }
      this.#evict(victim, true);
      if (victim.done.isAborted) continue;
      const hasEnded = await victim.untilChanged(Math.min(EVICTION_MS, leftMs));
      if (hasEnded && !victim.done.isAborted) failed.add(victim);
    }
  }

  #evictDue(): void {
    const nowMs = this.#clock.now();
    for (const [value, { dueAtMs }] of this.#idle) {
      if (dueAtMs > nowMs) return this.#timer.set(() => this.#evictDue(), dueAtMs - nowMs);
      this.#evict(value, false);
    }
  }

  #evict(value: KeyValue<Value>, isUrgent: boolean): void {
    const evict = this.#idle.get(value)?.evict ?? this.#evicting.get(value);
    if (evict === undefined) return;
    this.#idle.delete(value);
    this.#evicting.set(value, evict);
    evict(isUrgent);
  }
}
