import { setImmediate } from 'node:timers/promises';
import type { Clock, Timer } from '../../../raft/index.ts';

interface Due {
  readonly atMs: number;
  readonly order: number;
  readonly callback: () => void;
  cancelled: boolean;
}

/**
 * Time that only the test moves. Deferred callbacks run before the next timer; promises resolve in between.
 */
export class VirtualClock implements Clock {
  #nowMs: number;
  #order = 0;
  #timers: Due[] = [];
  #deferred: (() => void)[] = [];
  readonly #isThorough: boolean;
  /** How many deferred callbacks `settle` has run. */
  turns = 0;

  /** @param options.thorough as in a real event loop, promise chains of any length end before each callback. Slower. */
  constructor(options: { startMs?: number; thorough?: boolean } = {}) {
    this.#nowMs = options.startMs ?? 1_000;
    this.#isThorough = options.thorough ?? false;
  }

  /** How many timers have neither fired nor been cleared. */
  get timers(): number {
    return this.#timers.length;
  }

  now(): number {
    return this.#nowMs;
  }

  wallNow(): number {
    return this.#nowMs;
  }

  setTimeout(callback: () => void, delayMs: number): Timer {
    const due: Due = { atMs: this.#nowMs + delayMs, order: this.#order++, callback, cancelled: false };
    this.#timers.push(due);
    return due;
  }

  clearTimeout(timer: Timer): void {
    const due = this.#timers.find((each) => each === timer);
    if (due !== undefined) due.cancelled = true;
    this.#timers = this.#timers.filter((each) => each !== timer);
  }

  defer(callback: () => void): void {
    this.#deferred.push(callback);
  }

  /** Runs everything that is due now, without letting time pass. */
  async settle(): Promise<void> {
    let quiet = 0;
    while (quiet < (this.#isThorough ? 1 : 10)) {
      await (this.#isThorough ? setImmediate() : Promise.resolve());
      const callback = this.#deferred.shift();
      quiet = callback === undefined ? quiet + 1 : 0;
      if (callback !== undefined) this.turns++;
      callback?.();
    }
  }

  get isIdle(): boolean {
    return this.#deferred.length === 0;
  }

  /** Runs the callbacks deferred so far and their promise reactions, but not what they defer in turn. */
  async turn(): Promise<void> {
    const callbacks = this.#deferred;
    this.#deferred = [];
    for (const callback of callbacks) callback();
    for (let i = 0; i < 20; i++) await Promise.resolve();
  }

  /**
   * Runs turns until nothing is deferred.
   * @returns the number of turns
   */
  async run(): Promise<number> {
    let turns = 0;
    for (let i = 0; i < 20; i++) await Promise.resolve();
    for (; !this.isIdle; turns++) await this.turn();
    return turns;
  }

  /** Lets time pass, timer by timer. */
  async advance(ms: number): Promise<void> {
    const untilMs = this.#nowMs + ms;
    await this.settle();
    for (;;) {
      this.#timers.sort((a, b) => a.atMs - b.atMs || a.order - b.order);
      const next = this.#timers[0];
      if (next === undefined || next.atMs > untilMs) break;
      this.#timers.shift();
      this.#nowMs = Math.max(this.#nowMs, next.atMs);
      if (!next.cancelled) next.callback();
      await this.settle();
    }
    this.#nowMs = untilMs;
    await this.settle();
  }

  /** Moves time forward while nothing runs, like a stopped process or a blocked event loop. */
  jump(ms: number): void {
    this.#nowMs += ms;
  }
}
