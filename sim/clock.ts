import type { Clock, Timer } from '../src/platform/clock.ts';
import type { SimEvent, SimProcess } from './world.ts';

/** The start of virtual wall time: 2030-01-01. */
const WALL_EPOCH_MS = 1_893_456_000_000;

export interface SimClockOptions {
  /** The monotonic clock runs at a rate of 1 + `driftPart`. */
  readonly driftPart: number;
  /** The offset of the host's wall clock, ms. */
  readonly wallOffsetMs: number;
}

/** A process's view of virtual time. Like CLOCK_MONOTONIC, it continues while the process is stopped. */
export class SimClock implements Clock {
  readonly #process: SimProcess;
  readonly #rate: number;
  readonly #bornMs: number;
  readonly #originMs: number;
  #wallOffsetMs: number;
  /** When the last deferred callback runs. The next one runs after it. */
  #nextTurnMs = 0;
  /** Built once, because each scheduled timer needs it. */
  readonly #timerLabel: string;
  readonly #deferLabel: string;

  constructor(process: SimProcess, options: SimClockOptions) {
    this.#process = process;
    this.#rate = 1 + options.driftPart;
    this.#timerLabel = `${process.host} timer`;
    this.#deferLabel = `${process.host} defer`;
    this.#wallOffsetMs = options.wallOffsetMs;
    this.#bornMs = process.world.nowMs;
    this.#originMs = process.random.between(0, 1e6);
  }

  now(): number {
    return this.#originMs + (this.#process.world.nowMs - this.#bornMs) * this.#rate;
  }

  wallNow(): number {
    return Math.floor(WALL_EPOCH_MS + this.#wallOffsetMs + this.#process.world.nowMs);
  }

  /** An operator or NTP changes the wall clock. */
  jumpWall(byMs: number): void {
    this.#wallOffsetMs += byMs;
  }

  setTimeout(callback: () => void, delayMs: number): Timer {
    // Like Node, a timer never fires early and never in less than one millisecond.
    return this.#schedule(callback, Math.max(1, delayMs) / this.#rate, this.#timerLabel);
  }

  clearTimeout(timer: Timer): void {
    (timer as SimEvent).cancelled = true;
  }

  /** Runs after input that has already arrived. */
  defer(callback: () => void): void {
    const { world, turnMs } = this.#process;
    this.#nextTurnMs = Math.max(this.#nextTurnMs, world.nowMs + turnMs);
    this.#schedule(callback, this.#nextTurnMs - world.nowMs, this.#deferLabel);
  }

  #schedule(callback: () => void, delayMs: number, label: string): SimEvent {
    return this.#process.world.schedule(delayMs, label, callback, this.#process, 'timer');
  }
}
