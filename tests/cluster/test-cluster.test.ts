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

  /** A test without a failover takes a lease that no slow machine loses. */
  async function start(leaseMs = 60_000) {
    log.length = 0;
    cluster = await startTestCluster({ leaseMs, timeoutMs: 60_000 });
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

  it('kills a worker without a call of its handlers, and lets its id join again', async () => {
    await start(2_000);
    const [w1, w2] = [await join('w1'), await join('w2')];
    await cluster.settled();
    log.length = 0;
    cluster.kill('w1');
    expect([await shares(w1, w2), log.filter((line) => line.startsWith('w1')), w1.state]).toEqual([
      [0, 6],
      [],
      'stopped',
    ]);
    expect(await shares(await join('w1'), w2)).toEqual([3, 3]);
    expect(() => cluster.kill('w9')).toThrow('no worker named w9');
  });

  it('cuts a worker off, and lets it return', async () => {
    await start(2_000);
    const [w1, w2] = [await join('w1'), await join('w2')];
    await cluster.settled();
    const reconnect = cluster.cutOff('w1');
    expect([await shares(w1, w2), w1.state, log.includes('w1 lost')]).toEqual([[0, 6], 'withoutLease', true]);
    reconnect();
    expect(await shares(w1, w2)).toEqual([3, 3]);
  });

  it('shows two owners of a non-exclusive shard while one is cut off', async () => {
    await start(2_000);
    const sessions = (id: string) =>
      cluster.join({ id, resources: { sessions: { shards: 2, exclusive: false } } });
    const [w1, w2] = [await sessions('w1'), await sessions('w2')];
    await cluster.settled();
    const reconnect = cluster.cutOff('w1');
    expect([await shares(w1, w2), w1.shards()[0]?.sure]).toEqual([[1, 2], false]);
    reconnect();
    expect(await shares(w1, w2)).toEqual([1, 1]);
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
