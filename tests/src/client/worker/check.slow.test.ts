import { expect, it } from 'vitest';
import { shardOf } from '../../../../src/client/index.ts';
import { CHECK, KeyedService } from '../../../support/worlds/keyed-service.ts';
import { dampedIn, epochsOf } from '../../../support/worlds/load-scenes.ts';
import { ServiceWorld } from '../../../support/worlds/service-world.ts';

const checkErrorOf = async (world: ServiceWorld, id: string) =>
  (await world.call('broker.show', { id })).broker.checkError;

it.each([
  [
    'throws at once',
    () => {
      throw new Error('no database');
    },
    'no database',
  ],
  ['rejects', () => Promise.reject(new Error('no database')), 'no database'],
  ['returns false', () => false, 'check has returned false'],
  ['hangs', () => new Promise(() => {}), 'check has not returned'],
])('a check that %s is reported after 5 s, and until it passes again', async (_, fail, error) => {
  const world = await ServiceWorld.start();
  let [isBroken, calls] = [false, 0];
  const worker = await world.worker('w1', { check: () => (isBroken ? (calls++, fail()) : undefined) });
  await world.advance(2_000);
  isBroken = true;
  await world.advance(4_500);
  expect(await checkErrorOf(world, 'w1')).toBeUndefined();
  await world.advance(25_500);
  expect(await checkErrorOf(world, 'w1')).toBe(error);
  expect(worker.errors.map(({ message }) => message)).toEqual([`the check of this worker fails: ${error}`]);
  const { checks } = await world.call('cluster.health', {});
  expect(checks.find(({ name }) => name === 'requests')).toMatchObject({
    ok: false,
    detail: expect.stringContaining(error),
  });
  expect({ ready: worker.ready, shards: worker.shards().length }).toEqual({ ready: true, shards: 8 });
  if (error === 'check has not returned') expect(calls).toBeLessThanOrEqual(6);
  isBroken = false;
  await world.advance(8_000);
  expect(await checkErrorOf(world, 'w1')).toBeUndefined();
});

it('a worker is not ready before its check has passed', async () => {
  const world = await ServiceWorld.start();
  let isUp = false;
  const worker = await world.worker('w1', { check: () => isUp });
  await world.advance(20_000);
  expect(worker.ready).toBe(false);
  isUp = true;
  await world.until('the worker to be ready', () => worker.ready);
});

it.each(['refuses', 'hangs'] as const)(
  'a worker whose store %s gives up its empty shards, and serves its unsaved values without a pause',
  async (effect) => {
    const service = await KeyedService.start({
      keys: 6,
      workers: 2,
      shards: 32,
      check: true,
      more: { idleMs: 600_000 },
    });
    const sick = service.workers[0]!;
    const withValues = new Set(service.keys.map((key) => shardOf(key, 32)));
    const full = sick.shards().filter(({ shard }) => withValues.has(shard));
    expect(full.length).toBeGreaterThan(0);
    service.trouble = (worker) => (worker === sick.id ? effect : null);
    service.callEvery(100);
    await service.world.advance(20_000);
    for (let second = 0; second < 70; second++) {
      expect(sick.shards()).toEqual(full);
      await service.world.advance(1_000);
    }
    service.trouble = () => null;
    await service.untilShares([16, 16]);
    expect(await service.countLost()).toBe(0);
  },
);

it('a check that is wrong on all workers moves nothing, also if only some of them load keys', async () => {
  const service = await KeyedService.start({ keys: 40, workers: 2, check: true });
  const before = epochsOf(service);
  const keys = Array.from({ length: 2_000 }, (_, n) => `new-${n}`).filter((key) =>
    service.workers[0]!.owns('jobs', key),
  );
  service.trouble = (_, key) => (key === CHECK ? 'refuses' : null);
  service.callEvery(200, () => keys.pop()!);
  await service.world.advance(40_000);
  expect({ damped: await dampedIn(service), epochs: epochsOf(service) }).toEqual({
    damped: [],
    epochs: before,
  });
});

it.each(['refuses', 'hangs'] as const)(
  'the end of an outage for all, in which the store %s, moves nothing',
  async (effect) => {
    const service = await KeyedService.start({ keys: 40, workers: 4, check: true });
    const before = epochsOf(service);
    for (const outageMs of [7_000, 18_300, 31_600]) {
      service.trouble = () => effect;
      await service.world.advance(outageMs);
      service.trouble = () => null;
      await service.world.advance(15_000);
    }
    expect({ damped: await dampedIn(service), epochs: epochsOf(service) }).toEqual({
      damped: [],
      epochs: before,
    });
  },
);

it('an outage of one worker that ends before the verdict moves nothing', async () => {
  const service = await KeyedService.start({ keys: 40, workers: 2, check: true });
  const before = epochsOf(service);
  service.trouble = (worker) => (worker === 'w1' ? 'refuses' : null);
  await service.world.advance(13_000);
  service.trouble = () => null;
  await service.world.advance(30_000);
  expect({ damped: await dampedIn(service), epochs: epochsOf(service) }).toEqual({
    damped: [],
    epochs: before,
  });
});
