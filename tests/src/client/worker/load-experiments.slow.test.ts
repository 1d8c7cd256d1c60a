// A worker without its store cannot save either, so its experiment needs a shard that has nothing to save.
import { expect, it } from 'vitest';
import { shardOf } from '../../../../src/client/index.ts';
import { KeyedService } from '../../../support/worlds/keyed-service.ts';

const SHARDS = 32;
const start = (keys: number) =>
  KeyedService.start({ keys, workers: 2, shards: SHARDS, more: { idleMs: 600_000 } });
const keysIn = (shard: number, prefix: string, shards = SHARDS) =>
  Array.from({ length: 20_000 }, (_, n) => `${prefix}-${n}`).filter((key) => shardOf(key, shards) === shard);

/** Starts a service without saves. All loads fail on w1, and those of bad keys fail everywhere. */
async function startWithSickWorker(shards = SHARDS) {
  const service = await KeyedService.start({
    keys: 100,
    workers: 2,
    shards,
    more: { unload: undefined },
  });
  service.trouble = (worker, key) => (worker === 'w1' || key.startsWith('bad') ? 'refuses' : null);
  return service;
}

it.each(['a', 'b', 'c', 'd'])(
  'a worker without its store soon loses its few empty shards (keys %s)',
  async (prefix) => {
    const service = await start(40);
    const withValues = new Set(service.keys.map((key) => shardOf(key, SHARDS)));
    const empty = () => service.workers[0]!.shards().filter(({ shard }) => !withValues.has(shard));
    expect(empty().length).toBeGreaterThan(1);
    service.trouble = (worker) => (worker === 'w1' ? 'refuses' : null);
    let next = 0;
    service.callEvery(30, () => `${prefix}-${next++}`);
    await service.world.advance(12_000);
    expect(empty().length).toBe(0);
  },
);

it('a bad key that was asked for once does not get a worker blamed for those that keep failing in other shards', async () => {
  const service = await start(0);
  const [empty, ...full] = service.workers[0]!.shards().map(({ shard }) => shard);
  await service.world.outcome(Promise.all(full.map((shard) => service.add(keysIn(shard, 'good')[0]!))));
  service.trouble = (_worker, key) => (key.startsWith('bad') ? 'refuses' : null);
  for (const [key] of full.map((shard) => keysIn(shard, 'bad'))) service.callEvery(300, () => key!);
  service.add(keysIn(empty, 'bad')[0]!).catch(() => {});
  const good = keysIn(service.workers[1]!.shards()[0]!.shard, 'good');
  service.callEvery(50, () => good.pop()!);
  await service.world.advance(25_000);
  expect((await service.world.call('history.list', { event: 'damping_began' })).items).toEqual([]);
});

it('a stray bad key in an empty shard does not get a worker blamed for the bad keys of a full one', async () => {
  const service = await start(0);
  const [full, empty] = service.workers[0]!.shards().map(({ shard }) => shard);
  const [bad, good] = [keysIn(full, 'bad'), keysIn(service.workers[1]!.shards()[0]!.shard, 'good')];
  await service.world.outcome(service.add(keysIn(full, 'good')[0]!));
  service.trouble = (_worker, key) => (key.startsWith('bad') ? 'refuses' : null);
  service.add(keysIn(empty, 'bad')[0]!).catch(() => {});
  for (const keys of [bad, good]) service.callEvery(50, () => keys.pop()!);
  await service.world.advance(25_000);
  expect((await service.world.call('history.list', { event: 'damping_began' })).items).toEqual([]);
});

it.each([1, 3])('%i busy bad keys do not shield a worker that has lost its store', async (count) => {
  const service = await startWithSickWorker();
  const shards = service.workers[0]!.shards().slice(0, count);
  for (const [key] of shards.map(({ shard }) => keysIn(shard, 'bad'))) service.callEvery(10, () => key!);
  let next = 0;
  service.callEvery(213, () => `new-${next++}`);
  await service.world.advance(15_000 + 5_000 * count);
  expect(service.shares).toEqual([0, SHARDS]);
});

it('ever more busy bad keys of a sound worker cost few moves, and no damping', async () => {
  const service = await start(100);
  service.trouble = (_worker, key) => (key.startsWith('bad') ? 'refuses' : null);
  const bad = service.workers[0]!.shards().map(({ shard }) => keysIn(shard, 'bad'));
  for (const key of [0, 1].flatMap((n) => bad.map((keys) => keys[n]!))) {
    service.callEvery(500, () => key);
    await service.world.advance(1_000);
    expect(service.shares[0]).toBeGreaterThanOrEqual(SHARDS / 2 - 3);
  }
  expect((await service.world.call('history.list', { event: 'damping_began' })).items).toEqual([]);
});

it.each([
  { users: 10, badShards: 0 },
  { users: 13, badShards: 1 },
  { users: 16, badShards: 5 },
])(
  'a worker without its store loses its shards if the same few users keep trying: %o',
  async ({ users, badShards }) => {
    const service = await startWithSickWorker();
    const shards = service.workers[0]!.shards()
      .slice(0, users)
      .map(({ shard }) => shard);
    for (const [key] of shards.slice(users - badShards).map((shard) => keysIn(shard, 'bad')))
      service.callEvery(20, () => key!);
    for (const [key] of shards.map((shard) => keysIn(shard, 'user'))) service.callEvery(1_003, () => key!);
    const others = keysIn(service.workers[1]!.shards()[0]!.shard, 'other');
    service.callEvery(300, () => others.pop()!);
    await service.world.advance(12_000 + 5_000 * badShards);
    expect((await service.world.call('history.list', { event: 'damping_began' })).items).toHaveLength(1);
  },
);

it.each([
  { count: SHARDS, ownBadKeys: 0 },
  { count: SHARDS, ownBadKeys: 1 },
  { count: 256, ownBadKeys: 0 },
])(
  'the corrupt rows of the tested shard do not spoil the only witness of a lost connection: %o',
  async ({ count, ownBadKeys }) => {
    const service = await startWithSickWorker(count);
    service.errorOf = (worker) => new Error(worker === 'w1' ? 'Connection terminated' : 'not JSON');
    const [sick, sound] = service.workers.map((worker) => worker.shards().map(({ shard }) => shard));
    for (const key of keysIn(sick[0], 'bad', count).slice(0, 12)) service.callEvery(20, () => key);
    for (const [key] of sick.map((shard) => keysIn(shard, 'user', count)))
      service.callEvery(1_003, () => key!);
    for (const key of keysIn(sound[0], 'bad', count).slice(0, ownBadKeys)) {
      const good = keysIn(sound[1], 'other', count);
      service.callEvery(1_000, () => key);
      service.callEvery(700, () => good.pop()!);
    }
    await service.world.advance(15_000);
    expect(service.shares).toEqual([0, count]);
  },
);

it('a tested shard with nothing but corrupt rows does not spoil the witness of the next test', async () => {
  const service = await startWithSickWorker(256);
  service.errorOf = (worker) => new Error(worker === 'w1' ? 'Connection terminated' : 'not JSON');
  const [corrupt, ...others] = service.workers[0]!.shards().map(({ shard }) => shard);
  for (const key of keysIn(corrupt, 'bad', 256).slice(0, 12)) service.callEvery(20, () => key);
  for (const [key] of others.map((shard) => keysIn(shard, 'user', 256))) service.callEvery(1_003, () => key!);
  await service.world.advance(25_000);
  expect(service.shares).toEqual([0, 256]);
});
