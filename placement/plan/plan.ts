import { measureLevels, reasons, type Reasons, type Shown } from '../layout/index.ts';
import {
  compareShards,
  stopText,
  findZoneRisks,
  WAITS,
  writeStep,
  type Hold,
  type Levels,
  type Plan,
  type PlannedMove,
  type Reports,
  type PlacementSnapshot,
  type Step,
} from '../model/index.ts';
import type { Memo } from '../memo.ts';
import type { Run } from '../follow.ts';
import { runWholePass } from '../planner.ts';
import { Solver } from '../solver.ts';
import { Walker } from '../walker.ts';
import { Cluster, obstacleTo, Pass, stopWait, type QueuedMove } from '../walk/index.ts';
import { withAfterMoves } from './after-moves.ts';

/**
 * Up to this many steps, a plan explains the placement of each new shard with counts. A larger plan only
 * names the rule.
 */
const MOST_EXPLAINED = 5_000;

/**
 * Returns the layout, every move that lies between it and the rows, and the steps of the next pass.
 *
 * The function is pure: the same rows and reports give the same plan on every machine, in whatever order the
 * rows come. A converged cluster yields no moves and no steps.
 *
 * @param snapshot The cluster's rows and the cluster time. If it has no layout, it gets one.
 * @param reports What leaders have reported to this Raft leader.
 */
export function plan(snapshot: PlacementSnapshot, reports: Reports): Plan {
  return planCluster(new Cluster(snapshot), snapshot, reports);
}

const isInFlight = (entry: QueuedMove): boolean => entry.index < 0;

/**
 * Like `plan`, for a `Cluster` that has already indexed the rows of the snapshot.
 *
 * @param measure Computes the levels, once the caller reads them.
 */
export function planCluster(
  cluster: Cluster,
  snapshot: PlacementSnapshot,
  reports: Reports,
  measure = measureLevels,
): Plan {
  const pass = new Pass(cluster, snapshot.nowMs, reports);
  return describe(pass, runWholePass(pass), snapshot, { measure });
}

/**
 * Like `plan`, with what the cluster's planner remembers of its last layout. While that is current and no
 * event is pending, no layout is computed.
 */
export function planKnowing(
  cluster: Cluster,
  nowMs: number,
  reports: Reports,
  memo: Memo | null,
  shown: Shown = {},
): Plan {
  const pass = new Pass(cluster, nowMs, reports);
  const solver = new Solver(cluster.facts.events.length === 0 ? memo : null);
  return describe(pass, runWholePass(pass, solver), cluster.snapshotAt(nowMs), shown);
}

/** Like `plan`, for the current layout while the next one is computed. */
export function standingPlan(cluster: Cluster, nowMs: number, reports: Reports, shown: Shown = {}): Plan {
  const pass = new Pass(cluster, nowMs, reports);
  const run = new Walker().walk(pass, { last: null });
  return describe(pass, run, cluster.snapshotAt(nowMs), shown);
}

function describe(
  pass: Pass,
  { result, queue, preview, explainer }: Run,
  snapshot: PlacementSnapshot,
  { measure = measureLevels, ...shown }: Shown & { readonly measure?: typeof measureLevels },
): Plan {
  const { decided, steps, findings, hold, pending, nextDeadlineMs } = result;
  const entries = [...pass.cluster.queue.lanes.flying, ...(preview?.queue ?? queue).list()];
  // A previewed layout is not decided yet, so all of its moves wait for the end of the settle time.
  const isPreviewed = preview !== null && preview.queue !== queue;
  const moves = entries.map((entry) =>
    describeMove(pass, entry, { hold, isPreviewed, explainer: explainer(), shown }),
  );
  const waiting = [
    ...pass.waiting.values(),
    ...findings.waiting.filter(({ shard }) => !pass.waiting.has(shard)),
  ];
  const zoneRisks = findZoneRisks(snapshot, snapshot, moves);
  let levels: Levels | undefined;
  return {
    ...(zoneRisks.length > 0 && { zoneRisks }),
    layout: (preview?.decided ?? decided)?.header ?? snapshot.layout,
    pending,
    moves,
    steps: steps.length > MOST_EXPLAINED ? steps : withCounts(snapshot, steps),
    ...findings,
    waiting: waiting.sort((a, b) => compareShards(a.shard, b.shard)),
    minimumLeaderMoves:
      preview === null ? result.minimumLeaderMoves : preview.decided.header.minimumLeaderMoves,
    nextDeadlineMs,
    // Measuring the levels reads all rows, so it is done only if the caller reads them.
    get levels() {
      return (levels ??= withAfterMoves(measure(snapshot), entries, snapshot));
    },
  };
}

/** Returns a move with its state and its reason. If an operator holds the move up, its shard is listed as waiting. */
export function describeMove(
  pass: Pass,
  entry: QueuedMove,
  {
    hold,
    explainer,
    isPreviewed = false,
    shown,
  }: { hold: Hold | null; explainer: Pick<Reasons, 'why'>; isPreviewed?: boolean; shown?: Shown },
): PlannedMove {
  const stateOf = (): PlannedMove['state'] => {
    if (isInFlight(entry)) return 'in_flight';
    if (starts(pass, entry)) return 'starts';
    return isPreviewed ? 'settling' : (obstacleTo(pass, entry, hold) ?? 'slot');
  };
  const { row, role, from, to, drops, reason, copied } = entry;
  const move: Omit<PlannedMove, 'state' | 'why'> = {
    shard: row.shard,
    role,
    from,
    to,
    drops,
    reason,
    copies: copied,
  };
  if (copied && row.sizeBytes !== undefined) Object.assign(move, { sizeBytes: row.sizeBytes });
  const state = stateOf();
  const stop = isInFlight(entry) ? undefined : pass.stopped.by(entry);
  if (stop !== undefined) pass.wait(row, stopWait(stop), stopText(stop));
  if (state === 'awaits_approval') pass.wait(row, state, WAITS[state]);
  return Object.assign(move, { state, why: explainer.why(move, shown) });
}

/** Adds counts to the explanation of each placement and promotion. The counts are those after all placements. */
function withCounts(snapshot: PlacementSnapshot, steps: readonly Step[]): readonly Step[] {
  const lacksCounts = ({ step, why }: Step): boolean =>
    step === 'place' || (step === 'promote' && why.rule !== 'suspect');
  if (!steps.some(lacksCounts)) return steps;
  const placed = steps.flatMap((step) =>
    step.step === 'place' ? writeStep(undefined, step, { maxGeneration: 0 }) : [],
  );
  const explainer = reasons({ ...snapshot, assignments: snapshot.assignments.concat(placed) });
  return steps.map((step) => (lacksCounts(step) ? { ...step, why: explainer.why(step) } : step));
}

function starts({ written }: Pass, { row, role, to, drops }: QueuedMove): boolean {
  const next = written.get(row.shard);
  if (next === undefined) return false;
  return to === null ? !next.replicas.includes(drops ?? '') : next.move?.to === to && next.move.role === role;
}
