// The last stage of a layout: it hands leaderships over until the load is balanced. The stage copies no data,
// and keeps every count of leaderships within its floor and ceiling.
//
// The best assignment is NP-hard to find (it is makespan scheduling), and simply moving the hottest shard
// would break the counts. So the stage is a local search with ejection chains. It lowers the busiest broker,
// sets aside a broker that cannot be lowered, and goes on with the rest. With a tolerance of 10 %:
//
//             shards             load   1. set a aside   2. lower b         shards           load
//     a       900, 10, 10         920        920                            900, 10, 10       920
//     b       100, 100, 10        210        210         gives 100 for 10   100, 10, 10       120
//     c       10, 10, 10           30         30         gives 10 for 100   100, 10, 10       120
//     share                       387        120
//
// 1. a is the busiest broker. It is far above its share of 387, but within 10 % of its hottest shard, which
//    some broker must lead. So a is set aside, and b and c have to share only 240. A broker is also set aside
//    if no hand-overs can lower it.
// 2. b is now more than 10 % above its share. A *chain* of hand-overs lowers b; here the chain is an exchange
//    with c.
//
// Reports use two figures. A broker's *bound* is the least load that the busiest broker can have: 900 for all
// three. Its *fair share* leaves out the hot shards and zones that other brokers must carry: 900, 130 and
// 130.
//
// `balancer.ts` has the loop, `group.ts` and `shares.ts` the shares, and `chains.ts` the search for a chain.
// `leaderships.ts` knows which hand-overs are allowed, and `ratios.ts` computes the figures for reports.
import { LED, type LayoutInput } from '../input/input.ts';
import { NONE, type Places } from '../input/sets.ts';
import type { Targets } from '../rules/targets.ts';
import type { Stage } from '../stage.ts';
import { Leaderships } from './leaderships.ts';
import { LoadBalancer } from './balancer.ts';
import { aboveFairShare, toleranceToRatio, LoadTally, type LoadRatios } from './ratios.ts';
import { loadConflicts } from './texts.ts';

/**
 * The smallest tolerance that the stage uses, in percent. With less, chains would go on for gains that nobody
 * can measure.
 */
const LEAST_TOLERANCE = 0.1;

/**
 * Balances the load by hand-overs. Returns the given layout if the policy has no `loadTolerance`, or if no
 * shard has a load.
 */
export const balanceLoad: Stage = (cluster, targets, given) => {
  const counted = given.places;
  const { loadTolerance = null } = cluster.snapshot.policy;
  if (loadTolerance === null) return given;
  const tolerance = Math.max(LEAST_TOLERANCE, loadTolerance);
  const { shards, leader: today } = cluster;
  const tally = tallyLoads(cluster, counted.leader);
  const byCount = tally.ratios(tolerance);
  if (byCount === null) return given;
  const limit = toleranceToRatio(tolerance);
  const state =
    cluster.keepsLeaders || isBalanced(byCount, limit)
      ? null
      : search(cluster, targets, counted, tally, tolerance);
  const changed =
    state === null ? [] : [...today.keys()].filter((s) => state.leader[s] !== counted.leader[s]);
  const places = changed.length === 0 ? counted : state!.places();
  const ratios = changed.length === 0 ? byCount : tallyLoads(cluster, places.leader).ratios(tolerance)!;
  const handedOver = cluster.keepsLeaders
    ? [...today.keys()].filter((s) => cluster.state[s] === LED && shards.rows[s]?.aim?.reason === 'load')
    : changed.filter((s) => state!.movesTo(s, counted.leader[s]!) === 0);
  const load = {
    handedOver: new Set(handedOver),
    ratios: {
      before: highestRatio(cluster, ratios, today),
      after: ratios.busiest.ratio,
      suitsCurrent: isAboutAsBalanced(cluster, cluster.aimedLeaders(), ratios, limit),
    },
    conflicts: loadConflicts(ratios, tolerance),
  };
  // The proofs of fewest moves consider only counts, so they no longer hold once load has moved a leader.
  const proofs =
    places === counted ? given.proofs : { ...given.proofs, fewestMoves: null, leadersFit: false };
  return { ...given, places, proofs, load };
};

function search(
  cluster: LayoutInput,
  targets: Targets,
  counted: Places,
  tally: LoadTally<number>,
  tolerance: number,
): Leaderships {
  const groups = tally.groups();
  const state = new Leaderships(cluster, targets, counted, groups);
  for (const { members } of groups) new LoadBalancer(state, members, tolerance).run();
  return state;
}

function isBalanced({ brokers }: LoadRatios, limit: number): boolean {
  return aboveFairShare(brokers, limit).length === 0;
}

/**
 * Adds up the load on each broker.
 *
 * @param leader - the leader of each shard
 */
export function tallyLoads(cluster: LayoutInput, leader: Int32Array): LoadTally<number> {
  const keyOf = (s: number): string => cluster.shards.key(s);
  const tally = new LoadTally(cluster.brokers, keyOf);
  cluster.shards.loads.forEach((load, s) => {
    if (load > 0 && leader[s] !== NONE) tally.add(cluster.pool(s), leader[s]!, s, load);
  });
  return tally;
}

/**
 * Returns the highest ratio of load to bound that a broker would have under the leaders `leader`. The bounds
 * stay as given.
 */
function highestRatio(cluster: LayoutInput, { brokers }: LoadRatios, leader: Int32Array): number {
  const carried = carriedUnder(cluster, leader);
  return brokers.reduce((most, { bound }, b) => Math.max(most, bound === null ? 0 : carried[b]! / bound), 0);
}

/**
 * Whether the leaders `leader` balance the load about as well as the result `found`. The busiest brokers of
 * both are compared, then the second busiest, and so on. A broker passes if it is within the tolerance of its
 * fair share, or of its load in `found` if that load is itself above the tolerance.
 */
function isAboutAsBalanced(
  cluster: LayoutInput,
  leader: Int32Array,
  found: LoadRatios,
  limit: number,
): boolean {
  const carried = carriedUnder(cluster, leader);
  const rows = found.brokers.flatMap(({ load, bound, fairShare: share }, b) => {
    if (share === null) return [];
    return { has: carried[b]! / bound!, may: (limit * (load <= limit * share ? share : load)) / bound! };
  });
  const allowed = rows.map(({ may }) => may).sort((a, b) => b - a);
  return rows
    .map(({ has }) => has)
    .sort((a, b) => b - a)
    .every((has, i) => has <= allowed[i]!);
}

/** Returns the load that each broker would carry under these leaders. */
function carriedUnder({ brokers, shards }: LayoutInput, leader: Int32Array): Float64Array {
  const { loads } = shards;
  const carried = new Float64Array(brokers.nowhere);
  leader.forEach((b, s) => b !== NONE && (carried[b]! += loads[s]!));
  return carried;
}
