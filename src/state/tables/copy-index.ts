import { PreviousRows } from './previous-rows.ts';
import { ShardSet } from './shard-set.ts';

/** The shards that have a copy on each broker, and their number. */
export class CopyIndex {
  readonly #shards = new Map<string, ShardSet>();
  readonly #counts = new Map<string, number>();
  #frozen: PreviousRows<string, number> | null = null;

  /** By broker. Brokers without a copy are missing. */
  get counts(): ReadonlyMap<string, number> {
    return this.#counts;
  }

  shardsOn(broker: string): Iterable<string> {
    return this.#shards.get(broker) ?? [];
  }

  /** Returns a view of the counts that later writes do not change, until `release`. */
  freeze(): ReadonlyMap<string, number> {
    return (this.#frozen = new PreviousRows(this.#counts));
  }

  release(): void {
    this.#frozen = null;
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
