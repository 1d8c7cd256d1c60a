import type { Change, ChangeSet } from '../state/index.ts';
import { FilterIndex } from './filter-index.ts';
import { filterKey, wantsChange, type WatchedRowChange, type WatchFilter } from './filter.ts';
import type { ChangeFeed } from './ring.ts';

/** The most changes that are matched against the watchers' filters in one turn of the event loop. */
export const CHANGES_PER_TURN = 1_000;

/** The changes of one revision that a filter wants. Watchers that want the same changes get the same object. */
export interface Selection {
  readonly revision: number;
  readonly changes: readonly WatchedRowChange[];
}

/** Runs work in a later turn of the event loop. */
interface Deferring {
  defer(work: () => void): void;
}

interface Watcher {
  readonly filter: WatchFilter;
  /** The revision up to which the watcher already has every change. It is not below the feed's revision. */
  readonly afterRevision: number;
  readonly onChanges: (selection: Selection) => void;
  /** Called if the feed has lost changes. That ends the subscription. */
  readonly onLost: () => void;
}

/** The watchers with one filter, such as all routers of a resource. */
interface Group {
  readonly filter: WatchFilter;
  readonly watchers: Set<Watcher>;
}

/**
 * Passes new revisions to the watchers that have caught up with the feed. It reads each change once, and calls only the
 * watchers that want it, so the work for a change does not grow with the number of watchers.
 */
export class FanOut {
  readonly #feed: ChangeFeed;
  readonly #clock: Deferring;
  readonly #groups = new Map<string, Group>();
  readonly #index = new FilterIndex<Group>();
  /**
   * The revisions that are not delivered yet. Of the first one, `#sorted` changes have already been matched
   * into `#selected`.
   */
  #waiting: ChangeSet[] = [];
  #sorted = 0;
  #selected = new Map<Group, WatchedRowChange[]>();
  #isScheduled = false;
  #revision = 0;
  #unsubscribe: (() => void) | null = null;

  constructor(feed: ChangeFeed, clock: Deferring) {
    this.#feed = feed;
    this.#clock = clock;
  }

  /** The revision up to which every watcher has been given the changes that it wants. */
  get revision(): number {
    return this.#revision;
  }

  /** @returns a function that unsubscribes */
  subscribe(watcher: Watcher): () => void {
    this.#follow();
    const { filter } = watcher;
    const key = filterKey(filter);
    const group = this.#groups.getOrInsert(key, { filter, watchers: new Set() });
    if (group.watchers.size === 0) this.#index.add(group);
    group.watchers.add(watcher);
    return () => {
      if (!group.watchers.delete(watcher) || group.watchers.size > 0) return;
      this.#index.delete(group);
      this.#groups.delete(key);
      if (this.#groups.size === 0) this.#stop();
    };
  }

  #follow(): void {
    if (this.#unsubscribe !== null) return;
    this.#revision = this.#feed.revision;
    this.#unsubscribe = this.#feed.subscribe(
      this.#revision,
      (set) => {
        this.#waiting.push(set);
        if (!this.#isScheduled) this.#work();
      },
      () => this.#lost(),
    );
  }

  #stop(): void {
    this.#unsubscribe?.();
    this.#unsubscribe = null;
    this.#waiting = [];
    this.#sorted = 0;
    this.#selected = new Map();
  }

  #lost(): void {
    const groups = [...this.#groups.values()];
    const watchers = groups.flatMap((group) => [...group.watchers]);
    for (const group of groups) {
      this.#index.delete(group);
      group.watchers.clear();
    }
    this.#groups.clear();
    this.#stop();
    for (const watcher of watchers) watcher.onLost();
  }

  #work(): void {
    let left = CHANGES_PER_TURN;
    for (let set = this.#waiting[0]; set !== undefined; set = this.#waiting[0]) {
      const part = set.changes.slice(this.#sorted, this.#sorted + left);
      for (const change of part) this.#sort(change);
      this.#sorted += part.length;
      left -= part.length;
      if (this.#sorted < set.changes.length) return this.#workLater();
      this.#waiting.shift();
      this.#sorted = 0;
      this.#deliver(set.revision);
    }
  }

  #workLater(): void {
    this.#isScheduled = true;
    this.#clock.defer(() => {
      this.#isScheduled = false;
      this.#work();
    });
  }

  #sort(change: Change): void {
    this.#index.visit(change, (group) => {
      const changes = this.#selected.get(group);
      if (changes?.at(-1) === change || !wantsChange(change, group.filter)) return;
      if (changes === undefined) this.#selected.set(group, [change]);
      else changes.push(change);
    });
  }

  #deliver(revision: number): void {
    const selected = this.#selected;
    this.#selected = new Map();
    this.#revision = revision;
    let last: Selection = { revision, changes: [] };
    for (const [{ watchers }, changes] of selected) {
      // The last selection is reused if the changes are the same. Different filters often want the same ones,
      // such as a new broker's row.
      const isSame =
        changes.length === last.changes.length && last.changes.every((each, i) => each === changes[i]);
      if (!isSame) last = { revision, changes };
      for (const watcher of watchers) if (revision > watcher.afterRevision) watcher.onChanges(last);
    }
  }
}
