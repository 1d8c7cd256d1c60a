import { describe, expect, it } from 'vitest';
import { drawCluster } from '../../bench/support/planner/random-clusters.ts';
import { layout } from '../../placement/layout/index.ts';
import { isCutOff, objectiveList, type LayoutHeader, type Objective } from '../../placement/model/index.ts';
import { replan } from '../../placement/replan.ts';
import { Pass } from '../../placement/walk/index.ts';
import { WhatIfCluster } from '../../placement/what-if/cluster.ts';
import { parseClusterFile } from '../../src/cluster-file/index.ts';

/** Whether a current layout that is worse in one part outlasts a copy's catch-up, whose search is cut off. */
function stays(worse: keyof Objective, more: Partial<LayoutHeader> = {}) {
  const cluster = new WhatIfCluster(parseClusterFile(drawCluster(60, 7).text));
  const made = layout(cluster.snapshot(), undefined, { mostSteps: 0 });
  expect(made.conflicts.some(isCutOff)).toBe(true);
  const decide = () =>
    replan(new Pass(cluster, cluster.nowMs, cluster.reports()), made, [{ event: 'in_sync_changed' }]).decided;
  const { header, ...rest } = decide();
  const after = objectiveList({ ...made.objective.after, [worse]: made.objective.after[worse] + 2 });
  cluster.adopt({ ...rest, header: { ...header, objective: { ...header.objective, after }, ...more } });
  return decide().header.id === header.id;
}

describe('a search that is cut off', () => {
  it('keeps the current layout if the new one only balances the copies differently', () => {
    expect([stays('copiesPerResource'), stays('copyTotals')]).toEqual([true, true]);
  });

  it('replaces a layout with worse leaders, as after the restart of a broker', () => {
    expect([stays('leadersPerResource'), stays('leaderTotals')]).toEqual([false, false]);
  });

  it('replaces a layout that has put copies off while a broker was away', () => {
    expect(stays('copyTotals', { sparesCopies: 'resting' })).toBe(false);
  });
});
