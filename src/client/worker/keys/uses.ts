import type { Clock } from '../../../platform/clock.ts';
import { ResettableTimer } from '../../../platform/resettable-timer.ts';
import { present, withPresent } from '../present.ts';

/** A call that has run for this long holds its value, as a socket does, and no save waits for it, ms. */
const HOLDS_MS = 3_000;
/** How long new calls wait at most if the value is held, ms. Its young calls may all be sockets too. */
const HELD_WAIT_MS = 250;
const REVIEW_MS = 50;

/** A call of `use`. It is *young* until it ends, or has run for `HOLDS_MS`. */
interface Use {
  readonly beganAtMs: number;
  /** The search during which it began. Only that search can recognise the calls that are nested in it. */
  readonly search: Search | null;
  isYoung: boolean;
}

interface Search {
  /** Since when new calls wait, or else from when they may have to. */
  waitFromMs: number;
  readonly onGap: () => void;
  /** The calls that wait, or `null` while new calls may begin. */
  waiting: (() => void)[] | null;
}

/**
 * The calls of `use` that work on one value. It finds a *gap* for a save: a moment in which no call is in the middle of a change.
 *
 * If calls overlap and leave no gap for `HOLDS_MS`, new calls wait for the young ones, which takes that long again at most.
 * A call from the work of a young one never waits, since the two would wait for each other.
 */
export class Uses {
  readonly #clock: Clock;
  readonly #timer: ResettableTimer;
  /** The young calls, the oldest first. */
  readonly #young = new Set<Use>();
  readonly #onEnd: () => void;
  #running = 0;
  #search: Search | null = null;

  /** @param onEnd Called whenever a call has ended. */
  constructor(clock: Clock, onEnd: () => void) {
    this.#onEnd = onEnd;
    this.#clock = clock;
    this.#timer = new ResettableTimer(clock);
  }

  get isInUse(): boolean {
    return this.#running > 0;
  }

  /** Whether a call that still runs began at least this long ago. */
  hasRunFor(ms: number): boolean {
    const [oldest] = this.#young;
    return (
      this.#running > this.#young.size || (oldest !== undefined && this.#clock.now() - oldest.beganAtMs >= ms)
    );
  }

  get isSearching(): boolean {
    return this.#search !== null;
  }

  get isInGap(): boolean {
    for (const use of this.#young) {
      if (this.#clock.now() - use.beganAtMs < HOLDS_MS) return false;
      this.#age(use);
    }
    return true;
  }

  /** Returns what a new call must wait for, or `null` if it may begin. */
  admit(): Promise<void> | null {
    const waiting = this.#search?.waiting;
    if (!waiting || present().use?.isYoung === true) return null;
    return new Promise((resolve) => waiting.push(resolve));
  }

  async run<T>(work: () => T | Promise<T>): Promise<T> {
    const use = { beganAtMs: this.#clock.now(), search: this.#search, isYoung: true };
    this.#young.add(use);
    this.#running++;
    try {
      return await (this.#search === null ? work() : withPresent('use', use, work));
    } finally {
      this.#running--;
      this.#age(use);
      this.#onEnd();
      this.#review();
    }
  }

  /**
   * Calls `onGap` in the next gap, which may be now. It must read the value before it returns. This replaces an earlier search.
   *
   * @param isUrgent Whether new calls wait as soon as the calls that run now have ended, or at once if the value is held.
   */
  search(onGap: () => void, { isUrgent }: { readonly isUrgent: boolean }): void {
    this.#endSearch();
    if (this.isInGap) return onGap();
    const waitFromMs = this.#clock.now() + (isUrgent ? 0 : HOLDS_MS);
    this.#search = { waitFromMs, onGap, waiting: null };
    this.#review();
  }

  #endSearch(): void {
    if (this.#search === null) return;
    for (const resume of this.#search.waiting ?? []) resume();
    this.#search = null;
    this.#timer.clear();
  }

  #review(): void {
    const search = this.#search;
    if (search === null) return;
    const nowMs = this.#clock.now();
    const isInGap = this.isInGap;
    const isHeld = this.#running > this.#young.size;
    const isOverdue =
      search.waiting !== null && nowMs - search.waitFromMs >= (isHeld ? HELD_WAIT_MS : HOLDS_MS);
    if (isInGap || isOverdue) {
      this.#endSearch();
      return search.onGap();
    }
    const [oldest] = this.#young;
    if (search.waiting === null && nowMs >= search.waitFromMs && (isHeld || oldest?.search === search)) {
      search.waiting = [];
      search.waitFromMs = nowMs;
    }
    if (!this.#timer.isSet) this.#timer.set(() => this.#review(), REVIEW_MS);
  }

  #age(use: Use): void {
    use.isYoung = false;
    this.#young.delete(use);
  }
}
