import { reasons, type Reasons } from '../layout/index.ts';
import { compareShards, isOutdated } from '../model/index.ts';
import { holdOn, NO_FINDINGS, type Run } from '../planner.ts';
import { collectCauses } from '../replan.ts';
import { advanceMovesInFlight, vacancies, type Pass } from '../walk/index.ts';

/**
 * Describes the current layout while the next one is computed. It computes none itself, so it has no findings, starts
 * no move, and always has a layout `pending`.
 */
export function runCurrent(pass: Pass): Run {
  const { cluster, nowMs, reports } = pass;
  const { queue, facts } = cluster;
  advanceMovesInFlight(pass, vacancies(pass));
  const stops = pass.stopped.count(queue);
  const result = {
    decided: null,
    steps: pass.steps,
    waiting: [...pass.waiting.values()].sort((a, b) => compareShards(a.shard, b.shard)),
    findings: NO_FINDINGS,
    left: { ...queue.left },
    ...(queue.bytesLeft > 0 && { bytesLeft: queue.bytesLeft }),
    hold: holdOn(pass, facts.layout, isOutdated(facts.events)),
    ...(stops.length > 0 && { stops }),
    pending: { because: collectCauses(pass), atMs: nowMs },
    minimumLeaderMoves: null,
    nextDeadlineMs: null,
  };
  let known: Reasons | undefined;
  const explainer = (): Reasons => (known ??= reasons(cluster.snapshotAt(nowMs), reports.late));
  return { result, queue, preview: null, explainer };
}
