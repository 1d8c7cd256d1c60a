import { ShardMap, type ShardRows } from '../tables/shard-map.ts';

/**
 * A table as it was before a half-applied entry. It stores only the rows that the entry has replaced or
 * removed, and reads the others from the live table. When the view is released, readers see the whole entry
 * at once.
 */
export interface FrozenRows<Key, Row> {
  /** Call this before a row is written or removed. Only the first call for a key counts. */
  keep(key: Key, row: Row | undefined): void;
}

/** The frozen rows of a `Map`. */
export class PreviousRows<Key, Row> implements FrozenRows<Key, Row>, ReadonlyMap<Key, Row> {
  readonly size: number;
  readonly #now: ReadonlyMap<Key, Row>;
  /** The old row of every key written since; `undefined` if there was none. */
  readonly #before = new Map<Key, Row | undefined>();

  constructor(now: ReadonlyMap<Key, Row>) {
    this.#now = now;
    this.size = now.size;
  }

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

/** The frozen rows of a `ShardMap`. */
export class PreviousShards<Row> implements FrozenRows<string, Row>, ShardRows<Row> {
  readonly size: number;
  readonly #now: ShardMap<Row>;
  /** The old row of every shard written since; `null` if it had none. */
  readonly #before = new ShardMap<Row | null>();

  constructor(now: ShardMap<Row>) {
    this.#now = now;
    this.size = now.size;
  }

  keep(shard: string, row: Row | undefined): void {
    if (!this.#before.has(shard)) this.#before.set(shard, row ?? null);
  }

  get(shard: string): Row | undefined {
    const before = this.#before.get(shard);
    return before === undefined ? this.#now.get(shard) : (before ?? undefined);
  }

  has(shard: string): boolean {
    return this.get(shard) !== undefined;
  }

  list(): Row[] {
    return this.#now.listBefore(this.#before, this.size);
  }

  listOf(resource: string): Row[] {
    return this.#now.listOf(resource, this.#before);
  }
}
