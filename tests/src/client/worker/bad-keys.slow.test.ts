// Keys that fail on every worker say nothing about the one that owns them.
import { expect, it } from 'vitest';
import { shardOf } from '../../../../src/client/index.ts';
import { KeyedService } from '../../../support/worlds/keyed-service.ts';

const SHARDS = 32;
const start = (keys: number) =>
  KeyedService.start({ keys, workers: 2, shards: SHARDS, more: { idleMs: 600_000 } });
const keysIn = (shard: number, prefix: string) =>
  Array.from({ length: 20_000 }, (_, n) => `${prefix}-${n}`).filter((key) => shardOf(key, SHARDS) === shard);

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

it('ever more busy bad keys of a sound worker cost no move, and no damping', async () => {
  const service = await start(100);
  service.trouble = (_worker, key) => (key.startsWith('bad') ? 'refuses' : null);
  const bad = service.workers[0]!.shards().map(({ shard }) => keysIn(shard, 'bad'));
  for (const key of [0, 1].flatMap((n) => bad.map((keys) => keys[n]!))) {
    service.callEvery(500, () => key);
    await service.world.advance(1_000);
    expect(service.shares[0]).toBe(SHARDS / 2);
  }
  expect((await service.world.call('history.list', { event: 'damping_began' })).items).toEqual([]);
});

it('one unknown id does not put a worker at fault that has replaced a crashed one', async () => {
  const service = await start(40);
  service.workers.pop()!.process.kill();
  await service.world.advance(10_000);
  const again = await service.join('w2');
  await service.untilShares([16, 16]);
  service.trouble = (_worker, key) => (key.startsWith('bad') ? 'refuses' : null);
  service.add(keysIn(again.shards()[0]!.shard, 'bad')[0]!).catch(() => {});
  await service.world.advance(3_000);
  expect(await service.check('requests')).toMatchObject({ ok: true });
});
