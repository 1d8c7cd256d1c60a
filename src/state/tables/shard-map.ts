import { resourceFields } from '../../../placement/model/index.ts';
import { lastSlash } from '../../../placement/model/fields/names.ts';

/** A read-only view of values by shard. */
export interface ShardRows<Row> {
  readonly size: number;
  get(shard: string): Row | undefined;
  has(shard: string): boolean;
  /** Returns a new list of the current values, grouped by resource and sorted by shard number. */
  list(): Row[];
  /** Returns a new list of the values of one resource, sorted by shard number. */
  listOf(resource: string): Row[];
}

/** The upper limit of shard numbers, exclusive. */
const SHARD_NUMBERS = resourceFields.shards.max;

/** A page holds the values of 2 to the power of this many shards. */
const PAGE_BITS = 6;
const IN_PAGE = (1 << PAGE_BITS) - 1;

/** Values by position, with `undefined` for those that are missing. No list is empty or ends with `undefined`. */
type Sparse<Value> = (Value | undefined)[];

/**
 * A map from shards to values. It keeps each resource's values in pages, indexed by shard number. A `Map` of a million
 * keys would block the thread for tens of milliseconds whenever it grows, and with one array for a resource, a single
 * high number would cost as much as all those below it. `undefined` cannot be stored.
 */
export class ShardMap<Value> implements ShardRows<Value> {
  /** The pages of each resource. */
  readonly #pages = new Map<string, Sparse<Sparse<Value>>>();
  #size = 0;
  #lastResource = '';

  get size(): number {
    return this.#size;
  }

  get(shard: string): Value | undefined {
    const slash = lastSlash(shard);
    const number = numberAfter(shard, slash);
    return this.#pages.get(this.#resourceOf(shard, slash))?.[number >> PAGE_BITS]?.[number & IN_PAGE];
  }

  has(shard: string): boolean {
    return this.get(shard) !== undefined;
  }

  set(shard: string, value: Value): void {
    const slash = lastSlash(shard);
    const number = numberAfter(shard, slash);
    if (number < 0) throw new Error(`"${shard}" does not name a shard`);
    const resource = this.#resourceOf(shard, slash);
    let pages = this.#pages.get(resource);
    if (pages === undefined) this.#pages.set(resource, (pages = []));
    const page = pages[number >> PAGE_BITS] ?? put(pages, number >> PAGE_BITS, []);
    if (page[number & IN_PAGE] === undefined) this.#size += 1;
    put(page, number & IN_PAGE, value);
  }

  delete(shard: string): void {
    const slash = lastSlash(shard);
    const number = numberAfter(shard, slash);
    const resource = this.#resourceOf(shard, slash);
    const pages = this.#pages.get(resource);
    const page = pages?.[number >> PAGE_BITS];
    if (pages === undefined || page?.[number & IN_PAGE] === undefined) return;
    this.#size -= 1;
    remove(page, number & IN_PAGE);
    if (page.length === 0) remove(pages, number >> PAGE_BITS);
    if (pages.length === 0) this.#pages.delete(resource);
  }

  list(): Value[] {
    const all = new Array<Value>(this.#size);
    let at = 0;
    for (const pages of this.#pages.values()) for (const page of pages) at = fill(all, at, page);
    return all;
  }

  /** @param before The earlier values of some shards, as for `listBefore`. */
  listOf(resource: string, before?: ShardMap<Value | null>): Value[] {
    const values: Value[] = [];
    this.#fillWith(resource, values, 0, before);
    return values;
  }

  /**
   * Returns the values as they were before some writes.
   *
   * @param before The earlier value of each shard that was written since, or `null` if it had none.
   * @param size How many values there were.
   */
  listBefore(before: ShardMap<Value | null>, size: number): Value[] {
    const all = new Array<Value>(size);
    let at = 0;
    for (const resource of new Set([...this.#pages.keys(), ...before.#pages.keys()]))
      at = this.#fillWith(resource, all, at, before);
    return all;
  }

  /** Copies the values of a resource into `all` from index `from` on. Returns the index after the last. */
  #fillWith(resource: string, all: Value[], from: number, before?: ShardMap<Value | null>): number {
    const pages = this.#pages.get(resource) ?? [];
    const written = (before && before.#pages.get(resource)) ?? [];
    let at = from;
    for (let page = 0; page < Math.max(pages.length, written.length); page++)
      at = fill(all, at, valuesAfterWrite(pages[page], written[page]));
    return at;
  }

  /**
   * Returns the resource of a shard. The last result is reused, since shards mostly come in order and a new
   * string would have to be hashed again.
   */
  #resourceOf(shard: string, slash: number): string {
    const last = this.#lastResource;
    return slash === last.length && shard.startsWith(last)
      ? last
      : (this.#lastResource = shard.slice(0, slash));
  }
}

function put<Value>(values: Sparse<Value>, at: number, value: Value): Value {
  // The gap is filled one by one, since V8 turns an array with a large hole into a slow dictionary.
  while (values.length < at) values.push(undefined);
  return (values[at] = value);
}

function remove<Value>(values: Sparse<Value>, at: number): void {
  values[at] = undefined;
  while (values.length > 0 && values.at(-1) === undefined) values.pop();
}

/** Copies the values into `all` from index `from` on. Returns the index after the last. */
function fill<Value>(all: Value[], from: number, values: Sparse<Value> = []): number {
  let at = from;
  for (const value of values) if (value !== undefined) all[at++] = value;
  return at;
}

function valuesAfterWrite<Value>(values: Sparse<Value> = [], written?: Sparse<Value | null>): Sparse<Value> {
  if (written === undefined) return values;
  return Array.from({ length: Math.max(values.length, written.length) }, (_, at) => {
    const value = written[at];
    return value === undefined ? values[at] : (value ?? undefined);
  });
}

/** Returns the shard number after the slash, or -1 if the text there is not a valid one. */
function numberAfter(shard: string, slash: number): number {
  const first = slash + 1;
  const digits = shard.length - first;
  if (slash < 0 || digits === 0 || (digits > 1 && shard.charCodeAt(first) === ZERO)) return -1;
  let number = 0;
  for (let at = first; at < shard.length; at++) {
    const digit = shard.charCodeAt(at) - ZERO;
    if (!(digit >= 0 && digit <= 9)) return -1;
    number = number * 10 + digit;
    if (number >= SHARD_NUMBERS) return -1;
  }
  return number;
}

const ZERO = '0'.charCodeAt(0);
