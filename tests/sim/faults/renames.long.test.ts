import { expect, test } from 'vitest';
import { drawPlan, runPlan, SERVER_TARGET } from '../../../sim/index.ts';

test('no record is lost while resources swap names, brokers crash and shards move', async () => {
  const { failure, records } = await runPlan(
    drawPlan(1, { brokers: true, only: ['rename', 'brokerKill', 'drain'] }),
    SERVER_TARGET,
  );
  expect(failure).toBeNull();
  expect(records).toBeGreaterThan(20);
});
