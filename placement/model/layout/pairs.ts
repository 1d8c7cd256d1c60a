/** The two brokers that have the most shards in common. If both fail, these shards lose two copies at once. */
export interface WorstPair<Id = string> {
  readonly brokers: readonly [Id, Id];
  /** The shards of which both have a copy. */
  readonly shared: number;
  /** The copies of the one that has fewer. */
  readonly of: number;
}

/** Counts the shards that each two brokers have in common. */
export class SharedShards<Id> {
  readonly #ids: readonly Id[];
  readonly #copies: Int32Array;
  /** By broker, and then by each broker before it. */
  readonly #shared: (Int32Array | undefined)[];

  constructor(ids: readonly Id[]) {
    this.#ids = ids;
    this.#copies = new Int32Array(ids.length);
    this.#shared = ids.map(() => undefined);
  }

  /** @param brokers Those with a copy of one shard, as indices of `ids`. */
  add(brokers: readonly number[]): void {
    for (const a of brokers) {
      this.#copies[a]!++;
      for (const b of brokers) if (b < a) (this.#shared[a] ??= new Int32Array(a))[b]!++;
    }
  }

  /** The first among equals. `null` if no shard has two copies. */
  worst(): WorstPair<Id> | null {
    let [first, second, most] = [0, 0, 0];
    this.#shared.forEach((row, a) =>
      row?.forEach((shared, b) => shared > most && ([first, second, most] = [b, a, shared])),
    );
    if (most === 0) return null;
    const of = Math.min(this.#copies[first]!, this.#copies[second]!);
    return { brokers: [this.#ids[first]!, this.#ids[second]!], shared: most, of };
  }
}
