import { expect, it } from 'vitest';
import { KeyedService } from '../../../support/worlds/keyed-service.ts';

const start = (keys = 20) =>
  KeyedService.start({
    keys,
    workers: 3,
    shards: 24,
    pool: 10,
    more: { unload: undefined, idleMs: 600_000 },
  });
const dampingsOf = async ({ world }: KeyedService) =>
  (await world.call('history.list', { event: 'damping_began' })).items;

/** Each worker is asked for 12 new keys a second. From now on, a slow one can load 5. */
async function slowDown(isSlow: (worker: string) => boolean) {
  const service = await start();
  let next = 0;
  service.callEvery(28, () => `new-${next++}`);
  await service.world.advance(15_000);
  service.extraMs = (worker) => (isSlow(worker) ? 2_000 : 0);
  return service;
}

it('a worker whose store has become too slow for its callers loses its shards, until the store is quick again', async () => {
  const service = await slowDown((worker) => worker === 'w1');
  await service.world.advance(45_000);
  expect(service.shares).toEqual([0, 12, 12]);
  service.extraMs = () => 0;
  await service.untilShares([8, 8, 8]);
});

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

it('health fails while a backlog makes callers wait 10 s, and passes once it is gone', async () => {
  const service = await start();
  service.queryMs = 1_000;
  for (let n = 0; n < 750; n++) void service.add(`new-${n}`);
  await service.world.advance(15_000);
  expect(await service.check('requests')).toMatchObject({
    ok: false,
    detail: expect.stringMatching(/^callers wait 1\d s for keys of stream:jobs to load on w1, w2, w3/),
  });
  await service.world.advance(20_000);
  expect([await dampingsOf(service), (await service.check('requests'))?.ok ?? true]).toEqual([[], true]);
});
