import { resourceFields } from '../../../placement/model/index.ts';

/** A read-only view of values by shard. */
export interface ShardRows<Row> {
  readonly size: number;
  get(shard: string): Row | undefined;
  has(shard: string): boolean;
  /** Returns a new list of the current values, grouped by resource and sorted by shard number. */
  list(): Row[];
}

/** Shard numbers are below this. */
const SHARD_NUMBERS = resourceFields.shards.max;

/**
 * A map from shards to values. It keeps one array for each resource, indexed by shard number. A `Map` of a million
 * keys would block the thread for tens of milliseconds whenever it grows. `undefined` cannot be stored.
 */
export class ShardMap<Value> implements ShardRows<Value> {
  /** By resource. No array is empty or ends with `undefined`. */
  readonly #lists = new Map<string, (Value | undefined)[]>();
  #size = 0;
  #lastResource = '';

  get size(): number {
    return this.#size;
  }

  get(shard: string): Value | undefined {
    const slash = slashOf(shard);
    return this.#lists.get(this.#resourceOf(shard, slash))?.[numberAfter(shard, slash)];
  }

  has(shard: string): boolean {
    return this.get(shard) !== undefined;
  }

  set(shard: string, value: Value): void {
    const slash = slashOf(shard);
    const number = numberAfter(shard, slash);
    if (number < 0) throw new Error(`"${shard}" does not name a shard`);
    const resource = this.#resourceOf(shard, slash);
    let values = this.#lists.get(resource);
    if (values === undefined) this.#lists.set(resource, (values = []));
    if (values[number] === undefined) this.#size += 1;
    // Fill the gap one by one: V8 turns an array with a large hole into a slow dictionary.
    while (values.length <= number) values.push(undefined);
    values[number] = value;
  }

  delete(shard: string): void {
    const slash = slashOf(shard);
    const number = numberAfter(shard, slash);
    const resource = this.#resourceOf(shard, slash);
    const values = this.#lists.get(resource);
    if (values?.[number] === undefined) return;
    this.#size -= 1;
    values[number] = undefined;
    while (values.length > 0 && values.at(-1) === undefined) values.pop();
    if (values.length === 0) this.#lists.delete(resource);
  }

  list(): Value[] {
    const all = new Array<Value>(this.#size);
    let at = 0;
    for (const values of this.#lists.values()) at = fill(all, at, values);
    return all;
  }

  /**
   * Returns the values as they were before some writes.
   *
   * @param before the earlier value of each shard written since; `null` if it had none
   * @param size how many values there were
   */
  listBefore(before: ShardMap<Value | null>, size: number): Value[] {
    const all = new Array<Value>(size);
    let at = 0;
    for (const [resource, values] of this.#lists) {
      const written = before.#lists.get(resource);
      at = fill(all, at, written === undefined ? values : overwritten(values, written));
    }
    for (const [resource, written] of before.#lists) {
      if (!this.#lists.has(resource)) at = fill(all, at, overwritten([], written));
    }
    return all;
  }

  /** Shards mostly come in order. The same string again need not be cut out and hashed. */
  #resourceOf(shard: string, slash: number): string {
    const isSame = slash === this.#lastResource.length && shard.startsWith(this.#lastResource);
    return isSame ? this.#lastResource : (this.#lastResource = shard.slice(0, slash));
  }
}

/** Like `lastIndexOf('/')`, which V8 does not inline. */
function slashOf(shard: string): number {
  let at = shard.length - 1;
  while (at >= 0 && shard[at] !== '/') at--;
  return at;
}

/** Copies the values into `all` from index `from` on. Returns the index after the last. */
function fill<Value>(all: Value[], from: number, values: readonly (Value | undefined)[]): number {
  let at = from;
  for (const value of values) if (value !== undefined) all[at++] = value;
  return at;
}

function overwritten<Value>(
  values: readonly (Value | undefined)[],
  written: readonly (Value | null | undefined)[],
): (Value | undefined)[] {
  const length = Math.max(values.length, written.length);
  return Array.from({ length }, (_, number) => {
    const value = written[number];
    return value === undefined ? values[number] : (value ?? undefined);
  });
}

/** Returns the shard number after the slash, or -1 if the text there is not a valid one. */
function numberAfter(shard: string, slash: number): number {
  const first = slash + 1;
  if (slash < 0 || first === shard.length) return -1;
  let number = 0;
  for (let at = first; at < shard.length; at++) {
    const digit = shard.charCodeAt(at) - ZERO;
    if (!(digit >= 0 && digit <= 9)) return -1;
    number = number * 10 + digit;
    if (number >= SHARD_NUMBERS) return -1;
  }
  return shard.charCodeAt(first) === ZERO && first + 1 < shard.length ? -1 : number;
}

const ZERO = '0'.charCodeAt(0);
