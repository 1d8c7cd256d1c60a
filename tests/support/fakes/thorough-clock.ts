import { setImmediate } from 'node:timers/promises';
import type { Timer } from '../../../raft/index.ts';
import { VirtualClock } from '../../raft/support/virtual-clock.ts';

/** A virtual clock under which no time passes before every chain of promises, however long, has come to rest. */
export class ThoroughClock extends VirtualClock {
  readonly #deferred: (() => void)[] = [];
  readonly #timers = new Set<Timer>();
  /** How many deferred callbacks have run. */
  turns = 0;

  /** How many timers have neither fired nor been cleared. */
  get timers(): number {
    return this.#timers.size;
  }

  override setTimeout(callback: () => void, delayMs: number): Timer {
    const timer = super.setTimeout(() => {
      this.#timers.delete(timer);
      callback();
    }, delayMs);
    this.#timers.add(timer);
    return timer;
  }

  override clearTimeout(timer: Timer): void {
    this.#timers.delete(timer);
    super.clearTimeout(timer);
  }

  override defer(callback: () => void): void {
    this.#deferred.push(callback);
  }

  override async settle(): Promise<void> {
    for (;;) {
      await setImmediate();
      const callback = this.#deferred.shift();
      if (callback === undefined) return;
      this.turns++;
      callback();
    }
  }
}

/** Shows how a promise has ended so far. An empty result: it is pending. */
export function outcomeOf<T>(promise: Promise<T>): { value?: T; error?: unknown } {
  const outcome: { value?: T; error?: unknown } = {};
  promise.then(
    (value) => (outcome.value = value),
    (error: unknown) => (outcome.error = error),
  );
  return outcome;
}
