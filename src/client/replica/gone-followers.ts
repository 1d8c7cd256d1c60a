import type { Clock } from '../../platform/clock.ts';
import { ResettableTimer } from '../../platform/resettable-timer.ts';

const TICK_MS = 50;
/** How long appends wait for a follower whose connection has closed, ms. A running follower redials after 200 ms. */
const CLOSED_MS = 300;
/** How long appends wait for a follower that says nothing at all, ms. A running follower speaks twice in that time. */
const SILENT_MS = 1_000;

/** A leadership whose appends may wait for followers. */
export interface Waiter {
  readonly isIdle: boolean;
  /** Returns the copies that lack records of the appends that wait, and that the shard could do without. */
  awaitedCopies(): readonly string[];
  /** Takes such a copy out of the in-sync set. */
  goOnWithout(copy: string): void;
}

/**
 * Finds the followers that are gone while appends wait for them, so that they need not use up their whole lag. A follower
 * with a slow disk or link keeps speaking, and so is not gone. A wrong guess costs a copy its place in the in-sync set
 * until it has caught up.
 *
 * The time is counted in ticks, and messages are read between any two. So a stall of this process counts as one tick.
 */
export class GoneFollowers {
  readonly #timer: ResettableTimer;
  readonly #waiters = new Set<Waiter>();
  /** For each broker, how long appends have waited for it since it was last heard, ms. */
  readonly #silentMs = new Map<string, number>();
  readonly #closed = new Set<string>();

  constructor(clock: Clock) {
    this.#timer = new ResettableTimer(clock);
  }

  /** Watches a leadership until it is idle again. */
  watch(waiter: Waiter): void {
    this.#waiters.add(waiter);
    if (!this.#timer.isSet) this.#timer.set(this.#tick, TICK_MS);
  }

  heard(broker: string): void {
    this.#silentMs.delete(broker);
    this.#closed.delete(broker);
  }

  /** Called when a connection has broken over which the broker followed shards. */
  lost(broker: string): void {
    this.#closed.add(broker);
  }

  close(): void {
    this.#timer.clear();
    this.#waiters.clear();
  }

  readonly #tick = (): void => {
    const counted = new Set<string>();
    for (const waiter of this.#waiters) {
      if (waiter.isIdle) this.#waiters.delete(waiter);
      else
        for (const copy of waiter.awaitedCopies()) {
          const silentMs = (this.#silentMs.get(copy) ?? 0) + (counted.has(copy) ? 0 : TICK_MS);
          this.#silentMs.set(copy, silentMs);
          counted.add(copy);
          if (silentMs >= (this.#closed.has(copy) ? CLOSED_MS : SILENT_MS)) waiter.goOnWithout(copy);
        }
    }
    if (this.#waiters.size > 0) this.#timer.set(this.#tick, TICK_MS);
    else this.#timer.clear();
  };
}
