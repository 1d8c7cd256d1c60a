import { expect, it } from 'vitest';
import { drawCluster } from '../../../bench/support/planner/random-clusters.ts';
import { layout } from '../../../placement/layout/index.ts';
import { LayoutInput } from '../../../placement/layout/input/input.ts';
import { fitsInTheEnd } from '../../../placement/layout/rules/caps.ts';
import { chooseCopies } from '../../../placement/layout/rules/copies.ts';
import { leadersAmong } from '../../../placement/layout/rules/hand-overs.ts';
import { chooseLeaders, NO_PENALTY } from '../../../placement/layout/rules/leaders.ts';
import { compareObjectives, measureObjective } from '../../../placement/layout/rules/objective.ts';
import { computeTargets } from '../../../placement/layout/rules/targets.ts';
import { wholeSets } from '../../../placement/layout/rules/whole-sets.ts';
import { LASTING_PARTS } from '../../../placement/model/index.ts';
import { WhatIfCluster } from '../../../placement/what-if/cluster.ts';
import { parseClusterFile } from '../../../src/cluster-file/index.ts';
import { scaled } from '../../support/scale.ts';

const AS_LARGE = { asLarge: true };

/** The clusters whose copies fit their caps under no choice of leaders. */
const overfull = Array.from({ length: Math.max(80, scaled(400)) }, (_, n) => n + 1).flatMap((seed) => {
  const snapshot = new WhatIfCluster(parseClusterFile(drawCluster(120, seed).text)).snapshot();
  const cluster = new LayoutInput(snapshot, undefined, AS_LARGE);
  const targets = computeTargets(cluster);
  const leader = chooseLeaders(cluster, targets, NO_PENALTY);
  const flow = (closed?: Set<number>) =>
    chooseCopies(cluster, targets, { leader, isLoose: () => true, fewest: true, ...(closed && { closed }) });
  if (fitsInTheEnd(cluster, targets, { leader, copies: flow() })) return [];
  return { seed, snapshot, cluster, targets, flow };
});

it('some of the drawn clusters do not fit their caps', () => {
  expect(overfull.length).toBeGreaterThan(3);
});

it.each(overfull)('ends no worse than the first flow whose moves can start: seed $seed', (drawn) => {
  const { snapshot, cluster, targets, flow } = drawn;
  const closed = new Set<number>();
  let copies = flow();
  for (let before = -1; before < closed.size; copies = flow(closed)) {
    before = closed.size;
    const total = copies.tally(cluster.brokers.counts());
    for (const b of cluster.brokers.liveList) if (total[b]! > targets.cap[b]!) closed.add(b);
  }
  const first = { leader: leadersAmong(cluster, targets, copies), copies };
  const bound = measureObjective(cluster, targets, { ...first, copies: wholeSets(cluster, targets, first) });
  const reached = layout(snapshot, undefined, AS_LARGE).objective.after;
  const [own, other] = [reached, bound].map((each) => LASTING_PARTS.map((name) => each[name]));
  expect(compareObjectives(own!, other!), JSON.stringify({ own, other })).toBeLessThanOrEqual(0);
});

it.each(overfull)('sends no copy to a broker that stays above its cap: seed $seed', ({ snapshot }) => {
  const { aims, conflicts } = layout(snapshot, undefined, AS_LARGE);
  const today = new Map(snapshot.assignments.map(({ shard, replicas }) => [shard, replicas]));
  const takers = aims.flatMap(({ shard, replicas }) =>
    replicas.filter((id) => !today.get(shard)!.includes(id)),
  );
  const above = conflicts.flatMap((row) => ('rule' in row && row.rule === 'max_shards' ? row.broker : []));
  expect(above.filter((id) => takers.includes(id!))).toEqual([]);
});
