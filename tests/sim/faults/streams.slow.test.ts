import { expect, it } from 'vitest';
import { drawPlan, runPlan, SERVER_TARGET } from '../../../sim/index.ts';

it.each([1, 2, 3, 4, 5, 6, 7, 8])(
  'copies catch up and moves end under busy producers, in seed %i',
  async (seed) => {
    const result = await runPlan(drawPlan(seed, { brokers: true, only: ['busyStreams'] }), SERVER_TARGET);
    expect(result.failure).toBeNull();
    expect(result.virtualMs).toBeGreaterThan(20_000);
  },
);
