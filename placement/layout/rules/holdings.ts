import { Sets } from '../input/sets.ts';
import type { Draft } from './draft.ts';

/**
 * The step between two sampled positions. It is a large prime, so that consecutive samples hit different
 * resources.
 */
const STRIDE = 1_000_003;
/** A shard counts as large if it exceeds this many times the mean size on its broker. */
const LARGE = 5;

/**
 * An index from each broker to its positions among the given shards. The index is not updated by later moves.
 * Each list is sorted, so the positions of one resource are adjacent.
 */
export class Holdings {
  readonly #draft: Draft;
  readonly #lists: Sets;
  /** Counts the samples taken, so that each sample starts at another position. */
  #turn = 0;
  /** For each broker, its positions of large shards, computed on demand. */
  readonly #large: (number[] | undefined)[] = [];

  /** @param shards - in ascending order */
  constructor(draft: Draft, shards: readonly number[]) {
    const { copies, cluster } = draft;
    const counts = cluster.brokers.counts();
    for (const s of shards) copies.tally(counts, s, s + 1);
    const first = new Int32Array(counts.length + 1);
    counts.forEach((count, b) => (first[b + 1] = first[b]! + count));
    this.#draft = draft;
    this.#lists = new Sets(first);
    for (const s of shards) {
      for (let position = copies.first[s]!; position < copies.end[s]!; position++)
        this.#lists.add(copies.broker[position]!, position);
    }
  }

  of(b: number): number[] {
    return this.#lists.of(b);
  }

  /** Visits up to `most` positions of the broker that belong to the shard's resource, and as many of any resource. */
  sample(b: number, s: number, most: number, visit: (position: number) => void): void {
    const { copies, cluster } = this.#draft;
    const { first, end } = this.#lists;
    const r = cluster.shards.resourceOf[s]!;
    if (end[b]! - first[b]! > most) {
      const from = this.#firstFrom(b, copies.first[cluster.shards.first[r]!]!);
      this.#visit(from, this.#firstFrom(b, copies.first[cluster.shards.first[r + 1]!]!), most, visit);
    }
    this.#visit(first[b]!, end[b]!, most, visit);
  }

  /**
   * Visits up to `most` of the broker's large positions. A random sample would miss a few large shards among
   * many small shards.
   */
  largest(b: number, most: number, visit: (position: number) => void): void {
    const large = (this.#large[b] ??= this.#largeOn(b));
    for (let i = 0; i < most && i < large.length; i++) visit(large[(this.#turn * most + i) % large.length]!);
  }

  #largeOn(b: number): number[] {
    const { shardOf, cluster } = this.#draft;
    const sizeAt = (position: number): number => cluster.shards.sizes[shardOf[position]!]!;
    const own = this.of(b);
    const mean = own.reduce((sum, position) => sum + sizeAt(position), 0) / own.length;
    return own.filter((position) => sizeAt(position) > LARGE * mean);
  }

  #visit(from: number, to: number, most: number, visit: (position: number) => void): void {
    const length = to - from;
    if (length === 0) return;
    const step = STRIDE % length;
    let at = (this.#turn++ * most * step) % length;
    for (let left = Math.min(length, most); left > 0; left--) {
      visit(this.#lists.broker[from + at]!);
      at += at + step < length ? step : step - length;
    }
  }

  /** The index of the broker's first position that is not below the given one. */
  #firstFrom(b: number, position: number): number {
    let low = this.#lists.first[b]!;
    let high = this.#lists.end[b]!;
    while (low < high) {
      const middle = (low + high) >> 1;
      if (this.#lists.broker[middle]! < position) low = middle + 1;
      else high = middle;
    }
    return low;
  }
}
