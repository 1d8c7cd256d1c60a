/** Each deletion sweeps this many places of the list, so at most one place in this many waits to be swept. */
export const SWEEP = 16;

/**
 * An unordered set of up to a million shards. It is a list, because a native set of that size is slow to fill and blocks
 * the thread whenever it grows. A deleted shard is marked, and stays in the list until the sweep reaches it.
 */
export class ShardSet implements Iterable<string> {
  readonly #list: string[] = [];
  readonly #deleted = new Set<string>();
  #sweptTo = 0;

  /** Adds a shard that is not in the set. */
  add(shard: string): void {
    if (this.#deleted.size === 0 || !this.#deleted.delete(shard)) this.#list.push(shard);
  }

  /** Deletes a shard that is in the set. */
  delete(shard: string): void {
    const list = this.#list;
    this.#deleted.add(shard);
    for (let step = 0; step < SWEEP && this.#deleted.size > 0; step++) {
      this.#sweptTo = (this.#sweptTo === 0 ? list.length : this.#sweptTo) - 1;
      if (!this.#deleted.delete(list[this.#sweptTo] as string)) continue;
      list[this.#sweptTo] = list.at(-1) as string;
      list.pop();
    }
  }

  *[Symbol.iterator](): Iterator<string> {
    for (const shard of this.#list) if (!this.#deleted.has(shard)) yield shard;
  }
}
