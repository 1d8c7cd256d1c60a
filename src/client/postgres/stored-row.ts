import type { RowCache } from './row-cache.ts';
import type { Row } from './rows.ts';

/** What a worker knows of one key's row. It never has anything that the database has not confirmed. */
export class StoredRow {
  readonly #cache: RowCache;
  readonly #select: () => Promise<Row | null>;
  /** The select that is in flight. The end of a write clears it, because that select may have missed the write. */
  #selecting: Promise<Row | null> | null = null;
  /** Whether `forReader` has tried to confirm the present row. It tries only once, to spare a database that is down. */
  #hasTriedAhead = false;

  constructor(cache: RowCache, select: () => Promise<Row | null>) {
    this.#cache = cache;
    this.#select = select;
  }

  /** Returns the row from memory, or else from the database. It is `null` if the key has none. */
  current(): Row | null | Promise<Row | null> {
    const known = this.#cache.get(this);
    return known === undefined ? (this.#selecting ?? this.reread()) : known;
  }

  /** Like `current`, but it confirms an ageing row in the background, so that the reads of a key in use outlast a short outage. */
  forReader(): Row | null | Promise<Row | null> {
    const row = this.current();
    if (this.#selecting === null && !this.#hasTriedAhead && this.#cache.isAgeing(this)) {
      this.#hasTriedAhead = true;
      this.reread().catch(() => {});
    }
    return row;
  }

  /** Reads the row with a select that begins now. */
  reread(): Promise<Row | null> {
    const selecting: Promise<Row | null> = this.#select().then(
      (row) => {
        if (this.#selecting === selecting) this.#settle(row);
        return row;
      },
      (error: unknown) => {
        if (this.#selecting === selecting) this.#selecting = null;
        throw error;
      },
    );
    return (this.#selecting = selecting);
  }

  /**
   * Sends a write, which returns the new row, or `undefined` if it has changed nothing. Unless it succeeds, the row has to be
   * read again.
   */
  async write<Written extends Row | null>(
    statement: () => Promise<Written | undefined>,
  ): Promise<Written | undefined> {
    let row: Written | undefined;
    try {
      return (row = await statement());
    } finally {
      this.#settle(row);
    }
  }

  #settle(row: Row | null | undefined): void {
    this.#selecting = null;
    this.#hasTriedAhead = false;
    if (row === undefined) this.#cache.forget(this);
    else this.#cache.set(this, row);
  }
}
