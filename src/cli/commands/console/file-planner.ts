import { Planner } from '../../../../placement/index.ts';
import { explainInFile } from '../../../../placement/plan/index.ts';
import { Cluster, Pass } from '../../../../placement/walk/index.ts';
import {
  InlinePlanner,
  openPlan,
  summarizePass,
  takeSnapshot,
  type PlannerHost,
} from '../../../control/index.ts';
import type { StateView } from '../../../state/index.ts';

/**
 * Returns the planner of a cluster file. No layout is ever stored for a file, so each pass has a layout of its own, and
 * a shard is explained by a whole plan.
 */
export function filePlanner(state: StateView): PlannerHost {
  const host = new InlinePlanner(state);
  const cluster = new Cluster();
  const planner = new Planner(cluster);
  host.plan = async (input) => {
    const { nowMs, reports } = input();
    cluster.follow(takeSnapshot(state, nowMs));
    const run = planner.run(new Pass(cluster, nowMs, reports));
    return openPlan(run, summarizePass(run));
  };
  const ask = host.ask.bind(host);
  host.ask = async (kind, subject, input) => {
    if (kind !== 'explain') return ask(kind, subject, input);
    const { nowMs, reports } = input();
    return explainInFile(takeSnapshot(state, nowMs), reports, subject as string) as never;
  };
  return host;
}
