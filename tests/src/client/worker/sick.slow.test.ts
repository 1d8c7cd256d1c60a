import { describe, expect, it } from 'vitest';
import { joinCluster, type WorkerOptions } from '../../../../src/client/index.ts';
import { sleep } from '../../../../src/platform/waits.ts';
import { ServiceWorld } from '../../../support/worlds/service-world.ts';

const fail = (): never => {
  throw new Error('no database');
};

async function health(world: ServiceWorld) {
  const { checks } = await world.call('cluster.health', {});
  return Object.fromEntries(checks.filter(({ ok }) => !ok).map(({ name, detail }) => [name, detail]));
}

/** Advances the time, and returns for how long some shard had no owner among the workers. */
async function unownedMs(world: ServiceWorld, workers: () => { shards(): unknown[] }[], forMs: number) {
  let total = 0;
  for (let ms = 0; ms < forMs; ms += 200) {
    await world.advance(200);
    if (workers().reduce((sum, worker) => sum + worker.shards().length, 0) < 8) total += 200;
  }
  return total;
}

describe('a worker whose handlers fail', () => {
  it('loses its shards and gets no others during its back-off, which a restart ends', async () => {
    const world = await ServiceWorld.start();
    let lost = 0;
    const onShard: WorkerOptions['onShard'] = ({ signal }) => signal.addEventListener('abort', () => lost++);
    const [bad, good] = [
      await world.worker('bad', { onShard: fail }),
      await world.worker('good', { onShard }),
    ];
    await world.advance(4_000);
    expect(good.shards()).toHaveLength(8);
    await world.advance(7_000);
    expect(lost).toBe(0);
    expect(await health(world)).toEqual({ workers: expect.stringContaining('handlers have failed on bad') });
    await world.outcome(bad.close());
    const mended = await world.worker('bad');
    await world.until('its share', () => mended.shards().length === 4);
    expect(await health(world)).toEqual({});
  });

  it('is named again as soon, if it gets its shards back as the last worker', async () => {
    const world = await ServiceWorld.start();
    const [good] = [await world.worker('good'), await world.worker('bad', { onShard: fail })];
    await world.advance(4_000);
    await world.outcome(good.close());
    await world.advance(2_500);
    expect(await health(world)).toMatchObject({
      leaders: expect.stringContaining('8 shards without a serving leader'),
    });
  });

  it('keeps the shards that it serves, while one that fails everywhere is named and stays', async () => {
    const world = await ServiceWorld.start();
    const starts: number[] = [];
    let isBroken = true;
    const onShard: WorkerOptions['onShard'] = ({ shard }) =>
      shard === 3 && isBroken ? fail() : starts.push(shard);
    const workers = [];
    for (const id of ['a', 'b', 'c', 'd']) workers.push(await world.worker(id, { onShard }));
    const router = await world.router();
    await world.advance(10_000);
    const { assignment } = await world.call('shard.explain', { shard: 'stream:jobs/3' });
    expect(assignment?.failed?.on).toHaveLength(3);
    await world.advance(10_000);
    expect((await world.call('shard.explain', { shard: 'stream:jobs/3' })).assignment?.epoch).toBe(
      assignment?.epoch,
    );
    expect(starts.length).toBeLessThanOrEqual(7 + 2);
    expect(await health(world)).toMatchObject({
      leaders: expect.stringContaining('1 shard without a serving leader'),
      workers: expect.stringContaining('stream:jobs/3 has failed on'),
    });
    await expect(world.call('resolve', { name: 'jobs', shard: 3 })).rejects.toThrow('its handler fails');
    const routed = () => new Set(Array.from({ length: 100 }, (_, n) => router.route('jobs', `k${n}`)?.shard));
    expect(routed()).not.toContain(3);
    isBroken = false;
    await world.advance(20_000);
    expect(routed()).toContain(3);
    expect(await health(world)).not.toHaveProperty('leaders');
  });
});

it('a worker whose onActivate hangs loses its shards', async () => {
  const world = await ServiceWorld.start();
  const stuck = await world.worker('stuck', {
    activateMs: 2_000,
    handOverMs: 100,
    onActivate: () => new Promise(() => {}),
  });
  const good = await world.worker('good');
  await world.advance(4_000);
  expect(good.shards().length).toBeGreaterThan(4);
  await world.advance(1_000);
  expect(good.shards()).toHaveLength(8);
  expect(stuck.errors[0]?.message).toContain('activateMs');
});

it('two processes that register one id in one entry do not both join', async () => {
  const world = await ServiceWorld.start();
  await world.workers(['first']);
  const join = (id: string, host: string) =>
    joinCluster({
      ...world.connection(world.process(host)),
      id,
      resources: { jobs: { shards: 8 } },
      onError() {},
    }).catch(() => null);
  const others = Array.from({ length: 6 }, (_, n) => join(`w${n}`, `w${n}`));
  const twins = await world.outcome(
    Promise.all(Array.from({ length: 6 }, (_, n) => join('twin', `twin${n}`))),
  );
  await world.outcome(Promise.all(others));
  await world.advance(5_000);
  expect(twins.filter((twin) => twin?.state === 'serving')).toHaveLength(1);
});

describe('a worker that crashes', () => {
  it.each([
    ['its own id', () => 'loop'],
    ['a new id each time', (n: number) => `loop${n}`],
  ])('again and again under %s costs one outage', async (_, idOf) => {
    const world = await ServiceWorld.start();
    const good = await world.worker('good');
    let totalMs = 0;
    for (let n = 0; n < 15; n++) {
      const loop = await world.worker(idOf(n), { reportDeath: false });
      const ms = await unownedMs(world, () => [good, loop], 1_200);
      if (n > 0) totalMs += ms;
      loop.process.kill();
      totalMs += await unownedMs(world, () => [good], 200);
    }
    expect(totalMs).toBeGreaterThan(4_000);
    expect(totalMs).toBeLessThan(7_000);
    const mended = await world.worker(idOf(15));
    await world.advance(121_000);
    await world.until('its share', () => mended.shards().length === 4);
  });

  it('is waited for from its last heartbeat, not from its restart', async () => {
    const world = await ServiceWorld.start();
    const [a, b] = await world.workers(['a', 'b']);
    b.process.kill();
    await world.advance(3_500);
    const again = await world.worker('b', { reportDeath: false });
    expect(await unownedMs(world, () => [a, again], 6_000)).toBeLessThan(3_400);
  });

  it('is named if no other runs, unlike a service that was scaled to zero', async () => {
    const world = await ServiceWorld.start();
    const [first] = await world.workers(['a']);
    await world.outcome(first.close());
    await world.advance(1_000);
    expect(await health(world)).toEqual({});
    const again = await world.worker('a');
    expect(await unownedMs(world, () => [again], 2_000)).toBeLessThan(1_000);
    again.process.kill();
    await world.advance(8_000);
    expect(await health(world)).toEqual({
      leaders: expect.stringContaining('no worker runs its resource: start a worker'),
      workers: expect.stringContaining('the last did not stop cleanly: start a worker'),
    });
  });
});

describe('a slow hand-over', () => {
  it('gets all of its handOverMs, and nobody is blamed', async () => {
    const world = await ServiceWorld.start();
    const running = new Set<number>();
    const options: Partial<WorkerOptions> = {
      handOverMs: 30_000,
      async onShard({ shard, signal }) {
        expect(running).not.toContain(shard);
        running.add(shard);
        await new Promise((resolve) => signal.addEventListener('abort', resolve));
        await sleep(old.process.clock, 14_000);
        running.delete(shard);
      },
    };
    const [old] = await world.workers(['old'], options);
    const next = await world.worker('next', options);
    await world.advance(13_000);
    expect(await health(world)).toEqual({});
    await world.advance(2_000);
    expect([old.shards().length, next.shards().length, ...old.errors, ...next.errors]).toEqual([4, 4]);
  });
});
