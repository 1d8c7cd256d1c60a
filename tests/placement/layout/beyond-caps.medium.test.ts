import { expect, it } from 'vitest';
import { drawCluster } from '../../../bench/support/planner/random-clusters.ts';
import { layout } from '../../../placement/layout/index.ts';
import { LayoutInput } from '../../../placement/layout/input/input.ts';
import { chooseCopies } from '../../../placement/layout/rules/copies.ts';
import { fitsInTheEnd } from '../../../placement/layout/rules/caps.ts';
import { leadersAmong } from '../../../placement/layout/rules/hand-overs.ts';
import { chooseLeaders, NO_PENALTY } from '../../../placement/layout/rules/leaders.ts';
import { compareObjectives, measureObjective } from '../../../placement/layout/rules/objective.ts';
import { computeTargets } from '../../../placement/layout/rules/targets.ts';
import { wholeSets } from '../../../placement/layout/rules/whole-sets.ts';
import { objectiveList } from '../../../placement/model/index.ts';
import { WhatIfCluster } from '../../../placement/what-if/cluster.ts';
import { parseClusterFile } from '../../../src/cluster-file/index.ts';

const AS_LARGE = { asLarge: true };

it('no layout of copies that do not fit their caps ends worse than its first flow of copies', () => {
  let compared = 0;
  for (let seed = 1; seed <= 80; seed++) {
    const snapshot = new WhatIfCluster(parseClusterFile(drawCluster(120, seed).text)).snapshot();
    const cluster = new LayoutInput(snapshot, undefined, AS_LARGE);
    // New shards and absent brokers have rules of their own.
    if (cluster.shards.rows.includes(undefined) || cluster.awaited.includes(1)) continue;
    const targets = computeTargets(cluster);
    const leader = chooseLeaders(cluster, targets, NO_PENALTY);
    const copies = chooseCopies(cluster, targets, { leader, isLoose: () => true, fewest: true });
    const first = { leader: leadersAmong(cluster, targets, copies), copies };
    if (fitsInTheEnd(cluster, targets, first)) continue;
    const whole = { ...first, copies: wholeSets(cluster, targets, first) };
    const bound = objectiveList(measureObjective(cluster, targets, whole));
    const reached = objectiveList(layout(snapshot, undefined, AS_LARGE).objective.after);
    expect(
      compareObjectives(reached, bound),
      `seed ${seed}: ${reached.join()} against ${bound.join()}`,
    ).toBeLessThanOrEqual(0);
    compared++;
  }
  expect(compared).toBeGreaterThan(3);
});
