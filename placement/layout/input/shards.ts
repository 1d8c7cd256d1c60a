import {
  compareStrings,
  resourceKey,
  type Assignment,
  type Resource,
  type PlacementSnapshot,
} from '../../model/index.ts';
import { NONE } from './sets.ts';
import { estimateSizes } from './sizes.ts';

const ZERO = '0'.charCodeAt(0);

/**
 * The shards of a snapshot, ordered by resource and then by number. The rest of the layout identifies a shard
 * or a resource by its index here.
 */
export class Shards {
  readonly count: number;
  readonly resources: readonly Resource[];
  readonly resourceKeys: readonly string[];
  /** The index of the first shard of each resource. One more entry marks the end. */
  readonly first: Int32Array;
  readonly resourceOf: Int32Array;
  /** The assignment of each shard, or `undefined` for a shard that was never placed. */
  readonly rows: readonly (Assignment | undefined)[];
  /** Whether some shard has a size above 0. */
  readonly hasSizes: boolean;
  readonly #index: ReadonlyMap<string, number>;
  #lastResource = 0;
  #loads: Float64Array | undefined;
  #knownSizes: Float64Array | undefined;
  #sizes: Float64Array | undefined;

  /** @throws {Error} If an assignment belongs to no resource of the snapshot, or occurs twice. */
  constructor({ resources, assignments }: PlacementSnapshot) {
    const keyed = resources.map((resource) => ({ key: resourceKey(resource), resource }));
    keyed.sort((a, b) => compareStrings(a.key, b.key));
    this.resources = Array.from(keyed, ({ resource }) => resource);
    this.resourceKeys = Array.from(keyed, ({ key }) => key);
    this.#index = new Map(this.resourceKeys.map((key, r) => [key, r]));
    this.first = new Int32Array(keyed.length + 1);
    this.resources.forEach(({ shards }, r) => (this.first[r + 1] = this.first[r]! + shards));
    this.count = this.first[keyed.length]!;
    this.resourceOf = new Int32Array(this.count);
    keyed.forEach((_, r) => this.resourceOf.fill(r, this.first[r], this.first[r + 1]));
    this.rows = this.#byShard(assignments);
    this.hasSizes = assignments.some(({ sizeBytes = 0 }) => sizeBytes > 0);
  }

  #byShard(assignments: readonly Assignment[]): (Assignment | undefined)[] {
    const rows = new Array<Assignment | undefined>(this.count).fill(undefined);
    for (let i = 0; i < assignments.length; i++) {
      const row = assignments[i]!;
      const s = this.findShardIndex(row.shard);
      if (s === NONE) throw new Error(`${row.shard} belongs to no resource of the snapshot`);
      if (rows[s] !== undefined) throw new Error(`${row.shard} is assigned twice`);
      rows[s] = row;
    }
    return rows;
  }

  /** Returns the index of the shard with this key, or NONE if the cluster has no such shard. */
  findShardIndex(shard: string): number {
    let number = 0;
    let slash = shard.length - 1;
    for (
      let unit = 1, digit;
      (digit = shard.charCodeAt(slash) - ZERO) >= 0 && digit <= 9;
      slash--, unit *= 10
    )
      number += unit * digit;
    if (slash === shard.length - 1 || shard[slash] !== '/') return NONE;
    // The rows of a resource mostly come together, so try the last resource first. That saves hashing the key.
    const key = shard.slice(0, slash);
    const r = key === this.resourceKeys[this.#lastResource] ? this.#lastResource : this.#index.get(key);
    if (r === undefined) return NONE;
    this.#lastResource = r;
    return number < this.resources[r]!.shards ? this.first[r]! + number : NONE;
  }

  key(s: number): string {
    const r = this.resourceOf[s]!;
    return this.rows[s]?.shard ?? `${this.resourceKeys[r]}/${s - this.first[r]!}`;
  }

  /** The load of each shard; 0 if it is unknown. */
  get loads(): Float64Array {
    return (this.#loads ??= new Float64Array(this.count).map((_, s) => this.rows[s]?.load ?? 0));
  }

  /** The size of each shard in bytes; 0 if it is unknown. */
  get knownSizes(): Float64Array {
    if (this.#knownSizes !== undefined) return this.#knownSizes;
    const sizes = (this.#knownSizes = new Float64Array(this.count));
    if (this.hasSizes) this.rows.forEach((row, s) => (sizes[s] = row?.sizeBytes ?? 0));
    return sizes;
  }

  /** The size that the layout assumes for each shard, in bytes. An unknown size counts as the median size. */
  get sizes(): Float64Array {
    return (this.#sizes ??= this.hasSizes
      ? estimateSizes(this.rows, (s) => this.resource(s).durable)
      : this.knownSizes);
  }

  resource(s: number): Resource {
    return this.resources[this.resourceOf[s]!]!;
  }
}
