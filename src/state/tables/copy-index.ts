import { PreviousRows } from '../view/previous-rows.ts';

/** The shards that have a copy on each broker, and their number. */
export class CopyIndex {
  readonly #shards = new Map<string, ShardSet>();
  readonly #counts = new Map<string, number>();
  #frozen: PreviousRows<string, number> | null = null;
  /** For each broker, the shards that have left it since `freeze`. */
  readonly #removed = new Map<string, string[]>();

  /** The number of copies on each broker. Brokers without a copy are left out. */
  get counts(): ReadonlyMap<string, number> {
    return this.#counts;
  }

  shardsOn(broker: string): Iterable<string> {
    return this.#shards.get(broker) ?? [];
  }

  /** Returns the shards that the broker had at `freeze`, and those that it has got since. */
  shardsSinceFreeze(broker: string): Iterable<string> {
    return new Set([...this.shardsOn(broker), ...(this.#removed.get(broker) ?? [])]);
  }

  /** Returns a view of the counts that later writes do not change, until `release`. */
  freeze(): ReadonlyMap<string, number> {
    return (this.#frozen = new PreviousRows(this.#counts));
  }

  release(): void {
    this.#frozen = null;
    this.#removed.clear();
  }

  add(broker: string, shard: string): void {
    let shards = this.#shards.get(broker);
    if (shards === undefined) this.#shards.set(broker, (shards = new ShardSet()));
    shards.add(shard);
    this.#count(broker, 1);
  }

  remove(broker: string, shard: string): void {
    this.#shards.get(broker)?.delete(shard);
    this.#count(broker, -1);
    if (this.#frozen === null) return;
    const removed = this.#removed.get(broker) ?? [];
    removed.push(shard);
    this.#removed.set(broker, removed);
  }

  #count(broker: string, by: 1 | -1): void {
    const before = this.#counts.get(broker);
    this.#frozen?.keep(broker, before);
    const count = (before ?? 0) + by;
    if (count > 0) this.#counts.set(broker, count);
    else {
      this.#counts.delete(broker);
      this.#shards.delete(broker);
    }
  }
}

/** Each deletion sweeps this many places of the list, so at most one entry in this many is a deleted one. */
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
