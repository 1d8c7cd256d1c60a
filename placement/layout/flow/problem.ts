import type { Sets } from '../input/sets.ts';
import type { Shares } from '../input/shares.ts';

export type Groups = readonly (readonly number[])[];

/**
 * Positions to distribute over brokers, as a minimum-cost flow with convex costs:
 *
 *     shard → its zones → cell (resource × broker) → broker
 *
 * A position is a leadership or a copy. The last broker index means *nowhere*: a position there is vacant. Bounds are
 * steep costs, so every problem has a solution. A cost is a pair of whole numbers, *major* before *minor*,
 * because the objective has more levels than one double can keep apart.
 */
export interface FlowProblem {
  /** Where the positions are. The solver starts from here and writes its result here. */
  readonly positions: Sets;
  /** By position: 1 if it may not move. */
  readonly pinned: Uint8Array;
  /**
   * By shard: its class, or NONE. The shards of a class are at their cheapest positions, and differ only in which brokers of
   * a group they have and know. So the solver reads one of them for all. It takes a shard out of its class when it moves.
   */
  readonly classOf: Int32Array;
  /** By resource: its first shard. One more entry marks the end. */
  readonly firstShard: Int32Array;
  /** By shard. */
  readonly resourceOf: Int32Array;
  /** By shard: the brokers that may cost less than `ShardCosts.nonReplica`, or are not in `groups`. */
  readonly known: Sets;
  /** By shard: 1 if it knows a broker that few shards know. A search tries these shards first. */
  readonly hasRareArc?: Uint8Array | undefined;
  /** The brokers that accept new positions, grouped by zone. */
  readonly groups: Groups;
  /** By resource: the same groups, with only the brokers that accept its positions. */
  readonly groupsOf: readonly Groups[];
  /** By broker, including nowhere. */
  readonly groupOf: Int32Array;
  readonly costs: ShardCosts;
  /** By resource: the positions that each broker should have. */
  readonly shares: readonly Shares[];
  readonly totals: Shares;
  /** Every `cellStep` is a multiple of this. */
  readonly cellUnit: number;
  /** Every `totalStep` is near a multiple of this, and the minor cost of a path stays below half of it. */
  readonly totalUnit: number;
  /** A hash of shard and broker, unsigned. The higher one wins where costs are equal. */
  readonly score: (s: number, b: number) => number;
  /** The major cost of one more position in a cell that has `count`. It never falls as `count` grows. */
  readonly cellStep: (shares: Shares, b: number, count: number) => number;
  /** Like `cellStep`, for a broker's total. */
  readonly capStep: (b: number, count: number) => number;
  /** The minor cost of one more position in a broker's total. */
  readonly totalStep: (b: number, count: number) => number;
}

/** Objects that are built by spreading each have a shape of their own, which makes V8 read their fields slowly. */
export function inOneShape(given: FlowProblem): FlowProblem {
  const { positions, pinned, classOf, firstShard, resourceOf, known, hasRareArc, groups, groupsOf, groupOf } =
    given;
  const { costs, shares, totals, cellUnit, totalUnit, score, cellStep, capStep, totalStep } = given;
  // prettier-ignore
  return {
    positions, pinned, classOf, firstShard, resourceOf, known, hasRareArc, groups, groupsOf, groupOf,
    costs, shares, totals, cellUnit, totalUnit, score, cellStep, capStep, totalStep,
  };
}

/** The arcs of one shard. They are computed when needed: there are shards × brokers of them. */
export interface ShardCosts {
  /** Chooses the shard that the other methods describe, with its positions as they are now. */
  select(s: number): void;
  /** True only if no other positions cost the shard less. It saves the search for them. */
  isCheapest(): boolean;
  /** The minor cost of a position on the broker; `Infinity` if it is forbidden. */
  at(b: number): number;
  /** A lower bound of `at` for the brokers of a group that are not `known`. */
  nonReplica(group: number): number;
  /** The major cost of moving a position between groups; `Infinity` if it is forbidden. */
  shift(from: number, to: number): number;
  /** The minor cost of that. */
  shiftMinor(from: number, to: number): number;
}

/** Whether the first cost is lower than the second. */
export function isLess(major: number, minor: number, thanMajor: number, thanMinor: number): boolean {
  return major < thanMajor || (major === thanMajor && minor < thanMinor);
}

/** A cost for each index. */
export class CostTable {
  readonly major: Float64Array;
  readonly minor: Float64Array;

  constructor(size: number) {
    this.major = new Float64Array(size);
    this.minor = new Float64Array(size);
  }

  /** A copy with twice as many entries. */
  doubled(): CostTable {
    const table = new CostTable(2 * this.major.length);
    table.major.set(this.major);
    table.minor.set(this.minor);
    return table;
  }

  set(i: number, major: number, minor: number): void {
    this.major[i] = major;
    this.minor[i] = minor;
  }

  /** Keeps the lower cost, and returns whether that is the given one. It ignores an infinite `minor`. */
  lower(i: number, major: number, minor: number): boolean {
    const falls = minor < Infinity && isLess(major, minor, this.major[i]!, this.minor[i]!);
    if (falls) this.set(i, major, minor);
    return falls;
  }

  /** Negative if entry `i` is below the given cost, 0 if it is equal. */
  compare(i: number, major: number, minor: number): number {
    return this.major[i] === major ? this.minor[i]! - minor : this.major[i]! - major;
  }
}

/** Whether a shard may take a position on the broker: it has none there, or the broker is nowhere. */
export function isFree({ positions, groupOf }: FlowProblem, s: number, b: number): boolean {
  return b === groupOf.length - 1 || !positions.has(s, b);
}
