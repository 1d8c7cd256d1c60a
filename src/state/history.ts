import { inOrder } from '../../placement/index.ts';
import { hashRow, type RowHash, type StateHash } from './hash.ts';
import { HISTORY_TOPICS, historyFields, type HistoryRow } from './history-row.ts';

export const MAX_HISTORY_ROWS = 10_000;
/** The most bytes that the history takes in a snapshot. */
export const MAX_HISTORY_BYTES = 4 * 1024 * 1024;

export const canonicalHistory = inOrder(historyFields);

/** The history as readers see it. */
export type HistoryView = Pick<History, 'list' | 'lastId' | 'size' | 'bytes'>;

interface Topic {
  readonly events: readonly string[];
  /** The oldest first. */
  readonly kept: { readonly row: HistoryRow; readonly hash: RowHash }[];
  bytes: number;
}

/**
 * The latest events. Once it is full, the largest topic gives up its oldest event: a hundred thousand moves do not
 * push out the drain that caused them.
 */
export class History {
  readonly #hash: StateHash;
  readonly #topics = Object.values(HISTORY_TOPICS).map((events): Topic => ({ events, kept: [], bytes: 0 }));
  #lastId = 0;
  #size = 0;
  #bytes = 0;

  constructor(hash: StateHash) {
    this.#hash = hash;
  }

  /** The id of the newest event, which is always kept; 0 if there is none. */
  get lastId(): number {
    return this.#lastId;
  }

  get size(): number {
    return this.#size;
  }

  /** The size of the events in a snapshot, at most. */
  get bytes(): number {
    return this.#bytes;
  }

  /** Returns the events, the oldest first. */
  list(): HistoryRow[] {
    const rows: HistoryRow[] = [];
    for (const { kept } of this.#topics) for (const { row } of kept) rows.push(row);
    return rows.sort((x, y) => x.id - y.id);
  }

  /** @throws Error unless the event is newer than all others */
  add(row: HistoryRow): void {
    const topic = this.#topics.find(({ events }) => events.includes(row.event));
    if (topic === undefined || row.id <= this.#lastId)
      throw new Error(`event ${row.id} (${row.event}) cannot follow event ${this.#lastId} of the history`);
    const hash = hashRow('history', canonicalHistory(row));
    topic.kept.push({ row, hash });
    this.#lastId = row.id;
    this.#hash.add(hash);
    this.#count(topic, hash, 1);
    while (this.#size > MAX_HISTORY_ROWS || this.#bytes > MAX_HISTORY_BYTES) this.#dropOne();
  }

  #dropOne(): void {
    const largest = this.#topics.reduce((most, topic) => (topic.bytes > most.bytes ? topic : most));
    const oldest = largest.kept.shift();
    if (oldest === undefined) throw new Error('the history is full without any event');
    this.#hash.remove(oldest.hash);
    this.#count(largest, oldest.hash, -1);
  }

  #count(topic: Topic, { bytes }: RowHash, by: 1 | -1): void {
    topic.bytes += by * bytes;
    this.#bytes += by * bytes;
    this.#size += by;
  }
}
