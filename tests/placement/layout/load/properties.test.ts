import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { simulate, type Assignment, type ClusterFile } from '../../../../placement/index.ts';
import { plan } from '../../../../placement/plan/index.ts';
import { layout } from '../../../../placement/layout/index.ts';
import { objectiveList } from '../../../../placement/model/index.ts';
import { scaled } from '../../../support/scale.ts';
import { dice, randomCluster } from '../../support/random-cluster.ts';
import { NO_REPORTS, snapshot } from '../../support/rows.ts';
import { SEED } from '../../support/seed.ts';

const SHAPE = {
  brokers: 8,
  resources: 4,
  shards: 14,
  weights: true,
  zones: true,
  caps: true,
  troubles: true,
  outOfSync: true,
  ephemeral: true,
  skewed: true,
  fresh: true,
};

function withEach(file: ClusterFile, fields: () => Partial<Assignment>): ClusterFile {
  return { ...file, assignments: file.assignments.map((row) => ({ ...row, ...fields() })) };
}

function withLoads(file: ClusterFile, seed: number): ClusterFile {
  const roll = dice(2 * seed);
  return withEach(file, () => (roll(11) === 0 ? {} : { load: 1_000 / (2 + roll(41)) }));
}

const withTolerance = (file: ClusterFile): ClusterFile => ({
  ...file,
  policy: { ...file.policy, loadTolerance: 5 },
});
const clusters = (runs: number) => fc.sample(randomCluster(SHAPE), { seed: SEED, numRuns: scaled(runs) });
const settled = (file: ClusterFile) => simulate(file, { events: [], maxPasses: 5_000 }).phases[0]!;

describe(`in random clusters (seed ${SEED})`, () => {
  it('the policy without loads, loads without the policy, and equal sizes change no plan', async () => {
    (await clusters(30)).forEach((file, i) => {
      const planOf = (rows: ClusterFile) => JSON.stringify(plan(snapshot(rows), NO_REPORTS));
      expect(planOf(withTolerance(file))).toBe(planOf(file));
      expect(planOf(withLoads(file, i))).toBe(planOf(file));
      expect(layout(snapshot(withEach(file, () => ({ sizeBytes: 9 })))).aims).toEqual(
        layout(snapshot(file)).aims,
      );
    });
  });

  it('the load stage costs no part of the objective and no copy, in any order of the rows', async () => {
    (await clusters(80)).forEach((file, i) => {
      const rows = snapshot(withTolerance(withLoads(file, i)));
      const made = layout(rows);
      const counted = layout(snapshot(file));
      const parts = objectiveList(counted.objective.after);
      objectiveList(made.objective.after).forEach((part, at) => expect(part).toBeLessThanOrEqual(parts[at]!));
      expect(made.copies).toBe(counted.copies);
      const reversed = layout({
        ...rows,
        brokers: rows.brokers.toReversed(),
        assignments: rows.assignments.toReversed(),
      });
      expect([reversed.aims, reversed.load]).toEqual([made.aims, made.load]);
    });
  });

  it('the walk arrives, and a second plan is empty', async () => {
    (await clusters(60)).forEach((file, i) => {
      const { cluster } = settled(file);
      if (layout(snapshot({ ...cluster, nowMs: 1e9 })).aims.length > 0) return;
      const end = settled(withTolerance(withLoads(cluster, i)));
      expect(end.settled).toBe(true);
      const again = layout(snapshot({ ...end.cluster, nowMs: 1e9 }));
      expect(
        again.aims.filter(({ reason }) => reason === 'load' || reason === 'balance'),
        `cluster ${i}`,
      ).toEqual([]);
    });
  });
});
