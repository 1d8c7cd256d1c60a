import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { stateByKey, type WorkerOptions } from '../../../src/client/index.ts';
import { buildTestCluster, type TestCluster } from '../../../src/testing/test-cluster.ts';
import { ServerWorld } from '../../support/worlds/server-world.ts';

describe('a test cluster', () => {
  let world: ServerWorld;
  let cluster: TestCluster;
  const log: string[] = [];
  const join = (id: string, resources: WorkerOptions['resources'] = { jobs: { shards: 6 } }) =>
    world.outcome(
      cluster.join({
        id,
        resources,
        random: world.process(id).random,
        onDeactivate: ({ signal }) => log.push(`${id} ${signal.aborted ? 'lost' : 'handed over'}`),
      }),
    );
  const shares = async (...workers: { shards(): unknown[] }[]) => {
    await world.outcome(cluster.settled());
    return workers.map((worker) => worker.shards().length);
  };

  beforeEach(async () => {
    log.length = 0;
    world = new ServerWorld();
    const life = world.begin('n1', {}, ['n1']);
    await world.until('a leader', () => world.leader([life]) !== undefined);
    const process = world.process('test');
    const node = { address: 'n1:7401', stop: () => life.running.stop() };
    const machine = { clock: process.clock, net: world.network.netOf(process) };
    cluster = await world.outcome(
      buildTestCluster({ ...machine, node, timeoutMs: 30_000, failure: new AbortController().signal }),
    );
  });
  afterEach(() => world.outcome(cluster.close()));

  it('kills a worker without a call of its handlers, and lets its id join again', async () => {
    const [w1, w2] = [await join('w1'), await join('w2')];
    await world.outcome(cluster.settled());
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
    const [w1, w2] = [await join('w1'), await join('w2')];
    await world.outcome(cluster.settled());
    const reconnect = cluster.cutOff('w1');
    expect([await shares(w1, w2), w1.state, log.includes('w1 lost')]).toEqual([
      [0, 6],
      'withoutLease',
      false,
    ]);
    reconnect();
    expect(await shares(w1, w2)).toEqual([3, 3]);
  });

  it('shows two owners of a non-exclusive shard while one is cut off', async () => {
    const sessions = (id: string) => join(id, { sessions: { shards: 2, exclusive: false } });
    const [w1, w2] = [await sessions('w1'), await sessions('w2')];
    await world.outcome(cluster.settled());
    const reconnect = cluster.cutOff('w1');
    expect([await shares(w1, w2), w1.shards()[0]?.sure]).toEqual([[1, 2], false]);
    reconnect();
    expect(await shares(w1, w2)).toEqual([1, 1]);
  });

  it("runs a worker's check, and takes the shards from a worker whose check fails", async () => {
    const cutOff = new Set<string>();
    const joinWithCheck = (id: string) =>
      world.outcome(
        cluster.join({
          ...{ id, resources: { jobs: { shards: 6 } }, random: world.process(id).random, onError: () => {} },
          ...stateByKey({ load: () => 0, clock: world.process(id).clock }),
          check: () => !cutOff.has(id),
        }),
      );
    const workers = [await joinWithCheck('w1'), await joinWithCheck('w2')];
    expect(await shares(...workers)).toEqual([3, 3]);
    for (const key of 'abcdefghijkl') {
      const owner = workers.find((worker) => worker.owns('jobs', key) !== null)!;
      await world.outcome(owner.run('jobs', key, ({ state }) => state.use(key, () => {})));
    }
    cutOff.add('w1');
    await world.advance(18_000);
    expect(workers.map((worker) => worker.shards().length)).toEqual([0, 6]);
  });
});
