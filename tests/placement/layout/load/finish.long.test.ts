import { expect, it } from 'vitest';
import { SEED } from '../../support/seed.ts';
import { levelCluster, movesOfTwoLayouts, skewed } from '../../support/skewed.ts';

it.each([
  { brokers: 99, streams: 300, shards: 99, durable: true, loadTolerance: 5 },
  { brokers: 60, streams: 2_000, shards: 12, durable: true, loadTolerance: 0 },
  { brokers: 600, streams: 1, shards: 12_000, durable: false, loadTolerance: 10 },
])(
  `a second layout of $brokers brokers with $streams × $shards skewed shards moves nothing (seed ${SEED})`,
  ({ durable, loadTolerance, ...size }) => {
    const level = levelCluster(size, { loadTolerance }, { durable, replicationFactor: durable ? 3 : 1 });
    const { first, second } = movesOfTwoLayouts(skewed(level, 'load', { skew: 0.9, seed: SEED }));
    expect(first).toBeGreaterThan(0);
    expect(second).toBe(0);
  },
);
