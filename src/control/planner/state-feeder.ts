import { type AssignmentRow, type Change, type StateView, ShardMap } from '../../state/index.ts';
import type { ChangeFeed } from '../../watch/index.ts';
import { affectsPlan } from './affects-plan.ts';
import { ROWS_PER_MESSAGE, type StatePart } from './messages.ts';

/**
 * Produces the state, and then its changes, in parts of at most 1,000 rows. The feeder remembers only the ids
 * of the rows to send, and reads each row when it makes the part. So a reader that has taken every part has
 * the state of that moment.
 */
export class StateFeeder {
  readonly #state: StateView;
  readonly #feed: ChangeFeed;
  readonly #onChange: () => void;
  readonly #brokers = new Set<string>();
  readonly #resources = new Set<string>();
  readonly #assignments = new ShardQueue();
  /**
   * The rows of the initial state that are not sent yet. This iterates over a copied list, because a live
   * iterator would skip the rows that a half-applied entry has already removed.
   */
  #rest: Iterator<AssignmentRow> | null = null;
  #unsubscribe: () => void = () => {};

  /** @param onChange called when there are rows to send */
  constructor(state: StateView, feed: ChangeFeed, onChange: () => void) {
    this.#state = state;
    this.#feed = feed;
    this.#onChange = onChange;
  }

  /**
   * Starts by sending the whole state. If the feed later loses changes that the feeder has missed, it calls
   * `onReset` and starts again.
   */
  start(onReset: () => void): void {
    this.#unsubscribe();
    this.#assignments.clear();
    for (const id of this.#state.brokers.keys()) this.#brokers.add(id);
    for (const key of this.#state.resources.keys()) this.#resources.add(key);
    this.#rest = this.#state.assignments.list().values();
    onReset();
    this.#unsubscribe = this.#feed.subscribe(
      this.#state.revision,
      (set) => {
        for (const change of set.changes) this.#note(change);
        // Changes that do not affect the plan are not sent at once, but go with the next part.
        if (affectsPlan(set)) this.#onChange();
      },
      () => this.start(onReset),
    );
    this.#onChange();
  }

  stop(): void {
    this.#unsubscribe();
    this.#rest = null;
    this.#brokers.clear();
    this.#resources.clear();
    this.#assignments.clear();
  }

  /** Returns the next part, or `null` if everything has been sent. */
  next(): StatePart | null {
    const { state, rows } = { state: this.#state, rows: new Part() };
    take(this.#brokers, rows.freeRows(), (id) => {
      const row = state.brokers.get(id);
      if (row === undefined) rows.goneBrokers.push(id);
      else rows.brokers.push(row);
    });
    take(this.#resources, rows.freeRows(), (key) => {
      const row = state.resources.get(key);
      if (row === undefined) rows.goneResources.push(key);
      else rows.resources.push(row);
    });
    const send = (shard: string): void => {
      const row = state.assignments.get(shard);
      if (row === undefined) rows.goneAssignments.push(shard);
      else rows.assignments.push(row);
    };
    this.#assignments.take(rows.freeRows()).forEach(send);
    while (this.#rest !== null && rows.freeRows() > 0) {
      const { done, value } = this.#rest.next();
      if (done === true) this.#rest = null;
      else send(value.shard);
    }
    return rows.part();
  }

  #note(change: Change): void {
    switch (change.kind) {
      case 'broker':
        this.#brokers.add(change.broker.id);
        return;
      case 'brokerRemoved':
        this.#brokers.add(change.id);
        return;
      case 'resource':
        this.#resources.add(`${change.resource.kind}:${change.resource.name}`);
        return;
      case 'resourceRemoved':
        this.#resources.add(change.resource);
        return;
      case 'assignment':
        this.#assignments.add(change.assignment.shard);
        return;
      case 'removed':
        this.#assignments.add(change.shard);
        return;
      case 'layout':
      case 'stops':
      case 'policy':
    }
  }
}

/** A part that is being filled. */
class Part {
  readonly brokers: StatePart['brokers'][number][] = [];
  readonly resources: StatePart['resources'][number][] = [];
  readonly assignments: StatePart['assignments'][number][] = [];
  readonly goneBrokers: string[] = [];
  readonly goneResources: string[] = [];
  readonly goneAssignments: string[] = [];

  freeRows(): number {
    return ROWS_PER_MESSAGE - this.#size();
  }

  part(): StatePart | null {
    if (this.#size() === 0) return null;
    const { brokers, resources, assignments, goneBrokers, goneResources, goneAssignments } = this;
    const gone = { brokers: goneBrokers, resources: goneResources, assignments: goneAssignments };
    return { brokers, resources, assignments, gone };
  }

  #size(): number {
    return (
      this.brokers.length +
      this.resources.length +
      this.assignments.length +
      this.goneBrokers.length +
      this.goneResources.length +
      this.goneAssignments.length
    );
  }
}

function take(from: Set<string>, atMost: number, each: (key: string) => void): void {
  let left = atMost;
  for (const key of from) {
    if (left-- <= 0) return;
    from.delete(key);
    each(key);
  }
}

/** A queue of up to a million shard keys, in which each shard occurs at most once. */
export class ShardQueue {
  readonly #waiting = new ShardMap<true>();
  #shards: string[] = [];
  #next = 0;

  add(shard: string): void {
    if (this.#waiting.has(shard)) return;
    this.#waiting.set(shard, true);
    this.#shards.push(shard);
  }

  /** Removes and returns the first shards of the queue. */
  take(atMost: number): readonly string[] {
    const taken = this.#shards.slice(this.#next, this.#next + atMost);
    for (const shard of taken) this.#waiting.delete(shard);
    this.#next += taken.length;
    // Once half of the array has been taken, cut that half off, so that a queue that never empties does not
    // grow. The cost is amortized O(1).
    if (this.#next * 2 >= this.#shards.length) {
      this.#shards = this.#shards.slice(this.#next);
      this.#next = 0;
    }
    return taken;
  }

  clear(): void {
    this.take(this.#shards.length);
  }
}
