import type { Effort } from '../effort.ts';
import type { Lists, Sets } from '../input/sets.ts';
import { leaderStep, squaredStep, type Shares } from '../input/shares.ts';

export type Groups = readonly (readonly number[])[];

/**
 * Positions to distribute over brokers, as a minimum-cost flow with convex costs:
 *
 *     shard → its zones → cell (resource × broker) → broker
 *
 * A position is a leadership or a copy. The last broker index means *nowhere*: a position there is vacant.
 * Bounds are modelled as steep costs, so every problem has a solution. A cost is a pair of whole numbers,
 * *major* before *minor*, because the objective has more tiers than one double can keep apart.
 */
export class FlowProblem {
  /**
   * The broker of every position. The solver starts from these brokers, and overwrites them with its result.
   */
  readonly positions: Sets;
  /** For each position, 1 if the solver may not move the position. */
  readonly pinned: Uint8Array;
  /**
   * The class of each shard, or NONE. The shards of a class are at their cheapest positions, and differ only
   * in which brokers of a group they have and know. So the solver reads one shard of a class in place of all.
   * When the solver moves a shard, it takes the shard out of its class.
   */
  readonly classOf: Int32Array;
  /** The index of the first shard of each resource. One more entry marks the end. */
  readonly firstShard: Int32Array;
  /** The resource of each shard. */
  readonly resourceOf: Int32Array;
  /**
   * The brokers that each shard *knows*: those that may cost less than `ShardCosts.nonReplica`, or are not in
   * `groups`. As a rule, they have a copy of the shard.
   */
  readonly known: Lists;
  /**
   * For each shard, 1 if the shard knows a broker that few shards know. A search tries these shards first.
   */
  readonly hasRareArc: Uint8Array | undefined;
  /** The brokers that accept new positions, grouped by zone. */
  readonly groups: Groups;
  /** For each resource, `groups` with only the brokers that accept positions of that resource. */
  readonly groupsOf: readonly Groups[];
  /** The group of each broker, including `nowhere`. */
  readonly groupOf: Int32Array;
  readonly costs: ShardCosts;
  /** For each resource, how many of its positions each broker should have. */
  readonly shares: readonly Shares[];
  readonly totals: Shares;
  /** Every result of `cellStep` is a multiple of this unit. */
  readonly cellUnit: number;
  /**
   * Every result of `totalStep` is near a multiple of this unit, and the minor cost of a path stays below
   * half a unit.
   */
  readonly totalUnit: number;
  /**
   * Returns an unsigned hash of a shard and a broker. Between brokers of equal cost, the higher score wins.
   */
  readonly score: (s: number, b: number) => number;
  /** How a cell's distance from its share counts: by `leaderStep`, or by `squaredStep`. */
  readonly cellCost: 'leader' | 'squared';
  /** The brokers' caps, or `null` if the flow ignores them. */
  readonly caps: Caps | null;
  /** For each group, a minor cost that each position in the group adds. */
  readonly groupPrices: Float64Array;
  readonly effort: Effort;

  constructor(terms: FlowTerms) {
    this.positions = terms.positions;
    this.pinned = terms.pinned;
    this.classOf = terms.classOf;
    this.firstShard = terms.firstShard;
    this.resourceOf = terms.resourceOf;
    this.known = terms.known;
    this.hasRareArc = terms.hasRareArc;
    this.groups = terms.groups;
    this.groupsOf = terms.groupsOf;
    this.groupOf = terms.groupOf;
    this.costs = terms.costs;
    this.shares = terms.shares;
    this.totals = terms.totals;
    this.cellUnit = terms.cellUnit;
    this.totalUnit = terms.totalUnit;
    this.score = terms.score;
    this.cellCost = terms.cellCost;
    this.caps = terms.caps;
    this.effort = terms.effort;
    this.groupPrices = new Float64Array(terms.groups.length);
    this.groupPrices.set(terms.groupPrices ?? []);
  }

  /**
   * Returns the major cost of one more position in a cell that has `count` positions. The cost never falls as
   * `count` grows.
   */
  cellStep(r: number, b: number, count: number): number {
    const shares = this.shares[r]!;
    return (
      this.cellUnit *
      (this.cellCost === 'leader' ? leaderStep(shares, b, count) : squaredStep(shares, b, count))
    );
  }

  /** Returns the major cost of one more position on a broker that has `count` positions in total. */
  capStep(b: number, count: number): number {
    const { caps } = this;
    if (caps === null) return 0;
    if (count >= caps.hardCap[b]!) return caps.overHardCap;
    return count >= caps.cap[b]! ? caps.overCap : 0;
  }

  /** Returns the minor cost of one more position on a broker that has `count` positions in total. */
  totalStep(b: number, count: number): number {
    return this.totalUnit * squaredStep(this.totals, b, count) + this.groupPrices[this.groupOf[b]!]!;
  }
}

/** The fields from which a `FlowProblem` is made. */
export interface FlowTerms extends Omit<
  FlowProblem,
  'cellStep' | 'capStep' | 'totalStep' | 'hasRareArc' | 'groupPrices'
> {
  readonly hasRareArc?: Uint8Array;
  readonly groupPrices?: readonly number[];
}

/** Two limits on the positions of each broker, and the major cost of each position above a limit. */
interface Caps {
  readonly cap: Int32Array;
  readonly overCap: number;
  readonly hardCap: Int32Array;
  readonly overHardCap: number;
}

/** The costs of one shard's arcs. They are computed on demand, because there are shards × brokers arcs. */
export interface ShardCosts {
  /** Chooses the shard that the other methods describe, with its positions as they are now. */
  select(s: number): void;
  /**
   * Returns true only if no other positions would cost the selected shard less. The dealer then skips the
   * shard.
   */
  isCheapest(): boolean;
  /** The minor cost of a position on the broker, wherever the other positions are; `Infinity` if it is forbidden. */
  at(b: number): number;
  /** A lower bound of `at` for the brokers of a group that are not `known`. */
  nonReplica(group: number): number;
  /** The major cost of moving a position from one group to another; `Infinity` if that move is forbidden. */
  shift(from: number, to: number): number;
  /** The minor cost of moving a position from one group to another. */
  shiftMinor(from: number, to: number): number;
}

/** Whether the first cost is lower than the second. */
export function isLess(major: number, minor: number, thanMajor: number, thanMinor: number): boolean {
  return major < thanMajor || (major === thanMajor && minor < thanMinor);
}

/** An array of costs, each with a major and a minor part. */
export class CostTable {
  readonly major: Float64Array;
  readonly minor: Float64Array;

  constructor(size: number) {
    this.major = new Float64Array(size);
    this.minor = new Float64Array(size);
  }

  /** Returns a copy of the table with room for twice as many entries. */
  doubled(): CostTable {
    const table = new CostTable(2 * this.major.length);
    table.load(this);
    return table;
  }

  /** Copies the entries of another table into this one. */
  load({ major, minor }: CostTable): void {
    this.major.set(major);
    this.minor.set(minor);
  }

  set(i: number, major: number, minor: number): void {
    this.major[i] = major;
    this.minor[i] = minor;
  }

  /**
   * Stores the given cost at `i` if it is lower than the stored cost, and returns whether it was. A cost with
   * an infinite `minor` is never stored.
   */
  lower(i: number, major: number, minor: number): boolean {
    const falls = minor < Infinity && isLess(major, minor, this.major[i]!, this.minor[i]!);
    if (falls) this.set(i, major, minor);
    return falls;
  }

  /** Returns -1 if entry `i` is below the given cost, 0 if it is equal, and 1 if it is above. */
  compare(i: number, major: number, minor: number): number {
    const difference = this.major[i] === major ? this.minor[i]! - minor : this.major[i]! - major;
    return difference > 0 ? 1 : difference === 0 ? 0 : -1;
  }
}

/**
 * Whether the shard may take a position on the broker. A shard has at most one position on a real broker, but
 * any number on `nowhere`.
 */
export function isFree({ positions, groupOf }: FlowProblem, s: number, b: number): boolean {
  return b === groupOf.length - 1 || !positions.has(s, b);
}
