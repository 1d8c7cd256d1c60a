import { addTo, entryOf } from '../fields/counts.ts';

/** The two brokers that have the most shards in common. If both fail, these shards lose two copies at once. */
export interface WorstPair<Id = string> {
  readonly brokers: readonly [Id, Id];
  /** The number of shards of which both brokers have a copy. */
  readonly shared: number;
  /** The number of copies on whichever of the two brokers has fewer. */
  readonly of: number;
}

/** Counts the shards that each pair of brokers has in common. */
export class SharedShards<Id extends string | number> {
  /** Under `a` and then `b` is the number of shards that those brokers share, for `b < a`. */
  readonly #shared = new Map<Id, Map<Id, number>>();

  /** Counts the shard that has its copies on these brokers, or takes it back. */
  count(brokers: readonly Id[], by: 1 | -1): void {
    for (const a of brokers) {
      const row = entryOf(this.#shared, a, newRow<Id>);
      for (const b of brokers) if (b < a) addTo(row, b, by);
      if (by < 0 && row.size === 0) this.#shared.delete(a);
    }
  }

  /**
   * Returns the pair that shares the most shards, and the first such pair among equals. Returns `null` if no
   * shard has two copies.
   */
  worst(copiesOn: (broker: Id) => number): WorstPair<Id> | null {
    let worst: { a: Id; b: Id; shared: number } | undefined;
    for (const [a, row] of this.#shared)
      row.forEach((shared, b) => {
        const isFirst = worst?.shared === shared && (a === worst.a ? b < worst.b : a < worst.a);
        if (isFirst || shared > (worst?.shared ?? 0)) worst = { a, b, shared };
      });
    if (worst === undefined) return null;
    const { a, b, shared } = worst;
    return { brokers: [b, a], shared, of: Math.min(copiesOn(a), copiesOn(b)) };
  }
}

const newRow = <Id>(): Map<Id, number> => new Map();
