import type { Clock } from '../../../platform/clock.ts';
import { ResettableTimer } from '../../../platform/resettable-timer.ts';
import { saveAfterMs, type Changes } from './changes.ts';

/** How long a value that is due waits for a moment without work, ms. */
const GAP_MS = 3_000;
/** How long new calls of `use` are then held back: for the key's other requests, and further for running calls, ms. */
const HOLD_BACK_MS = { requests: 1_000, uses: 2_000 };

interface Subject {
  readonly name: string;
  readonly users: number;
  readonly demand: number;
  advance(): void;
}

interface Options {
  readonly clock: Clock;
  /** Returns how many requests for the key are under way. */
  readonly requests: () => number;
  /** Called whenever one call of `use` has kept the value from being unloaded for `GAP_MS`. */
  readonly onHeld: () => void;
}

/**
 * Saves the changes of a program that has only `unload`. That handler may free the value, so the value is unloaded in a
 * moment without work, and its next use loads it again.
 *
 * If calls of `use` overlap and leave no such moment, new ones wait for those that run. Nobody waits for a call that lasts,
 * such as that of a socket.
 */
export class EarlyUnload implements Changes {
  readonly isUnsaved = true;
  readonly #key: Subject;
  readonly #options: Options;
  readonly #timer: ResettableTimer;
  #phase: 'fresh' | 'seeksGap' | 'awaitsRequests' | 'awaitsUses' = 'fresh';
  /** A key that is in demand would lose its place in the queue of saves with each use. */
  #isInDemand = false;
  /** The calls of `use` that began since the search for a gap did, and those before it that still run. */
  #newer = { users: 0 };
  #older = { users: 0 };

  constructor(key: Subject, options: Options) {
    this.#key = key;
    this.#options = options;
    this.#timer = new ResettableTimer(options.clock);
  }

  get holdsBack(): boolean {
    return this.#phase === 'awaitsRequests' || this.#phase === 'awaitsUses';
  }

  get due(): 'queued' | 'now' | null {
    if (this.#phase === 'fresh') return null;
    // A request may still change a value that its middleware has taken out of `use`.
    if (this.#phase !== 'awaitsUses' && this.#options.requests() > this.#key.demand) return null;
    return this.#isInDemand ? 'now' : 'queued';
  }

  noteUse(): () => void {
    const calls = this.#newer;
    calls.users++;
    if (this.#phase !== 'fresh') this.#isInDemand = true;
    else if (!this.#timer.isSet) this.#timer.set(() => this.saveSoon(), saveAfterMs(this.#key.name));
    return () => calls.users--;
  }

  saveSoon(): void {
    if (this.#phase === 'fresh') this.#seekGap();
  }

  stopHoldingBack(): void {
    this.stop();
  }

  abort(): void {}

  stop(): void {
    this.#timer.clear();
    this.#phase = 'fresh';
  }

  /** Whether the value only waits for its turn in the queue of saves. */
  get #isUnhindered(): boolean {
    return !this.#isInDemand && this.#options.requests() === 0;
  }

  #seekGap(): void {
    if (this.#older.users === 0) [this.#older, this.#newer] = [this.#newer, { users: 0 }];
    this.#enter('seeksGap', GAP_MS, () => {
      if (this.#older.users > 0) this.#options.onHeld();
      if (this.#older.users > 0 || this.#isUnhindered) return this.#seekGap();
      this.#enter('awaitsRequests', HOLD_BACK_MS.requests, () =>
        this.#enter('awaitsUses', HOLD_BACK_MS.uses, () => this.#seekGap()),
      );
    });
  }

  #enter(phase: 'seeksGap' | 'awaitsRequests' | 'awaitsUses', forMs: number, next: () => void): void {
    this.#phase = phase;
    this.#timer.set(next, forMs);
    this.#key.advance();
  }
}
