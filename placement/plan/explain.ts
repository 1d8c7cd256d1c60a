import { PLACED, reasons, type Reasons } from '../layout/index.ts';
import {
  tooFewInSync,
  WAITS,
  type PlannedMove,
  type Reports,
  type PlacementSnapshot,
  type Step,
  type WaitingRow,
} from '../model/index.ts';
import { followLayout } from '../follow.ts';
import {
  advanceMovesInFlight,
  Cluster,
  Pass,
  spreadSuspects,
  startUrgentHandOvers,
  vacancies,
} from '../walk/index.ts';
import { keptReasons } from './kept-reasons.ts';
import { describeMove, planCluster } from './plan.ts';

/** Why a shard is where it is, where it is going, and what it waits for. */
export interface Explanation {
  readonly shard: string;
  /** The present placement, for people: a line about the leader, one for each copy, and one about its load if that is known. */
  readonly place: readonly string[];
  /** The moves between the shard's row and its aim. */
  readonly moves: readonly PlannedMove[];
  /** The steps that the next pass would write for this shard. */
  readonly next: readonly Step[];
  /** What the shard waits for. */
  readonly waiting: readonly WaitingRow[];
}

/**
 * Explains one shard by the stored layout, without computing another. So `waiting` lacks the findings of a
 * layout, which `Solver.findingsOf` has. Returns `null` if the cluster has no such shard.
 *
 * @param nowMs Cluster time, ms.
 */
export function explainShard(
  cluster: Cluster,
  nowMs: number,
  reports: Reports,
  shard: string,
): Explanation | null {
  if (!cluster.hasShard(shard)) return null;
  const explainer = keptReasons(cluster, nowMs, reports);
  // Other shards take slots and capacity, so the pass decides their steps too. Nobody reads their reasons.
  const pass = new Pass(cluster, nowMs, reports);
  const vacant = vacancies(pass);
  advanceMovesInFlight(pass, vacant);
  spreadSuspects(pass, vacant);
  startUrgentHandOvers(pass);
  const why: Reasons['why'] = (move) => (move.shard === shard ? explainer.why(move) : PLACED);
  const { queue, result } = followLayout(pass, { relieves: true, explainer: () => ({ why }) });
  const { hold } = result;
  const moves = queue.movesOf(shard).map((entry) => describeMove(pass, entry, { hold, explainer }));
  const waiting = pass.waiting.get(shard);
  return {
    shard,
    place: explainer.place(shard) ?? [],
    moves,
    next: pass.steps.filter((step) => step.shard === shard),
    waiting: [...standingWaits(cluster, shard), ...(waiting === undefined ? [] : [waiting])],
  };
}

/** Like `explainShard`, for a cluster file. No pass stores a layout for a file, so this computes a whole plan. */
export function explainInFile(
  snapshot: PlacementSnapshot,
  reports: Reports,
  shard: string,
): Explanation | null {
  const place = reasons(snapshot).place(shard);
  if (place === null) return null;
  const cluster = new Cluster(snapshot);
  const made = planCluster(cluster, snapshot, reports);
  const named = (row: { readonly shard: string }): boolean => row.shard === shard;
  const waiting = [
    ...standingWaits(cluster, shard),
    ...[...made.waiting, ...made.unplaceable, ...made.unspread].filter(named),
  ];
  return { shard, place, moves: made.moves.filter(named), next: made.steps.filter(named), waiting };
}

/** Returns the waits that follow from the rows alone: a pause, and too few copies for appends. */
function standingWaits(cluster: Cluster, shard: string): WaitingRow[] {
  const row = cluster.assignments.get(shard);
  const resource = cluster.resourceOf(shard);
  const detail = row && resource.minInSync !== undefined ? tooFewInSync(row.inSync, resource) : null;
  return [
    ...(cluster.facts.policy.paused ? [{ shard, reason: 'paused', detail: WAITS.paused }] : []),
    ...(detail === null ? [] : [{ shard, reason: 'too_few_in_sync', detail }]),
  ];
}
