import { describe, expect, it } from 'vitest';
import { stateByKey, type KeyedState } from '../../../../src/client/index.ts';
import { sleep } from '../../../../src/platform/waits.ts';
import { KeyedService } from '../../../support/worlds/keyed-service.ts';
import { ServiceWorld } from '../../../support/worlds/service-world.ts';

describe('a join', () => {
  it('loses no count while the store refuses for a second', async () => {
    const service = await KeyedService.start({ keys: 100 });
    service.trouble = () => 'refuses';
    const joined = service.join('w2');
    await service.world.until('a failed save', () => service.failures > 0).then(() => joined);
    await service.world.advance(1_000);
    service.trouble = () => null;
    await service.untilShares([4, 4]);
    expect([await service.countLost(), service.errors]).toEqual([0, []]);
  });

  it('is not cut short while its saves make progress, and runs a bounded number of them', async () => {
    const service = await KeyedService.start({ keys: 2_000, pool: 2 });
    service.queryMs = 60;
    await service.join('w2');
    await service.untilShares([4, 4]);
    const { items } = await service.world.call('history.list', { limit: 1_000 });
    expect(JSON.stringify(items)).not.toContain('abandon');
    expect(service.mostSavesAtOnce).toBeLessThanOrEqual(64);
    expect([await service.countLost(), service.errors]).toEqual([0, []]);
  });

  it('runs few enough saves that none times out in the queue of a pool', async () => {
    const service = await KeyedService.start({ keys: 600, pool: 1, more: { idleMs: 600_000 } });
    service.queryMs = 200;
    await service.join('w2');
    await service.untilShares([4, 4]);
    expect([service.mostSavesAtOnce, service.errors]).toEqual([32, []]);
  });

  it('saves more keys at once if the store is slow and has no pool', async () => {
    const service = await KeyedService.start({ keys: 4_000 });
    service.queryMs = 500;
    await service.join('w2');
    const beganAtMs = service.clock.now();
    await service.untilShares([4, 4]);
    // With the first limit of 32, the 2,000 saves would take 31 s.
    expect(service.clock.now() - beganAtMs).toBeLessThan(8_000);
  });

  it.each(['refuses', 'hangs'] as const)(
    'waits and says why while the store %s, and ends afterwards',
    async (effect) => {
      const service = await KeyedService.start({ keys: 100, more: { idleMs: 600_000 } });
      const { world } = service;
      service.trouble = () => effect;
      await service.join('w2');
      await world.advance(120_000);
      const error = effect === 'refuses' ? 'no database' : 'has not returned';
      expect(service.shares).toEqual([8, 0]);
      expect(await service.check('workers')).toMatchObject({
        ok: false,
        detail: expect.stringContaining(error),
      });
      expect(JSON.stringify(await world.call('placement.plan', {}))).toContain('"unsaved"');
      expect(service.errors).toEqual([
        expect.stringContaining('so the worker keeps them'),
        expect.stringContaining('which stays loaded'),
      ]);
      // A value is served between the tries, but not while a call of `unload` may still write it.
      const counts = await world.outcome(Promise.allSettled(service.keys.map((key) => service.add(key))));
      expect(counts.every(({ status }) => status === 'fulfilled')).toBe(effect === 'refuses');
      service.trouble = () => null;
      // A call that hangs is given up after at most as long as the trouble has lasted, and 45 s.
      if (effect === 'hangs') await world.advance(service.clock.now() + 45_000);
      await service.untilShares([4, 4]);
      expect([await service.check('workers'), await service.countLost()]).toEqual([undefined, 0]);
    },
  );

  it('moves the other shards if one key cannot be saved, and serves that key', async () => {
    const service = await KeyedService.start({ keys: 100 });
    service.trouble = (_, key, call) => (key === 'k0' && call === 'save' ? 'refuses' : null);
    const w1 = service.workers[0]!;
    await service.join('w2');
    await service.world.call('broker.drain', { id: 'w1' });
    await service.untilShares([1, 7]);
    await service.world.advance(60_000);
    expect([w1.owns('jobs', 'k0') !== null, await service.world.outcome(service.add('k0'))]).toEqual([
      true,
      2,
    ]);
    service.trouble = () => null;
    await service.untilShares([0, 8]);
    expect(await service.countLost()).toBe(0);
  });

  it('ends although a socket keeps a key in use that could not be saved at first', async () => {
    const service = await KeyedService.start({ keys: 1, shards: 1 });
    const [{ world }, w1] = [service, service.workers[0]!];
    service.trouble = () => 'refuses';
    await service.join('w2');
    await world.call('broker.drain', { id: 'w1' });
    await world.advance(15_000);
    void w1.run('jobs', 'k0', ({ state, leaving }) => {
      void state.use('k0', () => new Promise((resolve) => leaving.addEventListener('abort', resolve)));
    });
    await world.advance(1_000);
    service.trouble = () => null;
    await service.untilShares([0, 1]);
    expect(await service.countLost()).toBe(0);
  });
});

describe('a move that is called off', () => {
  it('keeps the unsaved keys if onActivate uses a key and then fails', async () => {
    const world = await ServiceWorld.start();
    const saved: string[] = [];
    let isDown = false;
    const query = (): void => {
      if (isDown) throw new Error('no database');
    };
    const { clock } = world.process('store');
    const keyed = stateByKey({ clock, load: query, save: (key) => (query(), saved.push(key)) });
    const resources = { jobs: { shards: 1 } };
    const [w1] = await world.workers<['w1'], KeyedState<void>>(['w1'], {
      ...{ resources, ...keyed },
      async onActivate(shard) {
        const state = keyed.onActivate(shard);
        await state.use(`warm-${shard.epoch}`, () => {});
        return state;
      },
    });
    await world.outcome(w1.run('jobs', 'a', ({ state }) => state.use('a', () => {})));
    await world.worker('w2', { resources });
    isDown = true;
    await world.call('broker.drain', { id: 'w1' });
    await world.advance(40_000);
    isDown = false;
    await world.advance(40_000);
    expect([saved.includes('a'), world.joined.get('w2')!.shards().length]).toEqual([true, 1]);
  });

  it('does not put the error of one resource into the history of another', async () => {
    const world = await ServiceWorld.start();
    const keyed = stateByKey({
      clock: world.process('store').clock,
      load: () => 0,
      save: (_key, _value, { resource }) => Promise.reject(new Error(`the store of ${resource}`)),
    });
    const resources = { a: { shards: 1 }, b: { shards: 1 } };
    const [w1] = await world.workers(['w1'], { resources, ...keyed });
    for (const name of ['a', 'b'])
      await world.outcome(w1.run(name, 'k', ({ state }) => state.use('k', () => {})));
    await world.worker('w2', { resources });
    await world.call('broker.drain', { id: 'w1' });
    await world.advance(30_000);
    const { items } = await world.call('history.list', { limit: 1_000 });
    const history = JSON.stringify(items.filter(({ resource }) => resource === 'stream:b'));
    expect(history).toContain('cannot save its keys');
    expect(history).not.toContain('the store of a');
  });
});

describe('a worker that closes', () => {
  it.each([1, 2])('saves for longer than saveMs, as one of %i', async (workers) => {
    const service = await KeyedService.start({ keys: 800 * workers, pool: 2, workers });
    service.queryMs = 60;
    await service.world.outcome(service.workers[0]!.close());
    expect([await service.workers[0]!.stopped, await service.countLost()]).toEqual([null, 0]);
  });

  it.each([1, 2])('takes hardly longer than its saves under traffic, as one of %i', async (workers) => {
    const service = await KeyedService.start({ keys: 600 * workers, pool: 10, workers, shards: 32 });
    const [{ world, clock }, w1] = [service, service.workers[0]!];
    const own = service.keys.filter((key) => w1.owns('jobs', key) !== null);
    let calls = 0;
    service.queryMs = 100;
    service.callEvery(13, () => own[calls++ % own.length]!);
    const beganAtMs = clock.now();
    const closed = w1.close().then(() => clock.now() - beganAtMs);
    // The planner needs a moment after the second of the stay.
    await world.advance(1_500);
    expect(w1.shards()).toHaveLength(0);
    expect(await world.outcome(closed)).toBeLessThan(own.length * 10 + 1_500);
    expect(await service.countLost()).toBe(0);
  });

  it.each([
    ['hangs', 0, false],
    ['hangs', 1_500, false],
    ['hangs', 0, true],
    ['refuses', 0, false],
    ['refuses', 1_500, false],
  ] as const)(
    'soon takes no more changes if its store %s from %i ms into the stop (skips some values: %s)',
    async (trouble, fromMs, skips) => {
      const service = await KeyedService.start({ keys: 2_000, pool: 2, workers: 2, shards: 32 });
      const [{ world }, w1] = [service, service.workers[0]!];
      service.queryMs = 20;
      const closed = w1.close();
      await world.advance(fromMs);
      service.trouble = (_worker, key) => (skips && /[02468]$/.test(key) ? null : trouble);
      await world.advance(2_500);
      expect(service.keys.filter((key) => w1.owns('jobs', key) !== null)).toHaveLength(0);
      service.trouble = () => null;
      await world.outcome(closed);
      expect(await service.countLost()).toBe(0);
    },
  );

  it.each([
    { batchMs: 5_000, dueMs: 100, keys: 4_000, skips: false },
    { batchMs: 5_000, dueMs: 2_500, keys: 1_500, skips: true },
    { batchMs: 8_000, dueMs: 3_000, keys: 600, skips: false },
    { batchMs: 8_000, dueMs: 5_400, keys: 600, skips: false },
    { batchMs: 8_000, dueMs: 7_900, keys: 300, skips: false },
  ])('loses nothing if its saves wait for batches: %o', async ({ batchMs, dueMs, keys, skips }) => {
    const service = await KeyedService.start({ keys, workers: 2, shards: 64 });
    const lastAtMs = service.clock.now() + dueMs - batchMs;
    service.extraMs = (_worker, _call, key) =>
      skips && /[02468]$/.test(key) ? 0 : batchMs - ((service.clock.now() - lastAtMs) % batchMs);
    await service.world.outcome(service.workers[0]!.close());
    expect([await service.workers[0]!.stopped, await service.countLost()]).toEqual([null, 0]);
  });

  it('loses nothing if the saves of each batch return over half a second', async () => {
    const service = await KeyedService.start({ keys: 600 });
    service.extraMs = (_worker, _call, key) =>
      5_000 - (service.clock.now() % 5_000) + 55 * Number(key.at(-1));
    await service.world.outcome(service.workers[0]!.close());
    expect(service.stored.size).toBe(600);
  });

  it('keeps its batches small while it has time for many', async () => {
    const service = await KeyedService.start({ keys: 1_000 });
    service.queryMs = 4_000;
    const closed = service.workers[0]!.close();
    await service.world.advance(17_000);
    expect(service.mostSavesAtOnce).toBe(32);
    await service.world.outcome(closed);
    expect(service.stored.size).toBe(1_000);
  });

  it.each([
    ['is too slow for all keys', 1_500, []],
    ['has paused once', 20, [[0, 14_000]]],
    [
      'has paused twice',
      50,
      [
        [0, 8_000],
        [9_000, 17_000],
      ],
    ],
  ])('does not flood a pool that %s', async (_, queryMs, pauses) => {
    const service = await KeyedService.start({ keys: 1_000, pool: 10 });
    const beganAtMs = service.clock.now();
    service.queryMs = queryMs;
    service.extraMs = () => {
      const atMs = service.clock.now() - beganAtMs;
      return Math.max(0, ...pauses.map(([fromMs, toMs]) => (atMs >= fromMs ? toMs - atMs : 0)));
    };
    await service.world.outcome(service.workers[0]!.close());
    expect(service.mostSavesAtOnce).toBeLessThanOrEqual(128);
  });

  it.each([0, 6_000])('saves all non-exclusive keys, %i ms after the nodes have gone', async (awayMs) => {
    const service = await KeyedService.start({ keys: 500, pool: 2, exclusive: false });
    const [{ world }, w1] = [service, service.workers[0]!];
    service.queryMs = 60;
    for (const { process } of world.nodes) process.stall();
    await world.advance(awayMs);
    await world.outcome(w1.close());
    expect([service.stored.size, await w1.stopped]).toEqual([500, null]);
  });

  it('ends in its time if both the nodes and the store of its non-exclusive keys are away', async () => {
    const service = await KeyedService.start({ keys: 10, exclusive: false });
    const [{ world, clock }, w1] = [service, service.workers[0]!];
    service.trouble = () => 'hangs';
    for (const { process } of world.nodes) process.stall();
    const beganAtMs = clock.now();
    await world.outcome(w1.close());
    expect(clock.now() - beganAtMs).toBeLessThan(35_000);
    expect(await w1.stopped).toMatchObject({ data: { reason: 'not_saved' } });
  });

  it('tries for all of its time, and then names the shards of the keys that it has not saved', async () => {
    const service = await KeyedService.start({ keys: 10, shards: 1 });
    const [{ world, clock }, w1] = [service, service.workers[0]!];
    service.trouble = (_, key) => (key < 'k3' ? 'refuses' : null);
    const beganAtMs = clock.now();
    await world.outcome(w1.close());
    expect(clock.now() - beganAtMs).toBeGreaterThanOrEqual(30_000);
    expect(await w1.stopped).toMatchObject({
      message: expect.stringMatching(/3 keys, so state may be lost: 3 of jobs\/0.*no database/),
      data: { reason: 'not_saved', unsaved: [{ resource: 'jobs', shard: 0, keys: 3 }] },
    });
  });
});

it('a worker whose lease is ending saves all keys at once', async () => {
  const service = await KeyedService.start({ keys: 500 });
  service.queryMs = 200;
  for (const { process } of service.world.nodes) process.stall();
  await service.world.advance(10_000);
  expect(service.stored.size).toBe(500);
});

it('a key whose unload hangs does not keep another from making room', async () => {
  const service = await KeyedService.start({ keys: 2, more: { maxKeys: 2 } });
  service.trouble = (_, key) => (key === 'k0' ? 'hangs' : null);
  const added = Promise.race([service.add('other'), sleep(service.clock, 2_000)]);
  expect(await service.world.outcome(added)).toBe(1);
});

it('a handler that wraps onDeactivate ends before the shard is activated again', async () => {
  const world = await ServiceWorld.start();
  const { clock } = world.process('store');
  const [steps, resources] = [[] as string[], { jobs: { shards: 1 } }];
  const keyed = stateByKey({ clock, load: () => 0, save: () => Promise.reject(new Error('no database')) });
  const [w1] = await world.workers(['w1'], {
    resources,
    onActivate: (shard) => (steps.push('activates'), keyed.onActivate(shard)),
    async onDeactivate(shard) {
      await keyed.onDeactivate!(shard);
      await sleep(clock, 500);
      steps.push('saves its own state');
    },
  });
  await world.outcome(w1.run('jobs', 'a', ({ state }) => state.use('a', () => {})));
  await world.worker('w2', { resources });
  await world.call('broker.drain', { id: 'w1' });
  await world.advance(30_000);
  expect([steps, w1.shards().length]).toEqual([['activates', 'saves its own state', 'activates'], 1]);
});

it('health names a worker that cannot save its idle keys, before any move', async () => {
  const service = await KeyedService.start({ keys: 20, more: { idleMs: 2_000 } });
  service.trouble = (_, _key, call) => (call === 'save' ? 'refuses' : null);
  await service.world.advance(20_000);
  expect((await service.check('workers'))?.detail).toContain('w1 cannot save 20 keys (no database)');
  service.trouble = () => null;
  await service.world.advance(3_000);
  expect([await service.check('workers'), service.stored.size]).toEqual([undefined, 20]);
});
