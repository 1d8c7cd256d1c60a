import { expect, it } from 'vitest';
import { KeyedService } from '../../../support/worlds/keyed-service.ts';

const start = (keys = 20, loadMs?: number, pool = 10) =>
  KeyedService.start({
    keys,
    workers: 3,
    shards: 24,
    pool,
    more: { save: undefined, idleMs: 600_000, ...(loadMs && { loadMs }) },
  });
const dampingsOf = async ({ world }: KeyedService) =>
  (await world.call('history.list', { event: 'damping_began' })).items;

/** Returns new keys that w1 owns now, and new keys that its peers own. */
function newKeysOfFirstAndOthers({ workers }: KeyedService) {
  const keys = Array.from({ length: 45_000 }, (_, n) => `new-${n}`);
  const isOfFirst = (key: string) => workers[0]!.owns('jobs', key) !== null;
  return [keys.filter(isOfFirst), keys.filter((key) => !isOfFirst(key))] as const;
}

/** Each worker is asked for 12 new keys a second. From now on, a slow one can load 5. */
async function slowDown(isSlow: (worker: string) => boolean) {
  const service = await start();
  let next = 0;
  service.callEvery(28, () => `new-${next++}`);
  await service.world.advance(15_000);
  service.extraMs = (worker) => (isSlow(worker) ? 2_000 : 0);
  return service;
}

it.each([
  [undefined, 0],
  [2_000, 0],
  [2_000, 5],
])(
  'with loadMs %s and %i keys a second for its peers, the busiest worker on a store that is slow for all keeps its shards',
  async (loadMs, others) => {
    const service = await start(20, loadMs);
    const [busy, quiet] = newKeysOfFirstAndOthers(service);
    service.callEvery(40, () => busy.pop()!);
    if (others > 0) service.callEvery(1_000 / others, () => quiet.pop()!);
    await service.world.advance(15_000);
    service.queryMs = 500;
    await service.world.advance(60_000);
    expect(await dampingsOf(service)).toEqual([]);
    expect(service.shares[0]).toBeGreaterThanOrEqual(7);
  },
);

it('a store that has become too slow for all fails health, and gets no worker damped', async () => {
  const service = await slowDown(() => true);
  await service.world.advance(40_000);
  expect((await service.check('requests'))?.ok).toBe(false);
  service.extraMs = () => 0;
  await service.world.advance(20_000);
  expect([await dampingsOf(service), (await service.check('requests'))?.ok ?? true]).toEqual([[], true]);
});

it('a worker that joins, and is asked for more keys than any worker could load, keeps its shards', async () => {
  const service = await start(2_000);
  service.queryMs = 2_000;
  service.callEvery(15);
  await service.join('w4');
  await service.world.advance(60_000);
  expect([await dampingsOf(service), service.shares]).toEqual([[], [6, 6, 6, 6]]);
});

it.each([undefined, 2_000])(
  'with loadMs %s, a new worker in a rush of large keys is not damped because its peers load only small ones',
  async (loadMs) => {
    const service = await start(3_000, loadMs);
    service.extraMs = (_worker, _call, key) => (key.startsWith('new') ? 0 : 1_000);
    let next = 0;
    service.callEvery(30, () => `new-${next++}`);
    service.callEvery(8);
    await service.world.advance(5_000);
    await service.join('w4');
    await service.world.advance(60_000);
    await service.untilShares([6, 6, 6, 6]);
    expect(await dampingsOf(service)).toEqual([]);
  },
);

it('the busiest worker is not damped if one key in ten is slow on all workers', async () => {
  const service = await start(20, 2_000);
  const [busy, quiet] = newKeysOfFirstAndOthers(service);
  service.extraMs = (_worker, _call, key) => (key.endsWith('0') ? 1_800 : 0);
  service.callEvery(14, () => busy.pop()!);
  service.callEvery(35, () => quiet.pop()!);
  await service.world.advance(35_000);
  expect(await dampingsOf(service)).toEqual([]);
});

it('after a pause of the store for all, a worker that has nothing more to load keeps its shards, and health passes a minute later', async () => {
  const service = await start(20, undefined, 2);
  const [waiting, others] = newKeysOfFirstAndOthers(service);
  const endMs = service.clock.now() + 12_000;
  service.extraMs = () => Math.max(100, endMs - service.clock.now());
  service.callEvery(500, () => others.pop()!);
  for (const key of waiting.slice(0, 30)) void service.add(key);
  await service.world.advance(80_000);
  expect([service.shares, (await service.check('requests'))?.ok ?? true]).toEqual([[8, 8, 8], true]);
});

it('a busy worker that works off the backlog of a pause for all keeps its shards', async () => {
  const service = await start(20, 2_000);
  const [busy, quiet] = newKeysOfFirstAndOthers(service);
  const endMs = service.clock.now() + 8_000;
  service.extraMs = () => Math.max(200, endMs - service.clock.now());
  service.callEvery(28, () => busy.pop()!);
  service.callEvery(50, () => quiet.pop()!);
  await service.world.advance(40_000);
  expect([await dampingsOf(service), service.shares]).toEqual([[], [8, 8, 8]]);
});

it('health fails while every load of every worker takes longer than loadMs, and passes afterwards', async () => {
  const service = await start(20, 2_000, Infinity);
  let next = 0;
  service.callEvery(200, () => `new-${next++}`);
  service.callEvery(20);
  service.queryMs = 2_500;
  await service.world.advance(20_000);
  for (let second = 0; second < 10; second++) {
    expect(await service.check('requests')).toMatchObject({
      ok: false,
      detail: expect.stringMatching(/^no worker can load the keys of stream:jobs \(load has/),
    });
    await service.world.advance(1_000);
  }
  service.queryMs = 1;
  await service.world.advance(10_000);
  expect([await dampingsOf(service), (await service.check('requests'))?.ok ?? true]).toEqual([[], true]);
});

it('a shard whose keys make every owner slow moves nothing', async () => {
  const service = await start(20, 2_000);
  const [owned] = newKeysOfFirstAndOthers(service);
  const shardOf = (key: string) => service.workers[0]!.owns('jobs', key)?.shard;
  const heavy = owned.filter((key) => shardOf(key) === shardOf(owned[0]!));
  service.extraMs = (_worker, _call, key) => (key.startsWith('new') ? 1_500 : 0);
  let [light, next] = [0, 0];
  service.callEvery(400, () => `light-${light++}`);
  service.callEvery(135, () => heavy[next++]!);
  for (let second = 0; second < 60; second++) {
    await service.world.advance(1_000);
    expect(service.shares).toEqual([8, 8, 8]);
  }
  expect(await dampingsOf(service)).toEqual([]);
});

it('health fails while a backlog makes callers wait 10 s, and passes a minute after it is gone', async () => {
  const service = await start();
  service.queryMs = 1_000;
  for (let n = 0; n < 750; n++) void service.add(`new-${n}`);
  await service.world.advance(15_000);
  expect(await service.check('requests')).toMatchObject({
    ok: false,
    detail: expect.stringMatching(/^no worker can load the keys of stream:jobs \(load has/),
  });
  await service.world.advance(75_000);
  expect([await dampingsOf(service), (await service.check('requests'))?.ok ?? true]).toEqual([[], true]);
});

/** Deploys a release whose loads take 12 s. Returns the service and the first worker of that release. */
async function deploySlowRelease(queryMs: number, everyMs: number) {
  const service = await start();
  service.queryMs = queryMs;
  let next = 0;
  service.callEvery(everyMs, () => `new-${next++}`);
  await service.world.advance(30_000);
  service.extraMs = (worker) => (worker.startsWith('new') ? 12_000 - queryMs : 0);
  return { service, fresh: await service.join('new1', 'v2') };
}

it.each([20, 80, 400])(
  'a release whose loads return only after their time limit stays halted, with a call every %i ms',
  async (everyMs) => {
    const { service, fresh } = await deploySlowRelease(10, everyMs);
    await service.world.advance(45_000);
    for (let second = 0; second < 90; second++) {
      expect(fresh.ready).toBe(false);
      await service.world.advance(1_000);
    }
    expect((await service.check('requests'))?.detail).toContain('"v2" of stream:jobs is halted');
    service.extraMs = () => 0;
    for (let tens = 0; tens < 30 && !fresh.ready; tens++) await service.world.advance(10_000);
    expect(fresh.ready).toBe(true);
  },
);

it('a pause of the store for all does not end the halt of a slow release', async () => {
  const { service, fresh } = await deploySlowRelease(10, 400);
  await service.world.advance(60_000);
  const endMs = service.clock.now() + 18_000;
  service.extraMs = (worker) => (worker === 'new1' ? 12_000 : Math.max(0, endMs - service.clock.now()));
  for (let second = 0; second < 40; second++) {
    expect(fresh.ready).toBe(false);
    await service.world.advance(1_000);
  }
});

it('a slow release halts although a few keys are as slow in the last release', async () => {
  const service = await start();
  let next = 0;
  service.extraMs = (worker, _call, key) => (worker === 'new1' || /[05]0$/.test(key) ? 12_000 : 0);
  service.callEvery(200, () => `new-${next++}`);
  await service.world.advance(60_000);
  const fresh = await service.join('new1', 'v2');
  await service.world.advance(20_000);
  await service.world.outcome(service.workers[0]!.close());
  await service.world.advance(20_000);
  expect(fresh.ready).toBe(false);
});
