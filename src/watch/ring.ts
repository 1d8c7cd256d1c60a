import type { ChangeSet, ChangeSink } from '../state/index.ts';

/** How many recent changes the ring keeps for watchers that reconnect, in change sets and in rows. */
export interface RingLimits {
  readonly maxSets: number;
  readonly maxRows: number;
}

export const DEFAULT_RING: RingLimits = { maxSets: 16_384, maxRows: 100_000 };

interface Subscriber {
  readonly onChanges: (set: ChangeSet) => void;
  readonly onLost: () => void;
}

/** Keeps the recent changes. Apply adds them, and every watch on this node reads them. */
export class ChangeRing implements ChangeFeed, ChangeSink {
  readonly #limits: RingLimits;
  /** The change sets, the oldest first. They begin at `#start`, so that dropping one takes constant time. */
  #sets: (ChangeSet | undefined)[] = [];
  #start = 0;
  #rows = 0;
  #floor = 0;
  #revision = 0;
  readonly #subscribers = new Set<Subscriber>();

  constructor(limits: RingLimits = DEFAULT_RING) {
    this.#limits = limits;
  }

  get floor(): number {
    return this.#floor;
  }

  get revision(): number {
    return this.#revision;
  }

  push(set: ChangeSet): void {
    if (set.revision <= this.#revision) {
      throw new Error(`the changes of revision ${set.revision} came after those of ${this.#revision}`);
    }
    this.#revision = set.revision;
    this.#sets.push(set);
    this.#rows += set.changes.length;
    this.#trim();
    for (const subscriber of [...this.#subscribers]) {
      // An earlier subscriber may have unsubscribed this one.
      if (this.#subscribers.has(subscriber)) subscriber.onChanges(set);
    }
  }

  reset(revision: number): void {
    this.#sets = [];
    this.#start = 0;
    this.#rows = 0;
    this.#floor = revision;
    this.#revision = revision;
    const lost = [...this.#subscribers];
    this.#subscribers.clear();
    for (const subscriber of lost) subscriber.onLost();
  }

  subscribe(afterRevision: number, onChanges: (set: ChangeSet) => void, onLost: () => void): () => void {
    if (afterRevision < this.#floor) {
      onLost();
      return () => undefined;
    }
    const subscriber: Subscriber = {
      // Revisions that the watcher has already seen on another node are skipped.
      onChanges: (set) => {
        if (set.revision > afterRevision) onChanges(set);
      },
      onLost,
    };
    const backlog = this.#sets.slice(this.#firstAfter(afterRevision)) as ChangeSet[];
    this.#subscribers.add(subscriber);
    for (const set of backlog) {
      if (!this.#subscribers.has(subscriber)) break;
      onChanges(set);
    }
    return () => {
      this.#subscribers.delete(subscriber);
    };
  }

  #trim(): void {
    const { maxSets, maxRows } = this.#limits;
    while (this.#sets.length - this.#start > maxSets || this.#rows > maxRows) {
      const oldest = this.#sets[this.#start];
      if (oldest === undefined) break;
      this.#rows -= oldest.changes.length;
      this.#floor = oldest.revision;
      this.#sets[this.#start++] = undefined;
    }
    // Cutting off the dropped half costs amortized O(1) per push.
    if (this.#start * 2 > this.#sets.length) {
      this.#sets = this.#sets.slice(this.#start);
      this.#start = 0;
    }
  }

  /** Returns the index of the first set after a revision. The sets are in revision order. */
  #firstAfter(revision: number): number {
    let low = this.#start;
    let high = this.#sets.length;
    while (low < high) {
      const middle = (low + high) >> 1;
      const set = this.#sets[middle];
      if (set !== undefined && set.revision <= revision) low = middle + 1;
      else high = middle;
    }
    return low;
  }
}

/** A feed of recent and new changes. Change sets arrive in revision order, each once. */
export interface ChangeFeed {
  /** The oldest revision after which a subscriber can continue without a gap. */
  readonly floor: number;
  readonly revision: number;
  /**
   * Calls `onChanges` with every change set after `afterRevision`, then with each new one while it is
   * applied, synchronously and in order. Calls `onLost` once instead if the next changes are no longer
   * available or a snapshot was installed.
   * @returns a function that unsubscribes
   */
  subscribe(afterRevision: number, onChanges: (set: ChangeSet) => void, onLost: () => void): () => void;
}
