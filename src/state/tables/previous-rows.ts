/**
 * A view of a map as it was before a half-applied entry. It keeps only the rows that the entry has replaced or
 * removed, so reading is O(1). Once readers no longer use this view, they see the whole entry at once.
 */
export class PreviousRows<Key, Row> implements ReadonlyMap<Key, Row> {
  readonly size: number;
  readonly #now: ReadonlyMap<Key, Row>;
  /** The old row of every key written since; `undefined` if there was none. */
  readonly #before = new Map<Key, Row | undefined>();

  constructor(now: ReadonlyMap<Key, Row>) {
    this.#now = now;
    this.size = now.size;
  }

  /** Call this before a row is written or removed. Only the first call for a key counts. */
  keep(key: Key, row: Row | undefined): void {
    if (!this.#before.has(key)) this.#before.set(key, row);
  }

  get(key: Key): Row | undefined {
    return this.#before.has(key) ? this.#before.get(key) : this.#now.get(key);
  }

  has(key: Key): boolean {
    return this.#before.has(key) ? this.#before.get(key) !== undefined : this.#now.has(key);
  }

  *entries(): Generator<[Key, Row], undefined, unknown> {
    for (const [key, row] of this.#now) {
      const old = this.#before.has(key) ? this.#before.get(key) : row;
      if (old !== undefined) yield [key, old];
    }
    for (const [key, row] of this.#before) {
      if (row !== undefined && !this.#now.has(key)) yield [key, row];
    }
    return undefined;
  }

  *keys(): Generator<Key, undefined, unknown> {
    for (const [key] of this.entries()) yield key;
    return undefined;
  }

  *values(): Generator<Row, undefined, unknown> {
    for (const [, row] of this.entries()) yield row;
    return undefined;
  }

  [Symbol.iterator](): Generator<[Key, Row], undefined, unknown> {
    return this.entries();
  }

  forEach(each: (row: Row, key: Key, map: ReadonlyMap<Key, Row>) => void): void {
    for (const [key, row] of this.entries()) each(row, key, this);
  }
}
