import { explainInFile } from '../../../../placement/plan/index.ts';
import { InlinePlanner, takeSnapshot, type PlannerHost } from '../../../control/index.ts';
import type { StateView } from '../../../state/index.ts';

/** Returns the planner of a cluster file. Its passes store no layout, so it explains a shard by a whole plan. */
export function filePlanner(state: StateView): PlannerHost {
  const host = new InlinePlanner(state);
  const ask = host.ask.bind(host);
  host.ask = async (kind, subject, input) => {
    if (kind !== 'explain') return ask(kind, subject, input);
    const { nowMs, reports } = input();
    return explainInFile(takeSnapshot(state, nowMs), reports, subject as string) as never;
  };
  return host;
}
