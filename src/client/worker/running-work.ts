import type { Clock } from '../../platform/clock.ts';
import { ResettableTimer } from '../../platform/resettable-timer.ts';
import { LazySignal } from './lazy-signal.ts';

/** How long an attempt holds new work back, unless the last one has shown that all work is short, ms. */
const HOLD_MS = 1_000;
/** The time that work gets to end at its `leaving` before it counts as long, ms. */
const REACTION_MS = 50;

/** One request or call, for as long as a move waits for it. */
export class Job {
  readonly beganAtMs: number;
  isRunning = true;
  /** Aborts when an attempt to move the shard begins. */
  readonly leaving = new LazySignal();

  constructor(beganAtMs: number) {
    this.beganAtMs = beganAtMs;
  }
}

interface Options {
  readonly clock: Clock;
  readonly handOverMs: number;
  /** Called when the shard begins, or ceases, to hold new work back. */
  readonly onHold: (isHolding: boolean) => void;
}

/**
 * - `serving`: no move waits.
 * - `holding`: an attempt. New work waits, so that the running work can end.
 * - `waiting`: the last attempt has failed. New work runs, and the next attempt begins once the work of the last has ended.
 * - `idle`: the cluster is told that it may fence the shard, so no new work begins.
 */
type Phase = 'serving' | 'holding' | 'waiting' | 'idle';

/**
 * The requests and calls of one ownership. While a move waits, it looks for a moment without any.
 *
 * A slow request looks like a hung one, so this cuts nothing off. Each attempt delays new work briefly, and the move's limit ends the wait.
 */
export class RunningWork {
  /** Whether the worker stops, and the shard has no next owner. */
  isLast = false;
  readonly #options: Options;
  readonly #jobs = new Set<Job>();
  readonly #holdEnd: ResettableTimer;
  readonly #longAt: ResettableTimer;
  #phase: Phase = 'serving';
  /** The work that ran during the last attempt, and has not ended. */
  readonly #older = new Set<Job>();
  /** Whether any work of the last attempt has run for longer than `handOverMs`. */
  #wasLong = false;
  #isBusy = false;
  #onChange = (): void => {};
  /** The work that is held back, by key. */
  readonly #held = new Map<string, (() => void)[]>();
  /** For each key, how many calls that the running work awaits are queued for its turn. */
  readonly #awaitedKeys = new Map<string, number>();

  constructor(options: Options) {
    this.#options = options;
    this.#holdEnd = new ResettableTimer(options.clock);
    this.#longAt = new ResettableTimer(options.clock);
  }

  get isEmpty(): boolean {
    return this.#jobs.size === 0;
  }

  get isHolding(): boolean {
    return this.#phase === 'holding' || this.#phase === 'idle';
  }

  get isIdle(): boolean {
    return this.#phase === 'idle';
  }

  /**
   * Whether a shard without a next owner has become idle. It refuses new work from outside. Its background work goes on until the
   * stop's wait ends, so it still takes all calls, but the stop waits only for those that running work awaits.
   */
  get isClosed(): boolean {
    return this.isLast && this.isIdle;
  }

  /** What the cluster is to be told. It is `null` unless a move waits, and while short work is ending. */
  get report(): 'idle' | 'busy' | null {
    return this.isIdle && this.isEmpty ? 'idle' : this.#isBusy ? 'busy' : null;
  }

  /** @param isAwaited Whether a move is to wait for the work at all. */
  begin(isAwaited: boolean): Job {
    const job = new Job(this.#options.clock.now());
    job.isRunning = isAwaited;
    if (!isAwaited) return job;
    this.#jobs.add(job);
    if (this.isHolding) job.leaving.abort();
    if (this.#phase === 'holding') this.#older.add(job);
    return job;
  }

  /** Notes that no move needs to wait for the job any more. It may be called again. */
  end(job: Job): void {
    job.isRunning = false;
    if (!this.#jobs.delete(job) || this.#phase === 'serving') return;
    if (this.isIdle && this.isEmpty) this.#onChange();
    if (!this.#older.delete(job)) return;
    const { clock, handOverMs } = this.#options;
    this.#wasLong ||= clock.now() - job.beganAtMs > handOverMs;
    if (this.#older.size > 0) return;
    if (this.#phase === 'holding') this.#becomeIdle();
    else this.#attempt(this.#wasLong ? HOLD_MS : Math.max(HOLD_MS, handOverMs));
  }

  /** Returns what new work must wait for, or `null` if it may begin. Ask again after the wait. */
  admit(key: string): Promise<void> | null {
    if (!this.isHolding || this.isClosed || this.#awaitedKeys.has(key)) return null;
    return new Promise((resume) => this.#held.getOrInsert(key, []).push(resume));
  }

  /** Lets the work of a key pass during a call that the running work awaits, since that call is queued behind it. */
  async passing<T>(key: string, call: () => Promise<T>): Promise<T> {
    this.#awaitedKeys.set(key, (this.#awaitedKeys.get(key) ?? 0) + 1);
    this.#release(key);
    try {
      return await call();
    } finally {
      const left = this.#awaitedKeys.get(key)! - 1;
      if (left === 0) this.#awaitedKeys.delete(key);
      else this.#awaitedKeys.set(key, left);
    }
  }

  /**
   * Begins to look for a moment without work, unless it does so already.
   *
   * @param onChange Called when `report` has changed.
   */
  seekIdle(onChange: () => void): void {
    this.#onChange = onChange;
    if (this.#phase === 'serving') this.#attempt(HOLD_MS);
  }

  /** Ends the search, because the shard is fenced or its move has ended. The work that was held back goes on. */
  stopSeeking(): void {
    if (this.#phase === 'serving') return;
    this.#isBusy = false;
    this.#older.clear();
    this.#longAt.clear();
    this.#open('serving');
  }

  #attempt(holdMs: number): void {
    const { clock, onHold } = this.#options;
    const [oldest] = this.#jobs;
    this.#phase = 'holding';
    this.#wasLong = false;
    onHold(true);
    if (oldest === undefined) return this.#becomeIdle();
    for (const job of this.#jobs) this.#older.add(job);
    this.#holdEnd.set(() => this.#open('waiting'), holdMs);
    if (!this.#isBusy)
      this.#longAt.set(
        () => this.#becomeBusy(),
        Math.max(REACTION_MS, oldest.beganAtMs + HOLD_MS - clock.now()),
      );
    // A listener may end its job at once, which changes the set.
    for (const job of [...this.#older]) if (this.#older.has(job)) job.leaving.abort();
  }

  #becomeBusy(): void {
    this.#isBusy = true;
    this.#onChange();
  }

  #becomeIdle(): void {
    this.#phase = 'idle';
    this.#holdEnd.clear();
    this.#longAt.clear();
    if (this.isLast) this.#releaseAll();
    this.#onChange();
  }

  #open(phase: 'serving' | 'waiting'): void {
    this.#phase = phase;
    this.#holdEnd.clear();
    this.#options.onHold(false);
    this.#releaseAll();
  }

  #releaseAll(): void {
    for (const key of this.#held.keys()) this.#release(key);
  }

  #release(key: string): void {
    for (const resume of this.#held.get(key) ?? []) resume();
    this.#held.delete(key);
  }
}
