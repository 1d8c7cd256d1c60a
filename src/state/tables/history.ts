import { inOrder } from '../../../placement/model/index.ts';
import { Queue } from '../../platform/queue.ts';
import { createRowHasher, type RowHash, type StateHash } from '../hash/hash.ts';
import { historyFields, MAJOR_EVENTS, type HistoryRow } from './history-row.ts';

const MIB = 1024 * 1024;
/**
 * The limits on the latest events of any kind. The byte limit binds only if events are four times as long as
 * that of a move.
 */
export const LATEST = { rows: 10_000, bytes: 16 * MIB };
/**
 * The limits on major events that are older than the latest ones. They ensure that a hundred thousand moves
 * do not push out the drain that caused them.
 */
export const EARLIER = { rows: 2_000, bytes: MIB };

const MAJOR: ReadonlySet<string> = new Set(MAJOR_EVENTS);

export const canonicalHistory = inOrder(historyFields);
const hashEvent = createRowHasher('history', historyFields);

/** The history as readers see it. */
export type HistoryView = Pick<History, 'list' | 'lastId' | 'size' | 'bytes' | 'lastUpTo'>;

interface Kept {
  readonly row: HistoryRow;
  readonly hash: RowHash;
}

class BoundedQueue {
  readonly items = new Queue<Kept>();
  bytes = 0;
  readonly #most: typeof LATEST;
  readonly #onOverflow: (oldest: Kept) => void;

  constructor(most: typeof LATEST, onOverflow: (oldest: Kept) => void) {
    this.#most = most;
    this.#onOverflow = onOverflow;
  }

  push(item: Kept): void {
    this.items.push(item);
    this.bytes += item.hash.bytes;
    while (this.items.size > this.#most.rows || this.bytes > this.#most.bytes) {
      const oldest = this.items.shift() as Kept;
      this.bytes -= oldest.hash.bytes;
      this.#onOverflow(oldest);
    }
  }
}

/** The history of events: the `LATEST` ones without a gap, and before those the `EARLIER` major ones. */
export class History {
  readonly #hash: StateHash;
  /** The major events of both queues, the oldest first. */
  readonly #major = new Queue<Kept>();
  readonly #earlier = new BoundedQueue(EARLIER, ({ hash }) => {
    this.#hash.remove(hash);
    this.#major.shift();
  });
  readonly #latest = new BoundedQueue(LATEST, (oldest) => {
    if (MAJOR.has(oldest.row.event)) this.#earlier.push(oldest);
    else this.#hash.remove(oldest.hash);
  });

  constructor(hash: StateHash) {
    this.#hash = hash;
  }

  /** The id of the newest event, which is always kept; 0 if there is none. */
  get lastId(): number {
    const { items } = this.#latest;
    return items.at(items.size - 1)?.row.id ?? 0;
  }

  get size(): number {
    return this.#earlier.items.size + this.#latest.items.size;
  }

  /** An upper bound on the size of the events in a snapshot. */
  get bytes(): number {
    return this.#earlier.bytes + this.#latest.bytes;
  }

  /** Returns the events, the oldest first. */
  list(): HistoryRow[] {
    return this.#earlier.items
      .list()
      .concat(this.#latest.items.list())
      .map(({ row }) => row);
  }

  /** Returns the last event up to a revision, and the last major one, if they are still kept. */
  lastUpTo(revision: number): {
    readonly any: HistoryRow | undefined;
    readonly major: HistoryRow | undefined;
  } {
    return { any: searchLast(this.#latest.items, revision), major: searchLast(this.#major, revision) };
  }

  /**
   * Adds an event.
   * @throws Error unless the event is newer than all others
   */
  add(row: HistoryRow): void {
    if (row.id <= this.lastId)
      throw new Error(`event ${row.id} (${row.event}) cannot follow event ${this.lastId} of the history`);
    const hash = hashEvent(row);
    this.#hash.add(hash);
    const kept = { row, hash };
    if (MAJOR.has(row.event)) this.#major.push(kept);
    this.#latest.push(kept);
  }
}

function searchLast(items: Queue<Kept>, revision: number): HistoryRow | undefined {
  let low = 0;
  let high = items.size;
  while (low < high) {
    const middle = (low + high) >> 1;
    if ((items.at(middle) as Kept).row.revision <= revision) low = middle + 1;
    else high = middle;
  }
  return items.at(low - 1)?.row;
}
