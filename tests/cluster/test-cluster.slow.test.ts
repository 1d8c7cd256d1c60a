import { afterEach, describe, expect, it } from 'vitest';
import { startTestCluster, type TestCluster } from '../../src/testing/index.ts';
import { until } from '../support/processes/cluster.ts';

const resources = { jobs: { shards: 6 } };

describe('a test cluster', () => {
  let cluster: TestCluster;
  const log: string[] = [];
  const join = (id: string) =>
    cluster.join({
      id,
      resources,
      // The options of a real deployment are replaced.
      tokenFile: '/no/such/token',
      clusterId: 'production',
      onDeactivate: ({ signal }) => log.push(`${id} ${signal.aborted ? 'lost' : 'handed over'}`),
    });
  const shares = async (...workers: { shards(): unknown[] }[]) => {
    await cluster.settled();
    return workers.map((worker) => worker.shards().length);
  };

  /** No slow machine loses this lease. The tests with a failover are in `tests/src/testing/`, in virtual time. */
  async function start() {
    log.length = 0;
    cluster = await startTestCluster({ leaseMs: 60_000, timeoutMs: 60_000 });
  }

  afterEach(() => cluster.close());

  it('keeps a moved shard in place until the workers change', async () => {
    await start();
    const [w1, w2] = [await join('w1'), await join('w2')];
    expect(await shares(w1, w2)).toEqual([3, 3]);
    for (const { shard } of w1.shards()) await cluster.move('jobs', shard, 'w2');
    await cluster.move('jobs', 'a', 'w1');
    expect([await shares(w1, w2), w1.owns('jobs', 'a') !== null]).toEqual([[1, 5], true]);
    await w2.close();
    expect(await shares(w1, await join('w3'))).toEqual([3, 3]);
    expect(log).not.toContain('w2 lost');
  });

  it('runs a singleton on one worker, and on the other after the first has gone', async () => {
    await start();
    const running = new Set<string>();
    const scheduler = (id: string) =>
      cluster.join({
        id,
        resources: { scheduler: { shards: 1 } },
        onActivate: () => running.add(id),
        onDeactivate: () => running.delete(id),
      });
    const first = await scheduler('w1');
    await cluster.settled();
    await scheduler('w2');
    await cluster.settled();
    expect([...running]).toEqual(['w1']);
    await first.close();
    await cluster.settled();
    expect([...running]).toEqual(['w2']);
  });
});

it('a test cluster says why it does not settle', async () => {
  const cluster = await startTestCluster({ timeoutMs: 200, leaseMs: 60_000 });
  const worker = await cluster.join({
    id: 'w1',
    resources: { one: { shards: 1 } },
    onActivate: () => new Promise(() => {}),
  });
  await until('the shard', async () => worker.shards().length === 1);
  await expect(cluster.settled()).rejects.toThrow('within 200 ms: w1 has not activated stream:one/0');
  await cluster.close();
});
