import { expect, test } from 'vitest';
import { drawPlan, runPlan, SERVER_TARGET } from '../../../sim/index.ts';

test('a quorum that is restored after failovers and drains loses no record', async () => {
  const plan = drawPlan(1, { brokers: true, only: ['quorumRestored', 'brokerKill', 'drain'] });
  const { failure, committed } = await runPlan(plan, SERVER_TARGET);
  expect(failure).toBeNull();
  expect(committed).toBeGreaterThan(1e12);
});
