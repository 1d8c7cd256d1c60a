import { expect, it } from 'vitest';
import { planFile, type ClusterFile } from '../../../../placement/index.ts';
import { sizeClassesOf } from '../../../../placement/layout/input/sizes.ts';
import { assignment, broker, brokers, clusterOf, resource } from '../../support/rows.ts';
import { levelCluster, skewed } from '../../support/skewed.ts';

const sized = (sizes: (number | undefined)[]) =>
  sizes.map((sizeBytes, i) =>
    assignment(`stream:s/${i}`, ['b1'], sizeBytes === undefined ? {} : { sizeBytes }),
  );

it('keeps small sizes apart beside a huge one, and takes an unknown size for the median', () => {
  const [one, two, unknown, huge] = sizeClassesOf(sized([1, 2, undefined, 1e15]));
  expect(one).toBeLessThan(two!);
  expect(two).toBeLessThan(huge!);
  expect(unknown).toBe(two);
});

it('a joining broker gets the smallest shards, and the plan states their bytes', () => {
  const assignments = sized([900, 20, 500, 10, 700, 30]);
  const { moves, layout } = planFile(
    clusterOf({ brokers: brokers('b1', 'b2'), resources: [resource('s', 6)], assignments }),
  );
  expect(moves.map(({ sizeBytes }) => sizeBytes)).toEqual([20, 10, 30]);
  expect(layout?.copyBytes).toBe(60);
});

it('a join with skewed sizes is as level with as many moves, and copies under half the bytes', () => {
  const level = levelCluster({ brokers: 6, streams: 16, shards: 24 });
  const blind: ClusterFile = { ...level, brokers: [...level.brokers, broker('b7', { zone: 'z0' })] };
  const file = skewed(blind, 'sizeBytes', { skew: 1, seed: 1 });
  const sizes = new Map(file.assignments.map(({ shard, sizeBytes }) => [shard, sizeBytes!]));
  const { moves, layout: without } = planFile(blind);
  const { layout } = planFile(file);
  expect(layout).toMatchObject({
    objective: without?.objective,
    leaderMoves: without?.leaderMoves,
    copies: without?.copies,
  });
  expect(layout?.copyBytes).toBeLessThan(
    moves.reduce((sum, { shard, copies }) => sum + (copies ? sizes.get(shard)! : 0), 0) / 2,
  );
});
