// Turns the order of the objective into costs. The costs form tiers, each far above the next, so that no sum
// of lower costs outweighs a higher cost.
// Example: a copy costs 2^23 and a hand-over 2^9, so a flow takes a long chain of hand-overs rather than one
// more copy.
import type { LayoutInput } from '../input/input.ts';
import type { FlowTerms } from '../flow/problem.ts';
import { NONE } from '../input/sets.ts';
import type { RoleShares, Targets } from './targets.ts';

/**
 * The upper tiers of the objective, as major costs of the flow. Each tier outweighs a long path of the tiers
 * below it.
 */
export const MAJOR = {
  overHardCap: 2 ** 47,
  vacant: 2 ** 43,
  /**
   * Added for each other vacant position of the same shard, so that the shard with the fewest copies is
   * served first.
   */
  moreVacant: 2 ** 38,
  overCap: 2 ** 35,
  zoneViolation: 2 ** 30,
  /** The cost of a lost zone under the policies `zone` and `majority`. */
  zoneLostStrictly: 2 ** 25,
  /**
   * The cost of an imbalance within a resource. It is multiplied by a step of a squared distance, which is
   * below 2^18.
   */
  resourceShare: 2 ** 6,
  /**
   * The cost of a lost zone under the policy `broker`, unless the resource trades zones for balanced totals.
   */
  zoneLost: 1,
} as const;

/** The lower tiers of the objective, as minor costs of the flow. */
export interface Minor {
  readonly totalShare: number;
  /**
   * The cost of a lost zone for a resource that trades zones. It is 0 in every flow that has no such
   * resource, and in flows of leaders.
   */
  readonly tradedZone: number;
  readonly leaderMove: number;
  readonly copy: number;
  /** The cost of a copy of an ephemeral shard, which has no data. It replaces `copy`. */
  readonly emptyCopy: number;
  /**
   * The extra cost of sending a leadership elsewhere while its move is in flight. It is the highest tier
   * below `leaderMove`.
   */
  readonly redirect: number;
  readonly preference: number;
  /** How many bits of the rendezvous score serve as the last tie-break. With 0, the flow uses no scores. */
  readonly scoreBits: number;
}

/** Which of hand-overs and copies a flow minimises first. */
export type Order = 'movesFirst' | 'copiesFirst';

/** The minor costs as powers of two, by order and by the size of the flow. */
const POWERS = {
  movesFirst: {
    small: { totalShare: 40, leaderMove: 33, redirect: 30, copy: 26, emptyCopy: 26, preference: 19 },
    large: { totalShare: 30, leaderMove: 20, redirect: 14, copy: 10, emptyCopy: 10, preference: 0 },
  },
  copiesFirst: {
    small: { totalShare: 40, copy: 33, emptyCopy: 26, leaderMove: 23, redirect: 20, preference: 15 },
    large: { totalShare: 30, copy: 23, emptyCopy: 16, leaderMove: 9, redirect: 5, preference: 0 },
  },
};
const TIERS = {
  movesFirst: { small: minor(POWERS.movesFirst.small, 16), large: minor(POWERS.movesFirst.large, 0) },
  copiesFirst: { small: minor(POWERS.copiesFirst.small, 10), large: minor(POWERS.copiesFirst.large, 0) },
};
/**
 * The minor costs for resources that trade zones. A flow of copies moves no leader, which leaves bits free
 * for the additional tier.
 */
const TRADING_TIERS: typeof TIERS = {
  movesFirst: {
    small: minor({ ...POWERS.movesFirst.small, tradedZone: 34 }, 16),
    large: minor({ ...POWERS.movesFirst.large, tradedZone: 22 }, 0),
  },
  copiesFirst: {
    small: minor(
      { ...POWERS.copiesFirst.small, tradedZone: 34, copy: 28, emptyCopy: 22, preference: 13 },
      10,
    ),
    large: minor({ ...POWERS.copiesFirst.large, tradedZone: 23, copy: 16, emptyCopy: 9 }, 0),
  },
};
const MOST_SCORED = { positions: 1_024, arcs: 32_768 };

function minor(powers: Omit<Minor, 'scoreBits' | 'tradedZone'> & Partial<Minor>, scoreBits: number): Minor {
  return {
    totalShare: 2 ** powers.totalShare,
    tradedZone: powers.tradedZone === undefined ? 0 : 2 ** powers.tradedZone,
    leaderMove: 2 ** powers.leaderMove,
    copy: 2 ** powers.copy,
    emptyCopy: 2 ** powers.emptyCopy,
    redirect: 2 ** powers.redirect,
    preference: 2 ** powers.preference,
    scoreBits,
  };
}

/**
 * Whether the flow is small enough to break ties by scores. Scores make the optimum unique, but then every
 * moved position needs a search of its own, which a large flow cannot afford.
 */
export function isSmall({ brokers, shards, asLarge }: LayoutInput, positions = shards.count): boolean {
  return !asLarge && positions <= MOST_SCORED.positions && positions * brokers.nowhere <= MOST_SCORED.arcs;
}

export function minorFor(
  cluster: LayoutInput,
  positions: number,
  order: Order = 'movesFirst',
  tradesZones = false,
): Minor {
  return (tradesZones ? TRADING_TIERS : TIERS)[order][isSmall(cluster, positions) ? 'small' : 'large'];
}

/**
 * Returns a copy of the classes for one flow, which may change the copy. A flow with scores gets no classes,
 * because scores make every shard different.
 */
export function classesFor({ classOf }: Targets, { scoreBits }: Minor): Int32Array {
  return scoreBits === 0 ? classOf.slice() : new Int32Array(classOf.length).fill(NONE);
}

/** The cost of a new copy of the shard. */
export function copyCost({ shards }: LayoutInput, s: number, { copy, emptyCopy }: Minor): number {
  return shards.resource(s).durable ? copy : emptyCopy;
}

/**
 * Returns the tie-break cost of putting the shard on the broker. A higher rendezvous score gives a lower
 * cost.
 */
export function scoreCost(cluster: LayoutInput, s: number, b: number, { scoreBits }: Minor): number {
  return scoreBits === 0 ? 0 : ~cluster.score(s, b) >>> (32 - scoreBits);
}

/** The part of a problem that leaders and copies have in common. */
export function commonProblem(
  cluster: LayoutInput,
  { cap, hardCap, capYieldsToZones }: Targets,
  { shares, totals }: RoleShares,
  { totalShare }: Minor,
): Omit<FlowTerms, 'positions' | 'pinned' | 'classOf' | 'costs' | 'cellCost'> {
  const overCap = capYieldsToZones ? MAJOR.zoneLostStrictly : MAJOR.overCap;
  return {
    firstShard: cluster.shards.first,
    resourceOf: cluster.shards.resourceOf,
    known: cluster.copies,
    groups: cluster.brokers.openGroups,
    groupsOf: Array.from(cluster.pools, (pool) => pool.openGroups),
    groupOf: cluster.brokers.groupOf,
    shares,
    totals,
    cellUnit: MAJOR.resourceShare,
    totalUnit: totalShare,
    score: (s, b) => cluster.score(s, b),
    effort: cluster.effort,
    caps: { cap, overCap, hardCap, overHardCap: MAJOR.overHardCap },
  };
}
