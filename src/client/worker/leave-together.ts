import type { Clock } from '../../platform/clock.ts';
import { ResettableTimer } from '../../platform/resettable-timer.ts';

/** The longest wait of a shard that can be saved only afterwards, ms. A supervisor may allow a stop only ten seconds. */
const UNSAVED_MS = 1_000;
const REVIEW_MS = 10;

interface Leaving {
  /** Whether the program's own `onDeactivate` saves it, so that nothing is saved during the wait. */
  readonly savesOnlyAtEnd: boolean;
  /** Delays the shard's end until the returned function is called. */
  awaitOthers(): () => void;
}

interface Options {
  readonly clock: Clock;
  readonly handOverMs: number;
  /** Whether the saves need what is left of the lease. */
  readonly isUrgent: boolean;
  /** The shards that are loaded and served, by id. */
  readonly active: () => Iterable<readonly [id: string, shard: Leaving]>;
  /** Whether any work that may still make a call runs, here or on another stopping worker. */
  readonly mayCall: () => boolean;
  /** Called when `awaits` has become `false` for these shards. */
  readonly onLeaving: (ids: readonly string[] | 'all') => void;
}

/**
 * Keeps shards that have no next owner open for the calls of running work, until that has ended on all stopping workers, or for
 * `handOverMs`. An idle shard would otherwise leave at once, and a call to it would wait for a worker that starts only after the
 * caller has stopped. A shard that was on its way here when its last successor stopped is loaded if such a call comes.
 */
export class LeaveTogether {
  readonly #options: Options;
  readonly #timer: ResettableTimer;
  readonly #limit: ResettableTimer;
  readonly #unsavedUntilMs: number;
  /** The shards that take only such calls, and those that have been let go. */
  readonly #leaving = new Set<string>();
  readonly #releases = new Map<Leaving, () => void>();

  constructor(options: Options) {
    const { clock, handOverMs, isUrgent } = options;
    this.#options = options;
    this.#timer = new ResettableTimer(clock);
    this.#limit = new ResettableTimer(clock);
    this.#unsavedUntilMs = clock.now() + (isUrgent ? 0 : Math.min(UNSAVED_MS, handOverMs / 2));
    // This timer is set before those of the shards, so an idle one is not reported as cut off.
    this.#limit.set(() => this.#end(), handOverMs);
  }

  get isOver(): boolean {
    return !this.#limit.isSet;
  }

  /** Whether a shard is to be loaded, if the worker leads it. */
  awaits(id: string): boolean {
    return !this.isOver && !this.#leaving.has(id);
  }

  review(): void {
    const { clock, active, mayCall, onLeaving } = this.#options;
    if (!mayCall()) return this.#end();
    const arrived = [...active()].filter(([id]) => !this.#leaving.has(id));
    for (const [id, shard] of arrived) {
      this.#leaving.add(id);
      this.#releases.set(shard, shard.awaitOthers());
    }
    this.#timer.set(() => this.review(), REVIEW_MS);
    onLeaving(arrived.map(([id]) => id));
    if (clock.now() >= this.#unsavedUntilMs) this.#release(({ savesOnlyAtEnd }) => savesOnlyAtEnd);
  }

  stop(): void {
    this.#timer.clear();
    this.#limit.clear();
    this.#release(() => true);
  }

  #end(): void {
    this.stop();
    this.#options.onLeaving('all');
  }

  #release(isDue: (shard: Leaving) => boolean): void {
    for (const [shard, release] of this.#releases)
      if (isDue(shard) && this.#releases.delete(shard)) release();
  }
}
