/** The two brokers that have the most shards in common. If both fail, these shards lose two copies at once. */
export interface WorstPair<Id = string> {
  readonly brokers: readonly [Id, Id];
  /** The number of shards of which both brokers have a copy. */
  readonly shared: number;
  /** The number of copies on whichever of the two brokers has fewer. */
  readonly of: number;
}

/** Counts the shards that each pair of brokers has in common. */
export class SharedShards<Id> {
  readonly #ids: readonly Id[];
  readonly #copies: Int32Array;
  /** `#shared[a][b]` counts the shards that brokers `a` and `b` share, for `b < a`. */
  readonly #shared: (Int32Array | undefined)[];

  constructor(ids: readonly Id[]) {
    this.#ids = ids;
    this.#copies = new Int32Array(ids.length);
    this.#shared = ids.map(() => undefined);
  }

  /**
   * Counts one shard.
   *
   * @param brokers The brokers that have a copy of the shard, as indices of `ids`.
   */
  add(brokers: readonly number[]): void {
    for (const a of brokers) {
      this.#copies[a]!++;
      for (const b of brokers) if (b < a) (this.#shared[a] ??= new Int32Array(a))[b]!++;
    }
  }

  /**
   * Returns the pair that shares the most shards, and the first such pair among equals. Returns `null` if no
   * shard has two copies.
   */
  worst(): WorstPair<Id> | null {
    let first = 0;
    let second = 0;
    let most = 0;
    this.#shared.forEach((row, a) =>
      row?.forEach((shared, b) => shared > most && ([first, second, most] = [b, a, shared])),
    );
    if (most === 0) return null;
    const of = Math.min(this.#copies[first]!, this.#copies[second]!);
    return { brokers: [this.#ids[first]!, this.#ids[second]!], shared: most, of };
  }
}
