import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import {
  planFile,
  simulate,
  type ClusterFile,
  type PlacementSnapshot,
  type Policy,
} from '../../../placement/index.ts';
import { layout, type ComputedLayout } from '../../../placement/layout/index.ts';
import { objectiveList } from '../../../placement/model/index.ts';
import { scaled } from '../../support/scale.ts';
import { bestLayouts, tinyCluster } from '../support/brute-force.ts';
import { judgeCalm } from '../support/judge.ts';
import { randomCluster } from '../support/random-cluster.ts';
import { assignment, broker, brokers, clusterOf, resource, snapshot } from '../support/rows.ts';
import { SEED } from '../support/seed.ts';
import { levelCluster, skewed } from '../support/skewed.ts';
import { rowsAlone, runToRest } from '../support/trials.ts';

/** One stream with one copy of each shard. Each list has the sizes on one broker. */
function holding(sizes: readonly (readonly number[])[], policy: Partial<Policy> = {}): ClusterFile {
  const rows = sizes.flatMap((own, b) => own.map((sizeBytes) => ({ id: `b${b + 1}`, sizeBytes })));
  return clusterOf({
    brokers: brokers(...sizes.map((_, b) => `b${b + 1}`)),
    resources: [resource('s', rows.length)],
    assignments: rows.map(({ id, sizeBytes }, n) => assignment(`stream:s/${n}`, [id], { sizeBytes })),
    policy,
  });
}

const rowsOf = (file: ClusterFile): PlacementSnapshot => snapshot({ ...file, layout: null });
const endOf = (made: ComputedLayout): number[] => Object.values(made.bytes!.after);
const LARGE_AND_SMALL = [199, 199, 1, 1];

describe('with sizes, the copies that move anyway', () => {
  it('level the disks of a join, and the plan shows them', () => {
    const { layout: header, levels } = planFile(holding([LARGE_AND_SMALL, LARGE_AND_SMALL, [], []]));
    expect(header).toMatchObject({ copies: 4, copyBytes: 400 });
    expect(levels.bytesTotal).toEqual({ b1: 400, b2: 400, b3: 0, b4: 0 });
    expect(levels.bytesAfterMoves).toEqual({ b1: 200, b2: 200, b3: 200, b4: 200 });
  });

  it('level by weight', () => {
    const file = holding([[60, 50, 40, 30, 10, 10], []]);
    const weighted = file.brokers.with(1, broker('b2', { weight: 2 }));
    expect(endOf(layout(rowsOf({ ...file, brokers: weighted })))).toEqual([70, 130]);
  });

  it('are the fewer bytes of two choices that are nearly as level', () => {
    expect(endOf(layout(rowsOf(holding([[1_000, 990], []]))))).toEqual([1_000, 990]);
    expect(endOf(layout(rowsOf(holding([[900, 20, 500, 10, 700, 30], []]))))).toEqual([1_230, 930]);
    expect(endOf(layout(rowsOf(holding([[500, 500, 495, 495], []]))))).toEqual([1_000, 990]);
  });

  it('go from a draining broker to the emptiest disks', () => {
    const file = holding([[100], [10], [50], [1, 90, 50]]);
    const draining = file.brokers.with(3, broker('b4', { drain: true }));
    expect(endOf(layout(rowsOf({ ...file, brokers: draining })))).toEqual([101, 100, 100, 0]);
  });

  it('give new brokers of a large cluster their share of bytes, with the same counts and hand-overs', () => {
    const level = levelCluster({ brokers: 6, streams: 15, shards: 24 });
    const added = [0, 1, 2].map((zone) => broker(`n${zone}`, { zone: `z${zone}` }));
    const joined = { ...level, brokers: [...level.brokers, ...added] };
    const blind = layout(rowsOf(joined));
    const made = layout(rowsOf(skewed(joined, 'sizeBytes', { skew: 0.7, seed: 1 })));
    const mean = endOf(made).reduce((sum, bytes) => sum + bytes) / joined.brokers.length;
    expect(made).toMatchObject({
      objective: blind.objective,
      copies: blind.copies,
      leaderMoves: blind.leaderMoves,
    });
    expect(Math.max(...endOf(made)) / mean).toBeLessThan(1.04);
    for (const { id } of added) expect(made.bytes!.after[id]! / mean).toBeGreaterThan(0.97);
  });

  it.each([1, 2, 3, 4, 5, 6])(
    'take a few large shards among many small ones off the fullest brokers (seed %i)',
    (seed) => {
      const level = levelCluster({ brokers: 6, streams: 60 * seed, shards: 2 }, {}, { replicationFactor: 2 });
      const unzoned = [...level.brokers, broker('n')].map((row) => ({ ...row, zone: null }));
      // b1 has five large shards, b2 to b4 have three each, and the others none. The new broker must take two of b1's.
      const left = new Map([
        ['b1', 5],
        ['b2', 3],
        ['b3', 3],
        ['b4', 3],
      ]);
      const assignments = level.assignments.map((row) => {
        const isLarge = row.shard.endsWith('/0') && row.replicas.every((id) => (left.get(id) ?? 0) > 0);
        if (isLarge) for (const id of row.replicas) left.set(id, left.get(id)! - 1);
        return { ...row, sizeBytes: isLarge ? 100 * seed : 1 };
      });
      const made = layout(rowsOf({ ...level, brokers: unzoned, assignments }));
      const small = Math.ceil((2 * assignments.length) / unzoned.length);
      expect(made.copies).toBe(made.minimumCopies);
      expect(Math.max(...endOf(made))).toBeLessThanOrEqual(300 * seed + small);
    },
  );

  it(`leave the fullest broker near the best that brute force finds (${scaled(60)} clusters, seed ${SEED})`, () => {
    const ratios = Array.from({ length: scaled(60) }, (_, i) => {
      const rows = tinyCluster(SEED + i);
      const fullest = (bytesOf: (id: string) => number): number =>
        Math.max(...rows.brokers.map(({ id, weight }) => bytesOf(id) / weight));
      const { rank, layouts } = bestLayouts(rows);
      const best = layouts.map(({ sets }) =>
        fullest((id) =>
          rows.assignments.reduce((sum, row, s) => sum + (sets[s]!.includes(id) ? row.sizeBytes! : 0), 0),
        ),
      );
      const made = layout(rows);
      expect(made.copies, `seed ${SEED + i}`).toBe(rank.at(-1));
      return fullest((id) => made.bytes!.after[id]!) / Math.min(...best);
    });
    expect(Math.max(...ratios)).toBeLessThan(1.1);
    expect(ratios.filter((ratio) => ratio > 1.02).length).toBeLessThanOrEqual(Math.ceil(ratios.length / 30));
  });
});

describe('sizeTolerance', () => {
  const UNEVEN = [
    [199, 199],
    [1, 1],
  ];

  it('is off by default, so sizes alone move nothing', () => {
    expect(planFile(holding(UNEVEN)).moves).toEqual([]);
  });

  it('exchanges copies until the fullest broker is within it, and then rests', () => {
    const file = holding(UNEVEN, { sizeTolerance: 10 });
    const { moves, layout: header } = planFile(file);
    expect(moves.map(({ why }) => why.rule)).toEqual(['size', 'size']);
    expect(header?.gain).toMatchObject({ without: { fullestBytes: 398 }, with: { fullestBytes: 200 } });
    const { cluster, levels } = runToRest(file);
    expect(levels.bytesTotal).toEqual({ b1: 200, b2: 200 });
    expect(planFile(rowsAlone(cluster)).moves).toEqual([]);
  });

  it('moves nothing within it, and no more than it takes to get there', () => {
    const sizes = [
      [100, 100, 30],
      [80, 80, 10],
    ];
    expect(layout(rowsOf(holding(sizes, { sizeTolerance: 15 }))).copies).toBe(0);
    expect(layout(rowsOf(holding(sizes, { sizeTolerance: 10 }))).price.levelling).toEqual({
      copies: 2,
      bytes: 40,
    });
  });

  it('names a broker that no exchange relieves', () => {
    expect(planFile(holding([[300], [10]], { sizeTolerance: 10 }))).toMatchObject({
      moves: [],
      conflicts: [{ rule: 'size', broker: 'b1' }],
    });
  });

  it('answers new sizes', () => {
    const changes = [0, 1].map((n) => ({ shard: `stream:s/${n}`, sizeBytes: 199 }));
    const { phases } = simulate(
      holding(
        [
          [1, 1],
          [1, 1],
        ],
        { sizeTolerance: 10 },
      ),
      {
        events: [{ action: { type: 'measure', shards: changes }, afterMs: null, source: null }],
        maxPasses: 100,
      },
    );
    expect(phases[1]).toMatchObject({
      layouts: [{ because: [{ event: 'size_changed' }] }],
      levels: { bytesTotal: { b1: 200, b2: 200 } },
    });
  });

  it('keeps counts and zones in a large cluster, and makes whole exchanges within a budget', () => {
    const level = levelCluster({ brokers: 12, streams: 20, shards: 24 }, { sizeTolerance: 3 });
    const rows = rowsOf(skewed(level, 'sizeBytes', { skew: 0.8, seed: 2 }));
    const made = layout(rows);
    expect(made.conflicts).toEqual([]);
    expect(made.copies).toBeGreaterThan(5);
    expect(objectiveList(made.objective.after)).toEqual([0, 0, 0, 0, 0, 0, 0]);
    const capped = layout({ ...rows, policy: { ...rows.policy, copyBudget: 5 } });
    expect(capped).toMatchObject({
      copies: 4,
      objective: made.objective,
      deferred: { copies: made.copies - 4 },
    });
  });

  it(
    `keeps every rule of a troubled cluster (${scaled(40)} clusters, seed ${SEED})`,
    { timeout: 0 },
    async () => {
      const shape = { brokers: 7, resources: 3, shards: 10, zones: true, weights: true, caps: true };
      const clusters = randomCluster({
        ...shape,
        troubles: true,
        outOfSync: true,
        ephemeral: true,
        fresh: true,
      });
      const property = fc.property(clusters, fc.nat(), (blind, seed) => {
        const sized = skewed(blind, 'sizeBytes', { skew: 1, seed });
        const file = {
          ...sized,
          policy: { ...sized.policy, sizeTolerance: seed % 2 === 0 ? 5 : null, restoreAfterMs: 0 },
        };
        const wanted = objectiveList(layout(rowsOf({ ...blind, policy: file.policy })).objective.after);
        const reached = objectiveList(layout(rowsOf(file)).objective.after);
        reached.forEach((part, i) => expect(part).toBeLessThanOrEqual(wanted[i]!));
        judgeCalm(file, runToRest(file));
      });
      await fc.assert(property, { seed: SEED, numRuns: scaled(40), endOnFailure: true });
    },
  );
});
