import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import {
  planFile,
  simulate,
  type ClusterFile,
  type Policy,
  type WhatIfEvent,
} from '../../../placement/index.ts';
import { layout } from '../../../placement/layout/index.ts';
import { COPY_CAUSES } from '../../../placement/model/index.ts';
import { scaled } from '../../support/scale.ts';
import { judgeCalm } from '../support/judge.ts';
import { randomCluster } from '../support/random-cluster.ts';
import { assignment, broker, brokers, clusterOf, resource, snapshot } from '../support/rows.ts';
import { SEED } from '../support/seed.ts';
import { copiesOf, rowsAlone, runToRest } from '../support/trials.ts';

const withPolicy = (file: ClusterFile, policy: Partial<Policy>): ClusterFile => ({
  ...file,
  policy: { ...file.policy, ...policy },
});
const layoutOf = (file: ClusterFile) => layout(snapshot({ ...file, layout: null }));

/** Each of nine streams lies on neighbouring brokers, and b3 drains. Every shard has 10 bytes. */
function neighbours(): ClusterFile {
  const ids = Array.from({ length: 9 }, (_, b) => `b${b}`);
  return clusterOf({
    brokers: ids.map((id) => broker(id, { drain: id === 'b3' })),
    resources: ids.map((_, r) => resource(`s${r}`, 3, { replicationFactor: 3 })),
    assignments: ids.flatMap((_, r) =>
      [0, 1, 2].map((n) =>
        assignment(
          `stream:s${r}/${n}`,
          [0, 1, 2].map((k) => ids[(r + n + k) % 9]!),
          { sizeBytes: 10 },
        ),
      ),
    ),
    policy: { maxConcurrentMoves: 100, maxConcurrentHandovers: 100 },
  });
}

/** Streams with one copy of each shard. A digit is the broker of one shard, of b1 to b4. */
function streams(...shards: string[]): ClusterFile {
  return clusterOf({
    brokers: brokers('b1', 'b2', 'b3', 'b4'),
    resources: shards.map((own, r) => resource(`s${r}`, own.length)),
    assignments: shards.flatMap((own, r) =>
      own.split('').map((b, n) => assignment(`stream:s${r}/${n}`, [`b${b}`])),
    ),
  });
}

describe('the price of a layout', () => {
  it('tells the copies of a drain from those that only level, and says what these buy', () => {
    const { copies, price, gain } = planFile(neighbours()).layout!;
    expect(price).toEqual({
      drain: { copies: 9, bytes: 90 },
      repair: { copies: 0, bytes: 0 },
      zones: { copies: 0, bytes: 0 },
      levelling: { copies: copies - 9, bytes: 10 * (copies - 9) },
    });
    expect([gain?.without.maxCopySpreadPerResource, gain?.with.maxCopySpreadPerResource]).toEqual([3, 1]);
  });

  it('counts repairs and zones apart', () => {
    const file = clusterOf({
      brokers: ['x', 'x', 'y', 'y'].map((zone, b) => broker(`b${b}`, { zone })),
      resources: [resource('s', 2, { replicationFactor: 2 })],
      assignments: [assignment('stream:s/0', ['b0', 'b1']), assignment('stream:s/1', ['b2'])],
    });
    expect(planFile(file).layout).toMatchObject({
      price: { repair: { copies: 1 }, zones: { copies: 1 }, levelling: { copies: 0 } },
      gain: { without: { shardsBreakingZones: 1 }, with: { shardsBreakingZones: 0 } },
    });
  });
});

describe('a budget', () => {
  it('of nothing still drains, and states what it leaves', () => {
    const whole = planFile(neighbours()).layout!;
    for (const policy of [{ copyBudget: 0 }, { copyBudgetBytes: 0 }]) {
      const { levels, layouts } = runToRest(withPolicy(neighbours(), policy));
      expect(layouts).toMatchObject([{ copies: 9, deferred: whole.price!.levelling }]);
      expect(levels.copiesTotal['b3']).toBe(0);
    }
  });

  it('in bytes counts the needed copies too', () => {
    expect(planFile(withPolicy(neighbours(), { copyBudgetBytes: 125 })).layout).toMatchObject({
      copies: 12,
      copyBytes: 120,
    });
  });

  it('goes to the most uneven resource first', () => {
    const { moves } = planFile(withPolicy(streams('1123', '44444444', '2213'), { copyBudget: 3 }));
    expect(moves.map(({ shard }) => shard.split('/')[0])).toEqual(Array(3).fill('stream:s1'));
  });

  it('lets each next layout go on, with no more copies in all', () => {
    const whole = planFile(neighbours()).layout!;
    const rebalance: WhatIfEvent = {
      action: { type: 'placement', verb: 'rebalance' },
      afterMs: null,
      source: null,
    };
    const events = Array.from({ length: 4 }, () => rebalance);
    const { phases } = simulate(withPolicy(neighbours(), { copyBudget: 10 }), { events, maxPasses: 1_000 });
    const layouts = phases.flatMap((phase) => phase.layouts);
    expect(Math.max(...layouts.map(({ copies }) => copies))).toBe(10);
    expect(layouts.reduce((sum, { copies }) => sum + copies, 0)).toBe(whole.copies);
    expect(layouts.at(-1)?.objective.after).toEqual(whole.objective.after);
  });

  it('is not spent again for new sizes', () => {
    const changes = [{ shard: 'stream:s0/0', sizeBytes: 11 }];
    const events: WhatIfEvent[] = [
      { action: { type: 'measure', shards: changes }, afterMs: null, source: null },
    ];
    const file = withPolicy(neighbours(), { copyBudget: 10, sizeTolerance: 50 });
    expect(simulate(file, { events, maxPasses: 1_000 }).phases[1]?.steps).toEqual([]);
  });

  it(
    `is kept, holds back nothing that is needed, and ends where no budget would (${scaled(30)} clusters, seed ${SEED})`,
    { timeout: 0 },
    async () => {
      const shape = { brokers: 7, resources: 3, shards: 10, zones: true, weights: true, skewed: true };
      const clusters = randomCluster({
        ...shape,
        troubles: true,
        outOfSync: true,
        ephemeral: true,
        fresh: true,
      });
      const property = fc.property(clusters, fc.integer({ min: 1, max: 6 }), (random, copyBudget) => {
        const free = withPolicy(random, { restoreAfterMs: 0 });
        const whole = layoutOf(free);
        let file = withPolicy(free, { copyBudget });
        const { copies, price, objective } = layoutOf(file);
        expect(COPY_CAUSES.reduce((sum, cause) => sum + price[cause].copies, 0)).toBe(copies);
        expect(copies).toBeLessThanOrEqual(Math.max(copyBudget, price.drain.copies + price.repair.copies));
        expect(objective.after.unmet).toBe(whole.objective.after.unmet);
        for (let rounds = 0, made = 1; made > 0; rounds++) {
          expect(rounds, 'layouts').toBeLessThanOrEqual(whole.copies + 3);
          const phase = runToRest(file);
          judgeCalm(file, phase);
          ({ made } = copiesOf(file, phase));
          file = rowsAlone(phase.cluster);
        }
        expect(layoutOf(withPolicy(file, { copyBudget: null })).copies).toBe(0);
      });
      await fc.assert(property, { seed: SEED, numRuns: scaled(30), endOnFailure: true });
    },
  );
});
