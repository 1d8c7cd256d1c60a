// Turns the order of the objective into costs, one level far above the next.
// Example: a leadership move costs 2^20 and a copy 2^10, so a flow makes several copies rather than one more move.
import type { LayoutInput } from '../input/input.ts';
import type { FlowProblem } from '../flow/problem.ts';
import { squaredStep } from '../input/shares.ts';
import { SIZE_CLASSES } from '../input/sizes.ts';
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
  zoneLost: 1,
} as const;

/** The lower levels. */
export interface Minor {
  readonly totalShare: number;
  readonly leaderMove: number;
  readonly copy: number;
  readonly preference: number;
  /** Whether scores, which are below 2^16, are the last level. */
  readonly scored: boolean;
}

const SCORED = { totalShare: 2 ** 40, leaderMove: 2 ** 33, copy: 2 ** 26, preference: 2 ** 19, scored: true };
const UNSCORED = { totalShare: 2 ** 30, leaderMove: 2 ** 20, copy: 2 ** 10, preference: 1, scored: false };
const MOST_SCORED = { positions: 1_024, arcs: 32_768 };

/** Scores make the optimum unique, but then every moved position needs a search of its own. Large flows do without. */
export function minorFor({ brokers }: LayoutInput, positions: number): Minor {
  return positions <= MOST_SCORED.positions && positions * brokers.nowhere <= MOST_SCORED.arcs
    ? SCORED
    : UNSCORED;
}

/** The cost of a new copy of the shard. Its size adds less than a quarter, so it chooses among equally many copies. */
export function copyCost({ shards }: LayoutInput, s: number, { copy }: Minor): number {
  return shards.resource(s).durable ? copy + (shards.sizeClasses[s]! * copy) / (4 * SIZE_CLASSES) : copy;
}

/** The higher the score, the lower its cost. */
export function scoreCost(cluster: LayoutInput, s: number, b: number): number {
  return ~cluster.score(s, b) >>> 16;
}

/** The part of a problem that leaders and copies have in common. */
export function commonProblem(
  cluster: LayoutInput,
  { shares, totals, cap, hardCap, capYieldsToZones }: RoleShares & Targets,
  { totalShare }: Minor,
): Omit<FlowProblem, 'positions' | 'pinned' | 'costs' | 'cellStep'> {
  const overCap = capYieldsToZones ? MAJOR.zoneLostStrictly : MAJOR.overCap;
  return {
    firstShard: cluster.shards.first,
    known: cluster.copies,
    groups: cluster.brokers.openGroups,
    groupsOf: cluster.pools.map((pool) => pool.openGroups),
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
