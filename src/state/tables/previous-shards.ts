import { ShardMap, type ShardRows } from './shard-map.ts';

/** A view of rows by shard as they were before a half-applied entry. `PreviousRows` is the same for a map. */
export class PreviousShards<Row> implements ShardRows<Row> {
  readonly size: number;
  readonly #now: ShardMap<Row>;
  /** The old row of every shard written since; `null` if it had none. */
  readonly #before = new ShardMap<Row | null>();

  constructor(now: ShardMap<Row>) {
    this.#now = now;
    this.size = now.size;
  }

  /** Call this before a row is written or removed. Only the first call for a shard counts. */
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
}
