import { describe, expect, it } from 'vitest';
import { countingSteps } from '../support/steps.ts';
import { drawCluster } from '../../../bench/support/planner/random-clusters.ts';
import { layout, type ComputedLayout } from '../../../placement/layout/index.ts';
import { WhatIfCluster } from '../../../placement/what-if/cluster.ts';
import { parseClusterFile } from '../../../src/cluster-file/index.ts';
import { scaled } from '../../support/scale.ts';
import { copiesById, place } from './support.ts';

const NO_STEPS = { mostSteps: 0 };

const drawn = (shards: number, seed: number) =>
  new WhatIfCluster(parseClusterFile(drawCluster(shards, seed).text)).snapshot();
const isCutOff = ({ conflicts }: ComputedLayout) =>
  conflicts.some((row) => 'rule' in row && row.rule === 'search');
const seeds = Array.from({ length: scaled(200) }, (_, n) => n + 1);

describe('a search without steps', () => {
  it('says so, and claims no minimum', () => {
    const [cut, whole] = [layout(drawn(60, 7), undefined, NO_STEPS), layout(drawn(60, 7))];
    expect([isCutOff(cut), cut.minimumCopies, cut.minimumLeaderMoves]).toEqual([true, null, null]);
    expect([isCutOff(whole), whole.minimumCopies]).toEqual([false, whole.copies]);
    expect(cut.copiesLowerBound).toBeLessThanOrEqual(whole.copies);
  });

  it.each(seeds)('keeps the hard rules, and comes to rest: seed %i', (seed) => {
    const start = drawn(40, seed);
    let { made, end, later } = place(start, NO_STEPS);
    for (let layouts = 1; later.length > 0 && layouts < 6; layouts++)
      ({ made, end, later } = place(end, NO_STEPS));
    expect(later).toEqual([]);
    // A drain, a cap or a zone rule stays unmet only if a whole search cannot meet it either.
    const lacks = ({ objective }: ComputedLayout) => objective.after.unmet + objective.after.zoneViolations;
    if (lacks(made) > 0) expect(lacks(layout(start))).toBeGreaterThan(0);

    const [before, after] = [copiesById(start), copiesById(end)];
    for (const { id, maxShards } of start.brokers)
      expect(after[id] ?? 0).toBeLessThanOrEqual(Math.max(maxShards ?? Infinity, before[id] ?? 0));
    for (const { name, replicationFactor, constraints } of start.resources) {
      const allowed = start.brokers
        .filter(({ labels }) => !constraints || labels?.['disk'] === 'fast')
        .map(({ id }) => id);
      for (const { replicas } of end.assignments.filter(({ shard }) => shard.startsWith(`stream:${name}/`)))
        expect(new Set(replicas.filter((id) => allowed.includes(id))).size).toBe(replicationFactor);
    }
  });
});

it('a cluster whose caps cannot be met is cut off by default, which saves work', async () => {
  const run = (locks: object) => countingSteps(() => layout(drawn(200, 5), undefined, locks));
  const [bounded, whole] = [await run({}), await run({ mostSteps: Infinity })];
  expect([isCutOff(bounded.result), isCutOff(whole.result)]).toEqual([true, false]);
  expect(bounded.steps).toBeLessThan(0.7 * whole.steps);
});
