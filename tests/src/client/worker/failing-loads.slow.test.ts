import { describe, expect, it } from 'vitest';
import { KeyedService } from '../../../support/worlds/keyed-service.ts';
import { epochsOf } from '../../../support/worlds/load-scenes.ts';

describe.each(['refuses', 'hangs'] as const)('if the store %s', (effect) => {
  const error = effect === 'refuses' ? 'no database' : 'has not returned';
  /** A load that hangs counts as failed only after 5 s. */
  const noticeMs = effect === 'refuses' ? 0 : 5_000;

  it.each([
    ['load keys too', 1_000],
    ['have all their keys', 600_000],
  ])('a new worker loses its shards while the others %s', async (_, idleMs) => {
    const service = await KeyedService.start({ keys: 100, workers: 2, shards: 12, more: { idleMs } });
    service.trouble = (worker) => (worker === 'w3' ? effect : null);
    service.callEvery(20);
    await service.join('w3');
    await service.untilShares([4, 4, 4]);
    await service.world.advance(8_000 + noticeMs);
    expect(service.shares).toEqual([6, 6, 0]);
    expect(await service.check('workers')).toMatchObject({
      ok: false,
      detail: expect.stringContaining(error),
    });
    expect(service.errors).toEqual([expect.stringMatching(new RegExp(`cannot load keys.*${error}`))]);
    expect((await service.check('requests'))?.detail).toMatch(/^w3 cannot load keys of stream:jobs/);
    service.trouble = () => null;
    await service.untilShares([4, 4, 4]);
    await service.world.advance(5_000);
    expect([await service.check('workers'), (await service.check('requests'))?.ok ?? true]).toEqual([
      undefined,
      true,
    ]);
  });

  it('for all, nothing moves, and health says so', async () => {
    const service = await KeyedService.start({
      keys: 100,
      workers: 2,
      check: true,
      more: { idleMs: 500, save: undefined },
    });
    const before = epochsOf(service);
    service.callEvery(50);
    await service.world.advance(5_000);
    service.trouble = () => effect;
    await service.world.advance(30_000);
    const { ok, detail } = (await service.check('requests'))!;
    expect([ok, detail.startsWith('no worker can load'), detail.includes(error)]).toEqual([
      false,
      true,
      true,
    ]);
    service.trouble = () => null;
    await service.world.advance(30_000);
    expect(epochsOf(service)).toEqual(before);
  });

  it('for one key, nothing moves, and health names its shard', async () => {
    const service = await KeyedService.start({ keys: 100, workers: 2 });
    const before = epochsOf(service);
    service.trouble = (_, key) => (key === 'bad' ? effect : null);
    service.callEvery(50);
    service.callEvery(500, () => 'bad');
    await service.world.advance(30_000);
    expect(await service.check('requests')).toMatchObject({
      ok: true,
      detail: expect.stringContaining(error),
    });
    expect(epochsOf(service)).toEqual(before);
  });

  it('a release that has passed its trial without a request halts at its first keys, also through an election', async () => {
    const service = await KeyedService.start({ keys: 100, workers: 2, shards: 12 });
    const { world } = service;
    await world.advance(15_000);
    service.trouble = (worker) => (worker.startsWith('new') ? effect : null);
    const fresh = [await service.join('new1', 'v2')];
    await world.until('the trial', () => fresh[0]!.ready);
    await world.outcome(service.workers[0]!.close());
    fresh.push(await service.join('new2', 'v2'));
    service.callEvery(20);
    await world.advance(10_000 + noticeMs);
    expect([service.shares, fresh.map(({ ready }) => ready)]).toEqual([
      [0, 12, 0, 0],
      [false, false],
    ]);
    expect((await service.check('requests'))?.detail).toContain('"v2" of stream:jobs is halted');
    const { leaderId } = await world.call('cluster.status', {});
    world.nodes.find(({ process }) => process.host === leaderId)!.process.kill();
    for (let seconds = 0; seconds < 90; seconds++) {
      await world.advance(1_000);
      expect(fresh.some(({ ready }) => ready)).toBe(false);
    }
    service.trouble = () => null;
    for (let tens = 0; tens < 20 && !fresh.every(({ ready }) => ready); tens++) await world.advance(10_000);
    expect(fresh.every(({ ready }) => ready)).toBe(true);
  });
});

it('a release that cannot load stays halted when its failed requests are a minute old', async () => {
  const service = await KeyedService.start({ keys: 20, workers: 3, shards: 24 });
  let next = 0;
  service.callEvery(20, () => `new-${next++}`);
  await service.world.advance(15_000);
  service.trouble = (worker) => (worker === 'new1' ? 'hangs' : null);
  const fresh = await service.join('new1', 'v2');
  for (let seconds = 0; seconds < 130; seconds++) {
    await service.world.advance(1_000);
    expect(fresh.ready).toBe(false);
  }
});

it('loads that are slow for all move nothing when a worker joins', async () => {
  const service = await KeyedService.start({
    keys: 100,
    workers: 2,
    shards: 12,
    more: { idleMs: 500, save: undefined },
    // The slow requests always overlap, so each move waits until its limit.
    moveWaitMs: 20_000,
  });
  service.queryMs = 6_000;
  service.callEvery(50);
  await service.world.advance(20_000);
  await service.join('w3');
  await service.untilShares([4, 4, 4]);
  const before = epochsOf(service);
  await service.world.advance(30_000);
  expect(epochsOf(service)).toEqual(before);
});

it('a worker whose loads are slow, but end in time, keeps its shards', async () => {
  const service = await KeyedService.start({ keys: 100, workers: 2, shards: 12, more: { idleMs: 1_000 } });
  service.extraMs = (worker, call) => (worker === 'w3' && call === 'load' ? 6_000 : 0);
  service.callEvery(50);
  await service.join('w3');
  await service.world.advance(60_000);
  const before = epochsOf(service);
  await service.world.advance(60_000);
  expect([service.shares, epochsOf(service)]).toEqual([[4, 4, 4], before]);
});

it('a few bad keys of one worker move nothing', async () => {
  const service = await KeyedService.start({ keys: 20, workers: 2, more: { idleMs: 600_000 } });
  const before = epochsOf(service);
  const fresh = Array.from({ length: 2_000 }, (_, n) => `new-${n}`);
  const [bad, good] = service.workers.map((worker) => fresh.filter((key) => worker.owns('jobs', key)));
  service.trouble = (_, key) => (bad!.includes(key) ? 'refuses' : null);
  for (const key of bad!.slice(0, 5)) service.callEvery(200, () => key);
  service.callEvery(100, () => good!.pop()!);
  await service.world.advance(30_000);
  expect(epochsOf(service)).toEqual(before);
});

it('a tenant whose keys fail on all workers moves nothing', async () => {
  const service = await KeyedService.start({ keys: 60, workers: 3, shards: 12 });
  const before = epochsOf(service);
  service.trouble = (_, key) => (key.startsWith('down') ? 'refuses' : null);
  let [bad, good] = [0, 0];
  service.callEvery(33, () => `down-${bad++ % 90}`);
  service.callEvery(2_000, () => `new-${good++}`);
  await service.world.advance(90_000);
  expect(epochsOf(service)).toEqual(before);
});

it('many bad keys of one worker move nothing, and no worker is damped', async () => {
  const service = await KeyedService.start({ keys: 20, workers: 3, shards: 12, more: { idleMs: 600_000 } });
  const fresh = Array.from({ length: 200 }, (_, n) => `new-${n}`);
  const bad = fresh.filter((key) => service.workers[0]!.owns('jobs', key)).slice(0, 20);
  const before = new Set(epochsOf(service).flat());
  service.trouble = (_, key) => (bad.includes(key) ? 'refuses' : null);
  for (const key of bad) service.callEvery(3_000, () => key);
  await service.world.advance(180_000);
  const { items } = await service.world.call('history.list', { event: 'damping_began' });
  const moved = epochsOf(service)
    .flat()
    .filter((epoch) => !before.has(epoch));
  expect([items, moved.length]).toEqual([[], 0]);
});

it.each([
  ['inside', true],
  ['outside', false],
])('loads that throw for missing keys pass health, if that is caught %s of run', async (_, isInside) => {
  const service = await KeyedService.start({ keys: 20, workers: 2, more: { idleMs: 600_000 } });
  const before = epochsOf(service);
  service.trouble = (_worker, key) => (key.startsWith('typo') ? 'refuses' : null);
  service.callEvery(100);
  for (let n = 0; n < 200; n++) {
    const key = `typo-${n}`;
    const owner = service.workers.find((worker) => worker.owns('jobs', key))!;
    const answer = owner.run('jobs', key, ({ state }) => {
      const used = state.use(key, () => {});
      return isInside ? used.catch(() => 404) : used;
    });
    void answer.catch(() => 404);
    await service.world.advance(100);
  }
  const check = await service.check('requests');
  expect([check?.ok, epochsOf(service)]).toEqual([true, before]);
});

it.each([
  ['halts if it can load nothing', (worker: string) => worker === 'new1', false],
  ['passes if most keys are missing everywhere', (_: string, key: string) => !key.endsWith('0'), true],
])('a release that puts its errors into good answers %s', async (_, fails, isReady) => {
  const service = await KeyedService.start({ keys: 20, workers: 2, more: { save: undefined } });
  await service.world.advance(15_000);
  service.trouble = (worker, key) => (fails(worker, key) ? 'refuses' : null);
  const fresh = await service.join('new1', 'v2');
  for (let n = 0; n < 750; n++) {
    const key = `key-${n}`;
    const owner = service.workers.find((worker) => worker.owns('jobs', key));
    void owner
      ?.run('jobs', key, ({ state }) => state.use(key, () => {}).catch(() => 'error'))
      .catch(() => {});
    await service.world.advance(20);
  }
  expect([fresh.ready, (await service.check('requests'))?.ok]).toEqual([isReady, isReady]);
});

describe('beside documents that are missing', () => {
  const unreachable = () =>
    new TypeError('fetch failed', { cause: Object.assign(new Error('connect'), { code: 'ECONNREFUSED' }) });

  /** Two lookups in five ask for a missing document. `isCutOff` says which queries cannot reach the store. */
  async function lookUp(isCutOff: (worker: string, key: string) => boolean) {
    const service = await KeyedService.start({
      keys: 20,
      workers: 3,
      shards: 63,
      more: { save: undefined },
    });
    let [next, hasBegun] = [0, false];
    const isDown = (worker: string, key: string) => hasBegun && isCutOff(worker, key);
    service.trouble = (worker, key) => (isDown(worker, key) || key.startsWith('none') ? 'refuses' : null);
    service.errorOf = (worker, key) => (isDown(worker, key) ? unreachable() : new Error('no such document'));
    service.callEvery(100, () => `${++next % 5 < 2 ? 'none' : 'new'}-${next}`);
    await service.world.advance(30_000);
    hasBegun = true;
    return service;
  }

  it('a tenant that no worker can reach gets no worker damped', async () => {
    const service = await lookUp((_, key) => key.startsWith('down'));
    let next = 0;
    service.callEvery(20, () => `down-${next++ % 300}`);
    await service.world.advance(90_000);
    expect((await service.world.call('history.list', { event: 'damping_began' })).items).toEqual([]);
  });
});

async function replaceFirstWorker(service: KeyedService) {
  const fresh = await service.join('new1', 'v2');
  await service.world.until('the trial', () => fresh.ready);
  await service.world.outcome(service.workers[0]!.close());
}

describe('with 240 shards, and keys that fail on every worker', () => {
  async function withBadKeys(share: number, everyMs = 50) {
    const service = await KeyedService.start({
      keys: 20,
      workers: 3,
      shards: 240,
      more: { save: undefined },
    });
    const { random } = service.world.process('callers');
    const sick = new Set<string>();
    service.trouble = (worker, key) => (sick.has(worker) || key.startsWith('bad') ? 'refuses' : null);
    let next = 0;
    service.callEvery(everyMs, () => `${random.chance(share) ? 'bad' : 'good'}-${next++}`);
    return { service, sick, world: service.world };
  }

  it('a release that can load nothing halts', async () => {
    const { service, sick, world } = await withBadKeys(0.25);
    await world.advance(30_000);
    sick.add('new1');
    await replaceFirstWorker(service);
    await world.advance(10_000);
    expect((await service.check('requests'))?.detail).toContain('is halted, because it cannot load keys');
  });

  it.each([0.25, 0.5, 0.75, 0.95])('nothing moves by chance if they are %f of the loads', async (share) => {
    const { service, world } = await withBadKeys(share, 100);
    const before = epochsOf(service);
    await world.advance(300_000);
    expect(epochsOf(service)).toEqual(before);
  });
});

describe('while the workers have most good keys in memory', () => {
  /** Of 50 calls a second, `share` ask for one of `badKeys` keys that fail everywhere. */
  async function warm({ keys = 150, workers = 3, share = 0.1, badKeys = Infinity }) {
    const more = { save: undefined, idleMs: 600_000 };
    const service = await KeyedService.start({ keys, workers, shards: 240, more });
    const { random } = service.world.process('callers');
    const sick = new Set<string>();
    service.trouble = (worker, key) => (sick.has(worker) || key.startsWith('bad') ? 'refuses' : null);
    let next = 0;
    service.callEvery(20, () =>
      random.chance(share) ? `bad-${next++ % badKeys}` : random.pick(service.keys),
    );
    await service.world.advance(30_000);
    return { service, sick, world: service.world };
  }

  it.each([
    [0.12, 20],
    [0.04, Infinity],
  ])(
    'a release that can load nothing halts, if %f of the calls ask for %f bad keys',
    async (share, badKeys) => {
      const { service, sick, world } = await warm({ share, badKeys });
      let next = 0;
      service.callEvery(2_000, () => `new-${next++}`);
      await world.advance(20_000);
      sick.add('new1');
      await replaceFirstWorker(service);
      await world.advance(10_000);
      expect((await service.check('requests'))?.detail).toContain('is halted, because it cannot load keys');
    },
  );

  it.each([
    [0.02, 'ENOENT'],
    [0.1, 'ENOENT'],
    [0.1, 'ECONNREFUSED'],
  ])('workers that join get no other damped, if %f of the calls fail with %s', async (share, code) => {
    const { service, world } = await warm({ keys: 2_000, workers: 2, share });
    service.errorOf = () => Object.assign(new Error('no'), { code });
    await world.advance(30_000);
    for (const id of ['w3', 'w4']) await service.join(id);
    await world.advance(60_000);
    const { items } = await world.call('history.list', { event: 'damping_began' });
    expect([items, service.shares]).toEqual([[], [60, 60, 60, 60]]);
  });
});

describe('while callers wait for the same 60 keys, whose loads hang', () => {
  async function hangOn(isSick: (worker: string) => boolean) {
    const more = { save: undefined, idleMs: 600_000 };
    const service = await KeyedService.start({ keys: 20, shards: 12, more });
    await service.world.advance(15_000);
    for (const id of ['w2', 'w3']) await service.join(id);
    await service.untilShares([4, 4, 4]);
    service.callEvery(100);
    await service.world.advance(5_000);
    service.trouble = (worker, key) => (isSick(worker) ? 'hangs' : key.startsWith('none') ? 'refuses' : null);
    let next = 0;
    service.callEvery(30, () => `room-${next++ % 60}`);
    return service;
  }

  it('health fails for as long as the store is away', async () => {
    const service = await hangOn(() => true);
    for (let turn = 0; turn < 12; turn++) {
      await service.world.advance(15_000);
      expect((await service.check('requests'))?.ok).toBe(false);
    }
  });
});
