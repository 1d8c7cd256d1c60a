/** Stands for "no broker", "no shard" or "no position". Real indices are 0 or more. */
export const NONE = -1;

/** Where every shard is: its leader, or NONE, and its copies. */
export interface Places {
  readonly leader: Int32Array;
  readonly copies: Sets;
}

/**
 * `Sets` that are only read shard by shard. The lists need not lie in the order of the shards, so `first[s + 1]`
 * says nothing about shard `s`.
 */
export type Lists = Pick<Sets, 'first' | 'end' | 'broker' | 'size' | 'has' | 'beyond'>;

/** Caches `Sets.shardOf`. The key is `Sets.first`, so that clones share one entry. */
const SHARDS_BY_POSITION = new WeakMap<Int32Array, Int32Array>();

/** A short list of brokers for every shard, in one flat array. An index into that array is a replica *position*. */
export class Sets {
  /** The first position of each shard. One more entry marks the end. */
  readonly first: Int32Array;
  /** For each shard, the position after the last position in use. */
  readonly end: Int32Array;
  /** The broker at each position. */
  readonly broker: Int32Array;

  /** Makes empty lists. Shard `s` has space for `first[s + 1] - first[s]` brokers. */
  constructor(first: Int32Array, end = first.slice(0, -1), broker = new Int32Array(first.at(-1)!)) {
    this.first = first;
    this.end = end;
    this.broker = broker;
  }

  /** Makes a list with one broker for each shard. A shard whose entry is NONE gets an empty list. */
  static ofOne(brokers: Int32Array): Sets {
    const first = new Int32Array(brokers.length + 1);
    const end = new Int32Array(brokers.length);
    for (let s = 0; s < brokers.length; s++) {
      first[s + 1] = s + 1;
      end[s] = brokers[s] === NONE ? s : s + 1;
    }
    return new Sets(first, end, brokers.slice());
  }

  /** The shard of each position. */
  get shardOf(): Int32Array {
    const { first } = this;
    let shardOf = SHARDS_BY_POSITION.get(first);
    if (shardOf !== undefined) return shardOf;
    SHARDS_BY_POSITION.set(first, (shardOf = new Int32Array(this.broker.length)));
    for (let s = 0, position = 0; position < shardOf.length; s++)
      while (position < first[s + 1]!) shardOf[position++] = s;
    return shardOf;
  }

  /**
   * Returns, for each shard, the union of this list and the other list. The lists that grow move to the end
   * of the array, so the other lists can be copied as one block.
   *
   * @param growing - the shards whose other list has a broker that this list lacks
   */
  union(other: Sets, growing: readonly number[]): Lists {
    const space = growing.reduce((sum, s) => sum + this.size(s) + other.size(s), 0);
    const sets = new Sets(this.first.slice(), this.end.slice(), new Int32Array(this.broker.length + space));
    sets.broker.set(this.broker);
    let next = this.broker.length;
    for (const s of growing) {
      sets.first[s] = next;
      sets.set(s, this.of(s).concat(other.without(s, this)));
      next = sets.end[s]!;
    }
    return sets;
  }

  clone(): Sets {
    return new Sets(this.first, this.end.slice(), this.broker.slice());
  }

  size(s: number): number {
    return this.end[s]! - this.first[s]!;
  }

  positionOf(s: number, b: number): number {
    for (let position = this.first[s]!; position < this.end[s]!; position++)
      if (this.broker[position] === b) return position;
    return NONE;
  }

  has(s: number, b: number): boolean {
    return this.positionOf(s, b) !== NONE;
  }

  of(s: number): number[] {
    const list = [];
    for (let position = this.first[s]!; position < this.end[s]!; position++)
      list.push(this.broker[position]!);
    return list;
  }

  /** Appends a broker to the shard's list, and returns the new position. */
  add(s: number, b: number): number {
    this.broker[this.end[s]!] = b;
    return this.end[s]!++;
  }

  set(s: number, brokers: readonly number[]): void {
    this.end[s] = this.first[s]!;
    for (const b of brokers) this.add(s, b);
  }

  /** Moves a broker to the front of the shard's list, if the list has it. */
  putFirst(s: number, b: number): void {
    const position = this.positionOf(s, b);
    if (position === NONE) return;
    this.broker[position] = this.broker[this.first[s]!]!;
    this.broker[this.first[s]!] = b;
  }

  /** Whether the shard has the same brokers at the same positions in a clone of these sets. */
  isSame(s: number, clone: Sets): boolean {
    const end = this.end[s]!;
    let position = this.first[s]!;
    while (position < end && this.broker[position] === clone.broker[position]) position++;
    return position === end && end === clone.end[s];
  }

  /** Returns the brokers that are in this list of the shard, but not in the other list. */
  without(s: number, other: Sets): number[] {
    const list = [];
    for (let position = this.first[s]!; position < this.end[s]!; position++)
      if (!other.has(s, this.broker[position]!)) list.push(this.broker[position]!);
    return list;
  }

  /** Counts the brokers that are in this list of the shard, but not in the other list. */
  beyond(s: number, other: Sets): number {
    let count = 0;
    for (let position = this.first[s]!; position < this.end[s]!; position++)
      if (!other.has(s, this.broker[position]!)) count++;
    return count;
  }

  /** Counts the positions of the shards `from` to `to - 1` on each broker, and adds them to `counts`. */
  tally(counts: Int32Array, from = 0, to = this.end.length): Int32Array {
    const { first, end, broker } = this;
    for (let s = from; s < to; s++)
      for (let position = first[s]!, last = end[s]!; position < last; position++)
        counts[broker[position]!]!++;
    return counts;
  }
}
