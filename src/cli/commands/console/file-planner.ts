import { explainInFile, runWholePass } from '../../../../placement/plan/index.ts';
import { Pass } from '../../../../placement/walk/index.ts';
import { CALLS, InlinePlanner, writesOf, type PlannerHost } from '../../../control/index.ts';
import type { StateView } from '../../../state/index.ts';

/**
 * Returns the planner of a cluster file. No layout is ever stored for a file, so each pass has a layout of its own, and
 * a shard is explained by a whole plan.
 */
export function filePlanner(state: StateView): PlannerHost {
  return new InlinePlanner(state, {
    ...CALLS,
    plan: ({ cluster, solver, walker }, { nowMs, reports }) =>
      writesOf(runWholePass(new Pass(cluster, nowMs, reports), solver, walker)),
    explain: ({ cluster }, { nowMs, reports, subject }) =>
      explainInFile(cluster.snapshotAt(nowMs), reports, subject),
  });
}
