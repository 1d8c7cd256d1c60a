import { expect, test } from 'vitest';
import { drawPlan, SERVER_KIT } from '../../sim/index.ts';
import { play } from './judge.ts';

test('no record is lost while resources swap names, brokers crash and shards move', async () => {
  const { failure, records } = await play(
    drawPlan(1, { brokers: true, only: ['rename', 'brokerKill', 'drain'] }),
    SERVER_KIT,
  );
  expect(failure).toBeNull();
  expect(records).toBeGreaterThan(20);
});
