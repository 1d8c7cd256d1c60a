// Turns the order of the objective into costs, one level far above the next.
// Example: a copy costs 2^23 and a hand-over 2^9, so a flow takes a long chain of hand-overs rather than one more copy.
import type { LayoutInput } from '../input/input.ts';
import type { FlowProblem } from '../flow/problem.ts';
import { NONE } from '../input/sets.ts';
import { squaredStep } from '../input/shares.ts';
import type { RoleShares, Targets } from './targets.ts';

/** The upper levels of the objective as costs of the flow. Each outweighs a long path of the ones below. */
export const MAJOR = {
  overHardCap: 2 ** 47,
  vacant: 2 ** 43,
  /** For each other vacant position of the shard: the shard with the fewest copies is served first. */
  moreVacant: 2 ** 38,
  overCap: 2 ** 35,
  zoneViolation: 2 ** 30,
  /** Under the policies `zone` and `majority`. */
  zoneLostStrictly: 2 ** 25,
  /** Times a step of a squared distance, which is below 2^18. */
  resourceShare: 2 ** 6,
  /** Under the policy `broker`, unless the resource trades zones. */
  zoneLost: 1,
} as const;

/** The lower levels. */
export interface Minor {
  readonly totalShare: number;
  /** For a lost zone of a resource that trades zones. Only their flows of copies have this level. */
  readonly tradedZone: number;
  readonly leaderMove: number;
  readonly copy: number;
  /** For a shard that is not durable, in place of `copy`. */
  readonly emptyCopy: number;
  /** For sending a leadership that is on its way to another broker. It is the highest level below a move. */
  readonly redirect: number;
  readonly preference: number;
  /** Scores are the last level, with this many bits. 0: the flow does without. */
  readonly scoreBits: number;
}

/** What a flow saves first. */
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
const LEVELS = {
  movesFirst: { small: minor(POWERS.movesFirst.small, 16), large: minor(POWERS.movesFirst.large, 0) },
  copiesFirst: { small: minor(POWERS.copiesFirst.small, 10), large: minor(POWERS.copiesFirst.large, 0) },
};
/** The same with a level for traded zones. A flow of copies moves no leader, which leaves bits for it. */
const TRADING_LEVELS: typeof LEVELS = {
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

/** Scores make the optimum unique, but then every moved position needs a search of its own. Large flows do without. */
export function isSmall({ brokers, shards, asLarge }: LayoutInput, positions = shards.count): boolean {
  return !asLarge && positions <= MOST_SCORED.positions && positions * brokers.nowhere <= MOST_SCORED.arcs;
}

export function minorFor(
  cluster: LayoutInput,
  positions: number,
  order: Order = 'movesFirst',
  tradesZones = false,
): Minor {
  return (tradesZones ? TRADING_LEVELS : LEVELS)[order][isSmall(cluster, positions) ? 'small' : 'large'];
}

/** The classes of a flow, as its own array. Scores set every shard apart. */
export function classesFor({ classOf }: Targets, { scoreBits }: Minor): Int32Array {
  return scoreBits === 0 ? classOf.slice() : new Int32Array(classOf.length).fill(NONE);
}

/** The cost of a new copy of the shard. */
export function copyCost({ shards }: LayoutInput, s: number, { copy, emptyCopy }: Minor): number {
  return shards.resource(s).durable ? copy : emptyCopy;
}

/** The higher the score, the lower its cost. */
export function scoreCost(cluster: LayoutInput, s: number, b: number, { scoreBits }: Minor): number {
  return scoreBits === 0 ? 0 : ~cluster.score(s, b) >>> (32 - scoreBits);
}

/** The part of a problem that leaders and copies have in common. */
export function commonProblem(
  cluster: LayoutInput,
  { cap, hardCap, capYieldsToZones }: Targets,
  { shares, totals }: RoleShares,
  { totalShare }: Minor,
): Omit<FlowProblem, 'positions' | 'pinned' | 'classOf' | 'costs' | 'cellStep'> {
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
    capStep: (b, count) => (count >= hardCap[b]! ? MAJOR.overHardCap : count >= cap[b]! ? overCap : 0),
    totalStep: (b, count) => totalShare * squaredStep(totals, b, count),
  };
}
