import { expect, it } from 'vitest';
import { scaled } from '../../../support/scale.ts';
import { dice } from '../../support/random-cluster.ts';
import { SEED } from '../../support/seed.ts';
import { levelCluster, movesOfTwoLayouts, skewed } from '../../support/skewed.ts';

it(`a second layout of a cluster with skewed loads moves nothing (seed ${SEED})`, () => {
  let moves = 0;
  for (let seed = SEED; seed < SEED + scaled(20); seed++) {
    const roll = dice(2 * seed);
    const size = { brokers: 3 * (1 + roll(12)), streams: 1 + roll(12), shards: 4 + roll(60) };
    const settings = seed % 2 === 0 ? { durable: false, replicationFactor: 1 } : {};
    const level = levelCluster(size, { loadTolerance: 5 * roll(3) }, settings);
    const { first, second } = movesOfTwoLayouts(skewed(level, 'load', { skew: 0.5 + roll(8) / 10, seed }));
    expect(second, `seed ${seed}`).toBe(0);
    moves += first;
  }
  expect(moves).toBeGreaterThan(0);
});
