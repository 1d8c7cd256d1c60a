import { expect, it } from 'vitest';
import type { Assignment, PlacementSnapshot, Policy } from '../../../placement/index.ts';
import { layout } from '../../../placement/layout/index.ts';
import { ZONE_POLICIES } from '../../../placement/model/index.ts';
import { scaled } from '../../support/scale.ts';
import { dice } from '../support/random-cluster.ts';
import { SEED } from '../support/seed.ts';
import { cluster, place } from './support.ts';

const NOISE = 0.02;
const SMALL_NOISE = 0.005;
const TOLERANCE = 10;

/** A level cluster with uneven zones, weights and caps, and with enough shards on each broker to level their bytes. */
function levelCluster(roll: (below: number) => number): PlacementSnapshot {
  const zones = [[4, 3, 3], [6, 3, 3], [4, 1, 1], [2, 2], [5, 2], [7]][roll(6)]!;
  const hasZones = zones.length > 1;
  const [hasWeights, hasCaps] = [roll(2) === 0, roll(3) === 0];
  const brokers = zones.flatMap((count, z) =>
    Array.from({ length: count }, (_, n) => ({
      id: `z${z}b${n}`,
      zone: hasZones ? `z${z}` : null,
      weight: hasWeights ? 1 + roll(3) : 1,
      cap: hasCaps && count > 2 && n === 0 ? 30 + roll(20) : null,
    })),
  );
  const shards = [2, 3, 60][roll(3)]!;
  const resources = Array.from({ length: 240 / shards }, (_, r) => ({ name: `r${r}`, shards, factor: 3 }));
  return place(cluster(brokers, resources, { zonePolicy: ZONE_POLICIES[roll(3)]! })).end;
}

/** Walks to the end of the layout, and keeps the measures. */
function settled(rows: PlacementSnapshot): PlacementSnapshot {
  const aims = new Map(
    layout(rows).aims.map(({ shard, leader, replicas }) => [shard, { leader, replicas, inSync: replicas }]),
  );
  return { ...rows, assignments: rows.assignments.map((row) => ({ ...row, ...aims.get(row.shard) })) };
}

const withPolicy = (rows: PlacementSnapshot, policy: Partial<Policy>) => ({
  ...rows,
  policy: { ...rows.policy, ...policy },
});

it.each([
  ['sizeBytes', 'sizeTolerance'],
  ['load', 'loadTolerance'],
] as const)(
  `noise in %s moves nothing, under any zones, caps and weights (${scaled(20)} clusters, seed ${SEED})`,
  (field, tolerance) => {
    for (let seed = SEED; seed < SEED + scaled(20); seed++) {
      const roll = dice(Math.imul(seed, 0x85ebca6b));
      const measured = (rows: PlacementSnapshot, of: (row: Assignment) => number) => ({
        ...rows,
        assignments: rows.assignments.map((row) => ({ ...row, [field]: Math.round(of(row)) })),
      });
      const start = measured(levelCluster(roll), () => 1e6 * Math.exp(roll(2_000) / 1_000));
      // Levelled to half of the tolerance, every broker has room for the noise.
      const level = withPolicy(settled(withPolicy(start, { [tolerance]: TOLERANCE / 2 })), {
        [tolerance]: TOLERANCE,
      });
      for (let round = 0; round < 2; round++) {
        const made = layout(measured(level, (row) => row[field]! * (1 + (NOISE * (roll(201) - 100)) / 100)));
        expect(made.aims, `seed ${seed}`).toEqual([]);
        if (field === 'sizeBytes')
          expect(
            made.conflicts.filter((each) => 'rule' in each && each.rule === 'size'),
            `seed ${seed}`,
          ).toEqual([]);
      }
    }
  },
);

it(`a broker that was relieved has room for noise in sizes (${scaled(20)} clusters, seed ${SEED})`, () => {
  let relieved = 0;
  for (let seed = SEED; seed < SEED + scaled(20); seed++) {
    const roll = dice(Math.imul(seed, 0x85ebca6b));
    const sized = (rows: PlacementSnapshot, of: (row: Assignment) => number) => ({
      ...rows,
      assignments: rows.assignments.map((row) => ({ ...row, sizeBytes: Math.round(of(row)) })),
    });
    const start = sized(withPolicy(levelCluster(roll), { sizeTolerance: TOLERANCE }), (row) =>
      row.leader === 'z0b1' ? 2e6 + roll(2e6) : 1e6 + roll(1e6),
    );
    const level = settled(start);
    if (layout(start).aims.length > 0) relieved++;
    const noisy = sized(level, (row) => row.sizeBytes! * (1 + (SMALL_NOISE * (roll(201) - 100)) / 100));
    expect(layout(noisy).aims, `seed ${seed}`).toEqual([]);
  }
  expect(relieved).toBeGreaterThan(0);
});
