import type { Clock } from '../../platform/clock.ts';
import { ResettableTimer } from '../../platform/resettable-timer.ts';
import type { HeldKeys } from './keys/key-scope.ts';

const REVIEW_MS = 50;
const ROUND_MS = 1_000;
/** So many keys are saved at once, so their shards wait for a single save. */
const FEW_KEYS = 32;
/** A round helps if it leaves at most this part of the unsaved keys. With less of a gain, a slow store would run out of time. */
const LEFT_PART = 0.95;

interface Options {
  readonly clock: Clock;
  readonly keys: () => readonly HeldKeys[];
  /** The longest time for which the shards stay, ms. */
  readonly limitMs: number;
  /** Called when shards that have stayed may leave. */
  readonly onReady: () => void;
}

/**
 * Keeps the shards of a stopping worker for as long as saving helps, because a shard is not served during its last saves.
 *
 * A save that fails or stalls ends the stay at once, since a change that is taken during an outage may be lost at the exit.
 * A store that is only slow looks the same. That loses nothing, but callers wait longer.
 */
export class Departure {
  readonly #options: Options;
  readonly #timer: ResettableTimer;
  readonly #endMs: number;
  #round = { endMs: -Infinity, unsaved: Infinity };

  constructor(options: Options) {
    this.#options = options;
    this.#timer = new ResettableTimer(options.clock);
    this.#endMs = options.clock.now() + options.limitMs;
    this.#goOn();
  }

  /** Whether the cluster should not move the shards yet. */
  get keepsShards(): boolean {
    return this.#timer.isSet;
  }

  stop(): void {
    this.#timer.clear();
  }

  /** Saves further if that helps, and returns whether it does. */
  #goOn(): boolean {
    const { clock, keys, onReady } = this.#options;
    const [held, nowMs] = [keys(), clock.now()];
    const unsaved = held.reduce((sum, each) => sum + each.unsaved.length, 0);
    if (unsaved <= FEW_KEYS || nowMs >= this.#endMs || held.some(({ isTroubled }) => isTroubled))
      return false;
    if (nowMs >= this.#round.endMs) {
      if (unsaved > LEFT_PART * this.#round.unsaved) return false;
      this.#round = { endMs: nowMs + ROUND_MS, unsaved };
      for (const each of held) each.saveChanges();
    }
    this.#timer.set(() => this.#goOn() || onReady(), REVIEW_MS);
    return true;
  }
}
