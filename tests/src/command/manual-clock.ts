import type { Clock, Timer } from '../../../raft/index.ts';

/** Time that moves only when the test says so. Pending timers run in order. */
export class ManualClock implements Clock {
  #now = 0;
  readonly #timers = new Set<{ at: number; callback: () => void }>();
  now = (): number => this.#now;
  wallNow = (): number => this.#now;
  setTimeout(callback: () => void, delayMs: number): Timer {
    const timer = { at: this.#now + delayMs, callback };
    this.#timers.add(timer);
    return timer;
  }
  clearTimeout(timer: Timer): void {
    for (const candidate of this.#timers) if (candidate === timer) this.#timers.delete(candidate);
  }
  defer(callback: () => void): void {
    queueMicrotask(callback);
  }
  get pending(): number {
    return this.#timers.size;
  }
  async advance(ms: number): Promise<void> {
    const end = this.#now + ms;
    for (;;) {
      await settle();
      const next = [...this.#timers].sort((a, b) => a.at - b.at)[0];
      if (next === undefined || next.at > end) break;
      this.#now = next.at;
      this.#timers.delete(next);
      next.callback();
    }
    this.#now = end;
    await settle();
  }
}

const settle = async (): Promise<void> => {
  for (let i = 0; i < 20; i++) await Promise.resolve();
};
