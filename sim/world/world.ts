import type { Clock, Timer } from '../../src/platform/clock.ts';
import { hashString, SimRandom } from './random.ts';
import { TraceHash } from './trace.ts';

/** The kind of an event. After a stall, timers and inputs may run in either order. */
export type EventKind = 'timer' | 'input';

/** A future step of the world. `cancelled` events are skipped. */
export interface ScheduledEvent {
  readonly timeMs: number;
  readonly sequence: number;
  readonly label: number;
  readonly kind: EventKind;
  readonly process: SimProcess | null;
  readonly run: () => void;
  cancelled: boolean;
}

/**
 * The number of immediates queued at once. Node runs all promise reactions between two of them, which is all
 * a step needs.
 */
const STEPS_PER_BATCH = 256;

/**
 * Virtual time and everything that happens in it: a queue of events ordered by time and sequence number. Each
 * event is one step, and all its promise reactions run before the next. Nothing here reads a real clock, so
 * one seed gives one history, with one `traceHash`.
 */
export class SimWorld {
  readonly seed: number;
  readonly trace = new TraceHash();
  /** Called after each step and its promise reactions, to check invariants. */
  afterStep: () => void = () => {};
  #nowMs = 0;
  #sequence = 0;
  #steps = 0;
  #failure: Error | null = null;
  readonly #queue: ScheduledEvent[] = [];
  readonly #labels = new Map<string, number>();

  constructor(seed: number) {
    this.seed = seed;
  }

  /** Virtual milliseconds since the start, without any drift. */
  get nowMs(): number {
    return this.#nowMs;
  }

  get steps(): number {
    return this.#steps;
  }

  get failure(): Error | null {
    return this.#failure;
  }

  random(stream: string): SimRandom {
    return new SimRandom(this.seed, stream);
  }

  /** Stops the run after this step. Only the first failure is reported. */
  fail(error: Error): void {
    this.#failure ??= error;
  }

  /** Ends the run if the promise rejects. */
  guard(promise: Promise<void>): void {
    promise.catch((error: unknown) => this.fail(error instanceof Error ? error : new Error(String(error))));
  }

  pause(ms: number): Promise<void> {
    return new Promise((resolve) => this.schedule(ms, 'pause', resolve));
  }

  schedule(
    delayMs: number,
    label: string,
    run: () => void,
    process: SimProcess | null = null,
    kind: EventKind = 'input',
  ): ScheduledEvent {
    const event: ScheduledEvent = {
      timeMs: this.#nowMs + Math.max(0, delayMs),
      sequence: this.#sequence++,
      label: this.#label(label),
      kind,
      process,
      run,
      cancelled: false,
    };
    this.#push(event);
    return event;
  }

  /**
   * Runs steps until the time is over, `until` returns true after a step, or no event is left. Rejects if a
   * check failed.
   */
  run(options: { untilMs: number; until?: () => boolean }): Promise<void> {
    return new Promise((resolve, reject) => {
      let ended = false;
      const turn = (): void => {
        if (ended) return;
        try {
          this.afterStep();
          if (this.#failure === null && options.until?.() !== true && this.#step(options.untilMs)) return;
        } catch (error) {
          this.fail(error instanceof Error ? error : new Error(String(error)));
          if (this.#failure === null) return;
        }
        ended = true;
        if (this.#failure === null) resolve();
        else reject(this.#failure);
      };
      const batch = (): void => {
        for (let i = 0; i < STEPS_PER_BATCH; i++) setImmediate(turn);
        setImmediate(() => {
          if (!ended) batch();
        });
      };
      batch();
    });
  }

  /** Runs one event. Returns false if none is due before `untilMs`, and advances the time to it. */
  #step(untilMs: number): boolean {
    for (;;) {
      const event = this.#queue[0];
      if (event === undefined || event.timeMs > untilMs) {
        this.#nowMs = Math.max(this.#nowMs, untilMs);
        return false;
      }
      this.#pop();
      if (event.cancelled) continue;
      this.#nowMs = event.timeMs;
      if (event.process !== null) {
        if (!event.process.alive) continue;
        if (event.process.stalled) {
          event.process.hold(event);
          continue;
        }
      }
      this.#steps++;
      this.trace.number(event.timeMs);
      this.trace.integer(event.label);
      event.run();
      return true;
    }
  }

  #label(label: string): number {
    let hash = this.#labels.get(label);
    if (hash === undefined) {
      hash = hashString(label, 0);
      this.#labels.set(label, hash);
    }
    return hash;
  }

  #push(event: ScheduledEvent): void {
    const queue = this.#queue;
    let at = queue.length;
    queue.push(event);
    while (at > 0) {
      const parent = (at - 1) >> 1;
      const above = queue[parent] as ScheduledEvent;
      if (!isBefore(event, above)) break;
      queue[at] = above;
      at = parent;
    }
    queue[at] = event;
  }

  #pop(): void {
    const queue = this.#queue;
    const last = queue.pop() as ScheduledEvent;
    if (queue.length === 0) return;
    let at = 0;
    for (;;) {
      let child = 2 * at + 1;
      if (child >= queue.length) break;
      const right = queue[child + 1];
      if (right !== undefined && isBefore(right, queue[child] as ScheduledEvent)) child++;
      const below = queue[child] as ScheduledEvent;
      if (!isBefore(below, last)) break;
      queue[at] = below;
      at = child;
    }
    queue[at] = last;
  }
}

function isBefore(a: ScheduledEvent, b: ScheduledEvent): boolean {
  return a.timeMs < b.timeMs || (a.timeMs === b.timeMs && a.sequence < b.sequence);
}

/**
 * One life of a process on a host. After a kill none of its code runs again. While it is stalled (SIGSTOP)
 * its timers and inputs wait, but its clock continues. A restart is a new `SimProcess`.
 */
export class SimProcess {
  readonly world: SimWorld;
  readonly host: string;
  readonly clock: SimClock;
  readonly random: SimRandom;
  /** How long a deferred callback waits. Above 0 the machine is busy. */
  turnMs = 0;
  /** How long it works on a message that it sends or receives. `null`: work takes no time. */
  workMs: ((bytes: number) => number) | null = null;
  /** The time for work that was done and has not passed yet; `null` while the process is idle. */
  #owedMs: number | null = null;
  #alive = true;
  #stalled = false;
  #held: Pick<ScheduledEvent, 'kind' | 'run' | 'cancelled'>[] = [];
  readonly #endings: (() => void)[] = [];
  readonly exitHandlers = new Set<(cause: string) => void>();

  constructor(
    world: SimWorld,
    host: string,
    options: { life: number; driftPart: number; wallOffsetMs: number },
  ) {
    this.world = world;
    this.host = host;
    this.random = world.random(`process ${host} ${options.life}`);
    this.clock = new SimClock(this, options);
  }

  get alive(): boolean {
    return this.#alive;
  }

  get stalled(): boolean {
    return this.#stalled || this.#owedMs !== null;
  }

  /** Called when the process dies, for what the operating system then does with its sockets and locks. */
  onEnd(callback: () => void): void {
    this.#endings.push(callback);
  }

  /** Runs the exit handlers, as an uncaught error does. The process lives until `kill`. */
  beginExit(cause: string): void {
    if (this.#alive && !this.#stalled) for (const handler of [...this.exitHandlers]) handler(cause);
  }

  kill(): void {
    if (!this.#alive) return;
    this.#alive = false;
    this.#held = [];
    for (const callback of this.#endings) callback();
  }

  /** Stops the process (SIGSTOP). */
  stall(): void {
    this.#stalled = true;
  }

  /**
   * Continues the process (SIGCONT). Waiting timers and inputs run at once, in order. `timersFirst` says
   * which kind comes first.
   */
  resume(timersFirst: boolean): void {
    if (!this.#stalled) return;
    this.#stalled = false;
    const held = this.#held;
    this.#held = [];
    const first: EventKind = timersFirst ? 'timer' : 'input';
    for (const pass of [true, false]) {
      for (const event of held) {
        if (event.cancelled || (event.kind === first) !== pass) continue;
        const again = (): void => {
          if (!event.cancelled) event.run();
        };
        this.world.schedule(0, 'resumed', again, this, event.kind);
      }
    }
  }

  /** Keeps an event that became due while the process was stalled. Only the world calls this. */
  hold(event: Pick<ScheduledEvent, 'kind' | 'run' | 'cancelled'>): void {
    this.#held.push(event);
  }

  /** Delivers input from the kernel, now or once the process continues. */
  deliver(run: () => void): void {
    if (!this.#alive) return;
    if (this.stalled) this.hold({ kind: 'input', run, cancelled: false });
    else run();
  }

  /** Works on a message. Meanwhile timers and inputs wait, and then they run in the order in which they were due. */
  work(bytes: number): void {
    if (this.workMs === null) return;
    if (this.#owedMs === null) this.#continueAfterWork();
    this.#owedMs = (this.#owedMs ?? 0) + this.workMs(bytes);
  }

  #continueAfterWork(delayMs = 0): void {
    this.world.schedule(delayMs, 'work', () => {
      const owedMs = this.#owedMs ?? 0;
      const next = owedMs > 0 || this.#stalled ? undefined : this.#held.shift();
      this.#owedMs = owedMs > 0 || next !== undefined ? 0 : null;
      if (this.#owedMs !== null) this.#continueAfterWork(owedMs);
      if (next?.cancelled === false) next.run();
    });
  }
}

/** Runs a check whose failure ends the run, even if the code under test catches the error. */
export function guarded(world: SimWorld, check: () => void): void {
  try {
    check();
  } catch (error) {
    world.fail(error instanceof Error ? error : new Error(String(error)));
  }
}

/** The start of virtual wall time: 2030-01-01. */
const WALL_EPOCH_MS = 1_893_456_000_000;

interface SimClockOptions {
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
  /** The label of this clock's timers. It is built once, because each scheduled timer needs it. */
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
    (timer as ScheduledEvent).cancelled = true;
  }

  /** Runs after input that has already arrived. */
  defer(callback: () => void): void {
    const { world, turnMs } = this.#process;
    this.#nextTurnMs = Math.max(this.#nextTurnMs, world.nowMs + turnMs);
    this.#schedule(callback, this.#nextTurnMs - world.nowMs, this.#deferLabel);
  }

  #schedule(callback: () => void, delayMs: number, label: string): ScheduledEvent {
    return this.#process.world.schedule(delayMs, label, callback, this.#process, 'timer');
  }
}
