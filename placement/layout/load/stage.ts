// The last stage of a layout: hands leaderships over until no broker's load is above its bound by more than the tolerance.
// Example: b1 leads shards with the loads 50 and 30, and b2 with 10 and 10. They exchange the 30 and a 10.
import type { RuleConflict } from '../../model/index.ts';
import { LED, type LayoutInput } from '../input/input.ts';
import { NONE } from '../input/sets.ts';
import type { Places } from '../rules/objective.ts';
import type { Targets } from '../rules/targets.ts';
import { levelExhaustively } from './exhaustive.ts';
import { Leaderships } from './leaderships.ts';
import { limitOf, LoadTally, type LoadLevels } from './levels.ts';
import { levelByChains } from './rounds.ts';
import { loadConflicts } from './texts.ts';

/** In percent. Nearer to the bound, chains would go on for gains that nobody can measure. */
const LEAST_TOLERANCE = 0.1;

/** The busiest broker's load divided by its bound. */
export interface LoadRatios {
  /** Once the moves in flight have finished. */
  readonly before: number;
  readonly after: number;
  /** If the layout that stands were walked to its end instead. */
  readonly standing: number;
}

/** What the load stage makes of a layout by count. */
export interface LoadStage {
  /** The very object that it was given, if it changes nothing. */
  readonly places: Places;
  /** The shards whose leadership moves only for load. */
  readonly handedOver: ReadonlySet<number>;
  readonly ratios: LoadRatios;
  readonly conflicts: readonly RuleConflict[];
}

/** Returns `null` if the policy has no `loadTolerance`, or if no shard has a load. */
export function levelLoad(cluster: LayoutInput, targets: Targets, counted: Places): LoadStage | null {
  const { loadTolerance = null } = cluster.snapshot.policy;
  if (loadTolerance === null) return null;
  const tolerance = Math.max(LEAST_TOLERANCE, loadTolerance);
  const { shards, leader: today } = cluster;
  const tally = tallyOf(cluster, counted.leader);
  const byCount = tally.levels(tolerance);
  if (byCount === null) return null;
  const isLevel = cluster.keepsLeaders || byCount.busiest.ratio <= limitOf(tolerance);
  const groups = tally.groups();
  const state = isLevel ? null : new Leaderships(cluster, targets, counted, groups);
  const isFinished =
    state === null || levelExhaustively(state, limitOf(tolerance)) || levelByChains(state, groups, tolerance);
  const changed =
    state === null ? [] : [...today.keys()].filter((s) => state.leader[s] !== counted.leader[s]);
  const places = changed.length === 0 ? counted : state!.places();
  const levels = changed.length === 0 ? byCount : tallyOf(cluster, places.leader).levels(tolerance)!;
  const handedOver = cluster.keepsLeaders
    ? [...today.keys()].filter((s) => cluster.state[s] === LED && shards.rows[s]?.aim?.reason === 'load')
    : changed.filter((s) => state!.movesTo(s, counted.leader[s]!) === 0);
  return {
    places,
    handedOver: new Set(handedOver),
    ratios: {
      before: highestRatio(cluster, levels, today),
      after: levels.busiest.ratio,
      standing: highestRatio(cluster, levels, cluster.aimedLeaders()),
    },
    conflicts: loadConflicts(levels, tolerance, isFinished),
  };
}

/** @param leader By shard. */
export function tallyOf(cluster: LayoutInput, leader: Int32Array): LoadTally<number> {
  const keyOf = (s: number): string => cluster.shards.key(s);
  const tally = new LoadTally(cluster.brokers, keyOf);
  cluster.shards.loads.forEach((load, s) => {
    if (load > 0 && leader[s] !== NONE) tally.add(cluster.pool(s), leader[s]!, s, load);
  });
  return tally;
}

/** The highest ratio under other leaders, against the same bounds. */
function highestRatio({ shards }: LayoutInput, { brokers }: LoadLevels, leader: Int32Array): number {
  const { loads } = shards;
  const carried = new Float64Array(brokers.length);
  leader.forEach((b, s) => b !== NONE && (carried[b]! += loads[s]!));
  return brokers.reduce((most, { bound }, b) => Math.max(most, bound === null ? 0 : carried[b]! / bound), 0);
}
