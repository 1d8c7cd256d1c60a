import { EvenkeelError } from '../../../errors.ts';
import type { Clock } from '../../../platform/clock.ts';
import { ResettableTimer } from '../../../platform/resettable-timer.ts';
import { within } from '../../../platform/waits.ts';

/** How long a request waits for one value to be unloaded before it unloads another as well, ms. It doubles. */
const EVICTION_MS = 1_000;
/** A request that needs room gives up once this many values have failed to unload. */
const MOST_FAILED_EVICTIONS = 3;

/** A key, as the room sees it. */
interface Tenant {
  readonly failure: object | null;
  evict(when: 'queued' | 'now'): void;
  changed(): Promise<void>;
}

/** Counts the keys of all open shards of a worker against `maxKeys`, and evicts the idle ones. */
export class Room {
  readonly #clock: Clock;
  readonly #maxKeys: number;
  readonly #idleMs: number;
  readonly #timer: ResettableTimer;
  readonly #all = new Set<Tenant>();
  /** When each idle key is due, ms; the earliest first. */
  readonly #idle = new Map<Tenant, number>();
  /** The keys that have no value, and stay only until their room is needed. */
  readonly #empty = new Set<Tenant>();
  /** The keys whose unloading has begun. */
  readonly #leaving = new Set<Tenant>();

  constructor(clock: Clock, { maxKeys, idleMs }: { readonly maxKeys: number; readonly idleMs: number }) {
    this.#clock = clock;
    this.#maxKeys = maxKeys;
    this.#idleMs = idleMs;
    this.#timer = new ResettableTimer(clock);
  }

  get isFull(): boolean {
    return this.#all.size >= this.#maxKeys;
  }

  add(key: Tenant): void {
    this.#all.add(key);
  }

  delete(key: Tenant): void {
    this.#all.delete(key);
    this.markBusy(key);
    // The timer would keep the process alive.
    if (this.#idle.size === 0) this.#timer.clear();
  }

  markBusy(key: Tenant): void {
    this.#idle.delete(key);
    this.#empty.delete(key);
    this.#leaving.delete(key);
  }

  markEmpty(key: Tenant): void {
    this.#empty.add(key);
  }

  markIdle(key: Tenant): void {
    this.markBusy(key);
    this.#idle.set(key, this.#clock.now() + this.#idleMs);
    if (!this.#timer.isSet) this.#timer.set(() => this.#evictDue(), this.#idleMs);
  }

  markLeaving(key: Tenant): void {
    this.markBusy(key);
    if (this.#all.has(key)) this.#leaving.add(key);
  }

  /**
   * Unloads idle values until there is room for another.
   *
   * @throws {EvenkeelError} `overloaded` if no value can be unloaded within `limitMs`
   */
  async makeRoom(limitMs: number): Promise<void> {
    const endMs = this.#clock.now() + limitMs;
    /** Each key that this call has evicted, with the failure that it had before. */
    const victims = new Map<Tenant, object | null>();
    while (this.isFull) {
      const leftMs = endMs - this.#clock.now();
      for (const key of victims.keys()) if (!this.#leaving.has(key)) victims.delete(key);
      const waitedFor = [...victims.keys()].filter((key) => key.failure === victims.get(key));
      const mayGoOn = leftMs > 0 && victims.size - waitedFor.length < MOST_FAILED_EVICTIONS;
      const next = this.#nextVictim(victims);
      if (!mayGoOn || (next === undefined && waitedFor.length === 0)) {
        const message = `${this.#maxKeys} keys are loaded (maxKeys), and they are in use or fail to unload`;
        throw new EvenkeelError('overloaded', message, { reason: 'too_many_keys' });
      }
      const changes = (next ? [...waitedFor, next] : waitedFor).map((key) => key.changed());
      if (next !== undefined) victims.set(next, next.failure);
      next?.evict('now');
      const waitMs = Math.min(leftMs, EVICTION_MS * 2 ** waitedFor.length);
      if (this.isFull) await within(this.#clock, waitMs, Promise.race(changes), () => {});
    }
  }

  #nextVictim(tried: ReadonlyMap<Tenant, unknown>): Tenant | undefined {
    for (const key of this.#empty) return key;
    for (const key of this.#idle.keys()) return key;
    for (const key of this.#leaving) if (!tried.has(key)) return key;
    return undefined;
  }

  #evictDue(): void {
    const nowMs = this.#clock.now();
    for (const [key, dueAtMs] of this.#idle) {
      if (dueAtMs > nowMs) return this.#timer.set(() => this.#evictDue(), dueAtMs - nowMs);
      key.evict('queued');
    }
  }
}
