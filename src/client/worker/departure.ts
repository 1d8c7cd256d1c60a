import type { Clock } from '../../platform/clock.ts';
import { ResettableTimer } from '../../platform/resettable-timer.ts';
import type { HeldKeys } from './keys/key-scope.ts';

const REVIEW_MS = 50;
/** The shards take further changes while they stay, so each second adds to the stop, which a supervisor may allow only ten, ms. */
const LONGEST_MS = 1_000;
/** So many keys are saved at once, so their shards wait for a single save. */
const FEW_KEYS = 32;

interface Options {
  readonly clock: Clock;
  readonly keys: () => readonly HeldKeys[];
  /** How much of the stop's time the hand-overs leave for the stay, ms. */
  readonly limitMs: number;
  /** Called when shards that have stayed may leave. */
  readonly onReady: () => void;
}

/**
 * Keeps the shards of a stopping worker for up to a second while it saves, because a shard is not served during its last saves.
 *
 * A save that fails or stalls ends the stay at once, since a change that is taken during an outage may be lost at the exit.
 * A store that is only slow looks the same. That loses nothing, but callers wait longer.
 */
export class Departure {
  readonly #options: Options;
  readonly #timer: ResettableTimer;
  readonly #endMs: number;

  constructor(options: Options) {
    this.#options = options;
    this.#timer = new ResettableTimer(options.clock);
    this.#endMs = options.clock.now() + Math.min(options.limitMs, LONGEST_MS);
    if (this.#goOn()) for (const keys of options.keys()) keys.saveChanges();
  }

  /** Whether the cluster should not move the shards yet. */
  get keepsShards(): boolean {
    return this.#timer.isSet;
  }

  stop(): void {
    this.#timer.clear();
  }

  /** Stays until the next review if that helps, and returns whether it does. */
  #goOn(): boolean {
    const { clock, keys, onReady } = this.#options;
    const [held, nowMs] = [keys(), clock.now()];
    const unsaved = held.reduce((sum, each) => sum + each.unsaved.length, 0);
    if (unsaved <= FEW_KEYS || nowMs >= this.#endMs || held.some(({ isTroubled }) => isTroubled))
      return false;
    this.#timer.set(() => this.#goOn() || onReady(), REVIEW_MS);
    return true;
  }
}
