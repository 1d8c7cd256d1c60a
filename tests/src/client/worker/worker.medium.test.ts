import { describe, expect, it } from 'vitest';
import { joinCluster, shardOf } from '../../../../src/client/index.ts';
import { sleep } from '../../../../src/platform/waits.ts';
import { ServiceWorld } from '../../../support/worlds/service-world.ts';

const KEYS = Array.from({ length: 60 }, (_, i) => `key-${i}`);
const aborted = (signal: AbortSignal) => new Promise((resolve) => signal.addEventListener('abort', resolve));

const failedChecks = async (world: ServiceWorld) =>
  (await world.call('cluster.health')).checks.filter(({ ok }) => !ok);

describe('workers', () => {
  it('create their resource, share its shards, and own each key once', async () => {
    const world = await ServiceWorld.start();
    const workers = await world.workers(['w1', 'w2']);
    for (const key of KEYS) {
      const owned = workers.flatMap((worker) => worker.owns('jobs', key) ?? []);
      expect(owned).toMatchObject([{ resource: 'jobs', shard: shardOf(key, 8) }]);
    }
    expect(await failedChecks(world)).toEqual([]);
    expect(workers.flatMap(({ errors }) => errors)).toEqual([]);
    expect(() => workers[0].owns('job', 'a')).toThrow('this worker works on jobs, not on job');
  });

  it('share a cluster with another service and with brokers, each level by itself', async () => {
    const world = await ServiceWorld.start();
    await world.broker('b1');
    await world.call('resource.create', { name: 'orders', shards: 5, replicationFactor: 1 });
    await world.workers(['w1', 'w2']);
    await world.workers(['c1', 'c2', 'c3'], {
      resources: { 'cache:carts': { shards: 3 }, mail: { shards: 6 } },
    });
    await world.call('resource.create', { name: 'later', shards: 4, durable: false });
    await world.advance(30_000);
    const { items } = await world.call('shard.list');
    const holders = (prefix: string) =>
      items
        .flatMap(({ shard, replicas }) => (shard.startsWith(prefix) ? replicas : []))
        .sort()
        .join();
    expect(holders('stream:orders')).toBe('b1,b1,b1,b1,b1');
    expect(holders('stream:later')).toBe('b1,b1,b1,b1');
    expect(holders('stream:jobs')).toBe('w1,w1,w1,w1,w2,w2,w2,w2');
    expect(holders('stream:mail')).toBe('c1,c1,c2,c2,c3,c3');
    expect(holders('cache:carts')).toBe('c1,c2,c3');
    expect(await failedChecks(world)).toEqual([]);
    expect(await world.call('placement.levels')).toMatchObject({
      maxLeaderSpreadPerResource: 0,
      leaderSpreadTotal: 0,
    });
  });

  it('hand their shards over on close, each once its handler has returned', async () => {
    const world = await ServiceWorld.start();
    const { clock } = world.process('handlers');
    const running = new Set<number>();
    const overlaps: number[] = [];
    const [w1, w2] = await world.workers(['w1', 'w2'], {
      async onShard({ shard, signal }) {
        if (running.has(shard)) overlaps.push(shard);
        running.add(shard);
        await aborted(signal);
        await sleep(clock, 2_000);
        running.delete(shard);
      },
    });
    const before = w1.shards();
    await world.outcome(w1.close());
    await world.advance(50);
    expect(w1.shards()).toEqual([]);
    expect(w2.shards()).toHaveLength(8);
    for (const { shard, epoch } of before)
      expect(w2.shards().find((now) => now.shard === shard)?.epoch).toBeGreaterThan(epoch);
    await world.outcome(w2.close());
    expect([overlaps, [...running], w1.errors, w2.errors]).toEqual([[], [], [], []]);
  });

  it('leave a moving shard without an owner only while messages travel and disks sync', async () => {
    const world = await ServiceWorld.start();
    const [w1, w2] = await world.workers(['w1', 'w2']);
    const { shard, signal } = w1.shards()[0]!;
    let abortedAtMs = 0;
    signal.addEventListener('abort', () => (abortedAtMs = world.world.nowMs));
    await world.call('move.start', { shard: `jobs/${shard}`, role: 'leader', to: 'w2' });
    await world.until('the new owner', () => w2.shards().some((owned) => owned.shard === shard));
    expect(world.world.nowMs - abortedAtMs).toBeLessThan(30);
  });

  it('wait no longer than handOverMs for a handler that ignores its signal', async () => {
    const world = await ServiceWorld.start();
    const [w1, w2] = await world.workers(['w1', 'w2'], {
      handOverMs: 300,
      onShard: () => new Promise(() => {}),
    });
    const beganAtMs = world.world.nowMs;
    await world.outcome(w1.close());
    await world.until('the hand-over', () => w2.shards().length === 8);
    expect(world.world.nowMs - beganAtMs).toBeLessThan(1_000);
    expect(w1.errors[0]?.message).toMatch(/has not returned 300 ms after its signal aborted/);
  });

  it('own nothing after a pause past the lease, before any timer has run', async () => {
    const world = await ServiceWorld.start();
    const [w1, w2] = await world.workers(['w1', 'w2']);
    const before = w1.shards();
    w1.process.stall();
    await world.until('the failover', () => w2.shards().length === 8);
    expect(KEYS.filter((key) => w1.owns('jobs', key))).toEqual([]);
    w1.process.resume(false);
    await world.advance(1);
    expect(before.every(({ signal }) => signal.aborted)).toBe(true);
    await world.until('its return', () => w1.shards().length === 4);
  });

  it('abort their signals before the lease ends, report it, and go on once the cluster is back', async () => {
    const world = await ServiceWorld.start();
    const [w1] = await world.workers(['w1']);
    const before = w1.shards();
    for (const { process } of world.nodes) process.stall();
    const stalledAtMs = world.world.nowMs;
    await world.until('aborts', () => before.every(({ signal }) => signal.aborted));
    expect(world.world.nowMs - stalledAtMs).toBeLessThanOrEqual(3_500);
    await world.advance(10_000);
    expect(w1.errors).toMatchObject([{ code: 'unreachable', message: expect.stringMatching(/lease/) }]);
    for (const { process } of world.nodes) process.resume(true);
    await world.until('its shards', () => w1.shards().length === 8);
  });

  it('get their shards back at higher epochs after kill -9 and a restart', async () => {
    const world = await ServiceWorld.start();
    const [first] = await world.workers(['w1']);
    const before = new Map(first.shards().map(({ shard, epoch }) => [shard, epoch]));
    first.process.kill();
    const second = await world.worker('w1', { reportDeath: false });
    await world.until('a shard', () => second.shards().length > 0);
    expect(first.shards()).toEqual([]);
    await world.until('all shards', () => second.shards().length === 8);
    for (const { shard, epoch } of second.shards()) expect(epoch).toBeGreaterThan(before.get(shard)!);
  });

  it('retry a handler that throws, with growing pauses, and then pass its shard on', async () => {
    const world = await ServiceWorld.start();
    const cause = new Error('no disk');
    const w1 = await world.worker('w1', {
      onShard({ shard }) {
        if (shard === 3) throw cause;
      },
    });
    await world.until('three failures', () => w1.errors.length === 3);
    expect(w1.errors.map(({ message }) => message)).toEqual(
      [500, 1000, 2000].map((ms) => `the handler of jobs/3 failed, and is called again in ${ms} ms: no disk`),
    );
    expect(w1.errors[0]?.cause).toBe(cause);
    expect(w1.shards().map(({ shard }) => shard)).not.toContain(3);
    const w2 = await world.worker('w2');
    await world.until('a new owner', () => w2.shards().some(({ shard }) => shard === 3));
  });

  it('pass on a failing shard although the cluster is level', async () => {
    const world = await ServiceWorld.start();
    const { clock } = world.process('handlers');
    const disk = { isBroken: false };
    const w1 = await world.worker('w1', {
      async onShard({ signal }) {
        while (!signal.aborted && !disk.isBroken) await sleep(clock, 100);
        if (disk.isBroken) throw new Error('no disk');
      },
      resources: { jobs: { shards: 1 } },
    });
    await world.until('the shard', () => w1.shards().length === 1);
    const w2 = await world.worker('w2', { resources: { jobs: { shards: 1 } } });
    await world.advance(20_000);
    expect(w2.shards()).toEqual([]);
    disk.isBroken = true;
    await world.until('a new owner', () => w2.shards().length === 1, 3_000);
    await world.advance(30_000);
    expect(w1.errors).toHaveLength(3);
  });
});

describe('joining', () => {
  it('is refused with the cause if waiting would not help', async () => {
    const world = await ServiceWorld.start();
    await world.worker('w1');
    await world.call('resource.create', { name: 'orders', shards: 8, replicationFactor: 1 });
    const refusals = [
      [{ resources: { jobs: { shards: 9 } } }, 'conflict', 'stream:jobs has 8 shards, not 9'],
      [{ resources: { orders: { shards: 8 } } }, 'conflict', 'stream:orders exists, but not for workers'],
      [{ resources: { 'my jobs': { shards: 8 } } }, 'invalid_argument', 'is not a valid resource'],
      [{ clusterId: 'other' }, 'wrong_cluster', 'this is cluster test'],
      [{ id: 'w1' }, 'broker_connected', 'could not join within 10000 ms: broker w1 is connected'],
      [{ endpoints: ['nowhere:1'] }, 'unreachable', 'nowhere:1'],
    ] as const;
    for (const [options, code, message] of refusals) {
      await expect(world.worker('w2', options)).rejects.toMatchObject({
        code,
        message: expect.stringContaining(message),
      });
    }
  });

  it.each([
    [{ onshard() {} }, 'onshard is not an option; did you mean onShard?'],
    [{ id: undefined }, 'id is missing'],
    [{ resources: ['jobs'] }, 'resources must be an object such as { jobs: { shards: 256 } }'],
    [{ resources: {} }, 'resources is empty'],
    [
      { resources: { jobs: { shards: 0 } } },
      'resources.jobs: shards must be a whole number from 1 to 100000',
    ],
    [{ resources: { a: { shards: 1 }, 'stream:a': { shards: 1 } } }, 'names stream:a twice'],
  ])('names mistake %# in the options', async (wrong, message) => {
    const options = { id: 'w1', resources: { jobs: { shards: 8 } }, ...wrong };
    await expect(joinCluster(options as never)).rejects.toThrow(message);
  });
});

it('a resource for workers keeps its name, its shards and its label', async () => {
  const world = await ServiceWorld.start();
  await world.worker('w1');
  await expect(world.call('resource.alter', { name: 'jobs', shards: 9 })).rejects.toThrow('cannot change');
  await expect(world.call('resource.alter', { name: 'jobs', constraints: null })).rejects.toThrow(
    'must require evenkeel/worker/stream:jobs=8',
  );
  await expect(world.call('resource.alter', { name: 'jobs', replicationFactor: 2 })).rejects.toThrow(
    'no copies',
  );
  await expect(world.call('resource.rename', { name: 'jobs', to: 'tasks' })).rejects.toThrow(
    'is for workers',
  );
});
