import { hasBalancedLeaders, type Objective } from '../../model/index.ts';
import { IDLE, type LayoutInput } from '../input/input.ts';
import { fewestLeaderMoves } from '../rules/leaders.ts';
import { copiesMade, leadersMoved, countNewCopies } from '../rules/objective.ts';
import type { Proofs } from '../stage.ts';
import { Spread } from '../rules/zones.ts';
import { NONE, type Places } from '../input/sets.ts';
import type { Shares } from '../input/shares.ts';
import type { Targets } from '../rules/targets.ts';

/** What a layout costs, and what is proven about that. */
export interface LayoutFigures {
  /** Leaderships that move, including those in flight. Promotions and placements are not moves. */
  readonly leaderMoves: number;
  /** The copies that are still to start. The copies of new shards are empty, and do not count. */
  readonly copies: number;
  /** The proven minimum of `leaderMoves`; `null` if more hand-overs save a copy, or if a cap, a failure or a copy out of sync is in the way. */
  readonly minimumLeaderMoves: number | null;
  /**
   * Set only if `minimumLeaderMoves` is `null`. It equals `leaderMoves` if no layout with the same copies and
   * the same balance needs fewer hand-overs.
   */
  readonly minimumLeaderMovesForCopies?: number;
  /** No layout that is as balanced as this one needs fewer copies. */
  readonly copiesLowerBound: number;
  /** The proven minimum of `copies`, or `null` if `copies` is above the lower bound. */
  readonly minimumCopies: number | null;
}

/** A finished layout, with indices in place of names. */
export interface FinalPlaces extends Places {
  /** The leader of each shard after promotions and placements, before any move starts. */
  readonly firstLeader: Int32Array;
  /** The shards that change or are unusual, in ascending order. Reports need to read no other shard. */
  readonly touched: readonly number[];
  readonly objective: Objective;
}

/** Counts the moves of a layout, and proves what it can about them. */
export function computeFigures(
  cluster: LayoutInput,
  targets: Targets,
  outcome: FinalPlaces,
  proofs: Proofs,
): LayoutFigures {
  const moved = leadersMoved(cluster, outcome);
  const leaderMoves = moved + [...cluster.moves.values()].filter(({ role }) => role === 'leader').length;
  const copies = copiesMade(cluster, targets, outcome);
  const copiesLowerBound = copies === 0 ? 0 : proofs.fewestCopies || fewestCopies(cluster, targets, outcome);
  if (cluster.effort.isCutOff)
    return { leaderMoves, minimumLeaderMoves: null, copies, copiesLowerBound, minimumCopies: null };
  const isFewest =
    proofs.fewestMoves !== null &&
    isMinimal(cluster, targets, outcome, { moved, fewest: proofs.fewestMoves });
  // A leadership that returns to its home is a hand-over that balance does not need, so no minimum is claimed
  // then.
  const isFewestForCopies = proofs.leadersFit && moved > 0 && cluster.preferredLeaders.size === 0;
  return {
    leaderMoves,
    minimumLeaderMoves: isFewest ? leaderMoves : null,
    ...(!isFewest && isFewestForCopies && { minimumLeaderMovesForCopies: leaderMoves }),
    copies,
    copiesLowerBound,
    minimumCopies: copies === copiesLowerBound ? copies : null,
  };
}

/**
 * Whether the number of hand-overs is provably minimal: the leaders end balanced by weight alone, and no
 * obstacle has cost an extra move.
 */
function isMinimal(
  cluster: LayoutInput,
  targets: Targets,
  outcome: FinalPlaces,
  { moved, fewest }: { moved: number; fewest: number },
): boolean {
  const { live, liveList, weight, cap } = cluster.brokers;
  const { leader, firstLeader, objective, touched } = outcome;
  if (
    !hasBalancedLeaders(objective) ||
    cluster.reserved.size > 0 ||
    touched.some((s) => leader[s] !== NONE && cluster.pool(s).live[leader[s]!] === 0)
  )
    return false;
  const shards = leader.length - touched.filter((s) => leader[s] === NONE).length;
  const weights = liveList.reduce((sum, b) => sum + weight[b]!, 0);
  if (liveList.some((b) => cap[b]! * weights < shards * weight[b]!)) return false;
  const isRuled = cluster.pools.some(({ leading }) => leading.length < liveList.length);
  if (isRuled && liveList.some((b) => cap[b]! <= targets.leaders.totals.exact[b]!)) return false;
  const isTight = liveList.some((b) => cap[b]! < leader.length);
  if (moved > 0 && isTight && waitsForCapacity(cluster, outcome)) return false;
  const hasObstacles =
    cluster.keepsLeaders ||
    cluster.skipBalancingCopies !== undefined ||
    cluster.absent.length + cluster.moves.size > 0 ||
    cluster.failures.untilMs < Infinity ||
    isTight ||
    (cluster.behind.includes(1) &&
      cluster.behind.some(
        (behind, position) => behind === 1 && live[cluster.copies.broker[position]!] === 1,
      ));
  return moved === 0 || moved === (hasObstacles ? fewestLeaderMoves(cluster, targets, firstLeader) : fewest);
}

/** Whether some copy must leave a broker before another can come. The walk may then need a detour. */
function waitsForCapacity(cluster: LayoutInput, { touched, copies }: FinalPlaces): boolean {
  const free = cluster.free.slice();
  for (const s of touched) {
    if (cluster.shards.rows[s] === undefined) for (const b of cluster.copies.of(s)) free[b]!--;
    for (const b of copies.of(s)) if (!cluster.copies.has(s, b)) free[b]!--;
  }
  return free.some((left) => left < 0);
}

/**
 * Returns a lower bound of the copies that any equally balanced layout must make, from counts alone. Each new
 * copy adds one to a shard, a cell and a total. So a layout needs at least as many copies as the shards lack,
 * as the brokers are below their floors or above their ceilings, and as the zones are above their limits.
 */
function fewestCopies(cluster: LayoutInput, targets: Targets, { copies, objective }: FinalPlaces): number {
  const { brokers, shards } = cluster;
  const before = brokers.counts();
  const after = brokers.counts();
  const spread = new Spread(cluster);
  const needed = ({ floor, ceiling }: Shares, from: number, to: number, squaresLeft: number): number => {
    let crowded = -objective.zoneViolations;
    let free = 0;
    let grown = 0;
    let below = 0;
    let above = 0;
    for (let s = from; s < to; s++) {
      if (cluster.state[s] === IDLE) continue;
      if (cluster.isNew(s) || !shards.resource(s).durable) free += copies.size(s);
      else {
        cluster.copies.tally(before, s, s + 1);
        copies.tally(after, s, s + 1);
        crowded += spread.read(cluster.copies, s).tooMany(targets.zones[shards.resourceOf[s]!]!);
        for (const b of cluster.pool(s).excluded) {
          before[b]! -= Number(cluster.copies.has(s, b));
          after[b]! -= Number(copies.has(s, b));
        }
      }
    }
    // An equally balanced layout leaves no broker further than this outside its floor and ceiling.
    const slack = Math.floor(Math.sqrt(squaresLeft));
    for (const b of brokers.liveList) {
      grown += after[b]! - before[b]!;
      below += Math.max(0, floor[b]! - slack - before[b]!);
      above += Math.max(0, before[b]! - ceiling[b]! - slack);
      before[b] = after[b] = 0;
    }
    return Math.max(0, below - free, Math.max(above, crowded) + grown);
  };
  let byResource = 0;
  for (const r of new Set(shards.resourceOf.filter((_, s) => countNewCopies(cluster, copies, s) > 0))) {
    byResource += needed(
      targets.copies.shares[r]!,
      shards.first[r]!,
      shards.first[r + 1]!,
      objective.copiesPerResource,
    );
  }
  return Math.max(byResource, needed(targets.copies.totals, 0, shards.count, objective.copyTotals));
}
