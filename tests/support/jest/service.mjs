import { expect, jest, test } from '@jest/globals';
import { startTestCluster } from 'evenkeel/testing';

test('a shard moves, and a router follows it', async () => {
  const cluster = await startTestCluster({ leaseMs: 60_000, timeoutMs: 60_000 });
  const resources = { jobs: { shards: 4 } };
  await cluster.join({ id: 'w1', resources });
  const w2 = await cluster.join({ id: 'w2', resources });
  await cluster.move('jobs', 'a', 'w2');
  const router = await cluster.router();
  expect(await router.send('jobs', 'a', ({ leader }) => w2.run('jobs', 'a', () => leader))).toBe('w2');
  jest.useFakeTimers();
  await expect(cluster.settled()).rejects.toThrow('timers of this test are fake');
  await expect(startTestCluster()).rejects.toThrow('timers of this test are fake');
  jest.useRealTimers();
  await cluster.close();
}, 120_000);
