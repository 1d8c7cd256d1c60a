import { expect, it } from 'vitest';
import { sleep } from '../../../../src/platform/waits.ts';
import { EngineWorld } from '../../../support/worlds/engine-world.ts';

const THREE = ['h1', 'h2', 'h3'];

it('a call by the id of a shard reaches it after a rename, also once the old name is used again', async () => {
  const one = { shards: 1, replicationFactor: 1 };
  const world = await EngineWorld.open(['h1'], one);
  const host = world.agents.get('h1')!.copies!;
  const server = world.serverOf('h1')!;
  const reaches = (shard: string | { shardId: string }) =>
    world.outcome(host.run(shard, (copy) => copy === server));
  await world.call('resource.rename', { name: 'kv', to: 'old' });
  await world.call('resource.create', { name: 'kv', ...one });
  await world.until('both shards', () => host.shards().length === 2);
  expect({
    byId: await reaches({ shardId: server.shard }),
    byName: await reaches('stream:old/0'),
    byOldName: await reaches('stream:kv/0'),
  }).toEqual({ byId: true, byName: true, byOldName: false });
  await expect(reaches({ shardId: 'stream:old/0' })).rejects.toMatchObject({ code: 'unavailable' });
  await expect(reaches({ shard: 'stream:old/0' } as never)).rejects.toMatchObject({
    code: 'invalid_argument',
  });
});

/** Begins a call that takes this long and ignores its signal, and then puts its leader into maintenance. */
async function handOverDuring(world: EngineWorld, callMs: number) {
  const { leader, shard } = world.row;
  const { process, copies } = world.agents.get(leader)!;
  let signal: AbortSignal | undefined;
  let lateWrite = 'none';
  const call = copies!
    .run(shard, async (server, epoch, given) => {
      signal = given;
      await sleep(process.clock, callMs);
      lateWrite = await server.write(-1, epoch).then(
        () => 'stored',
        () => 'refused',
      );
    })
    .then(
      () => 'acknowledged',
      ({ code }) => code,
    );
  await world.call('broker.maintenance', { id: leader });
  await world.advance(callMs + 3_000);
  expect({ moved: world.row.leader !== leader, damage: await world.findDamage() }).toEqual({
    moved: true,
    damage: [],
  });
  return {
    call: await call,
    isAborted: signal?.aborted,
    lateWrite,
    pauseMs: world.pauses.get(shard)!.longestMs,
  };
}

it('a hand-over ends a long call after 5 s, and aborts its signal', async () => {
  const { pauseMs, ...outcome } = await handOverDuring(await EngineWorld.open(THREE, { shards: 1 }), 15_000);
  expect(outcome).toEqual({ call: 'outcome_unknown', isAborted: true, lateWrite: 'refused' });
  expect(pauseMs).toBeLessThan(6_000);
});

it('a hand-over waits for a call that ends in time', async () => {
  const outcome = await handOverDuring(await EngineWorld.open(THREE, { shards: 1 }), 3_000);
  expect(outcome).toMatchObject({ call: 'acknowledged', isAborted: false });
});

it('a hand-over waits for handOverMs, even beyond fenceTimeoutMs', async () => {
  const world = await EngineWorld.open(THREE, { shards: 1 }, 1, { handOverMs: 20_000 });
  expect(await handOverDuring(world, 15_000)).toMatchObject({ call: 'acknowledged', isAborted: false });
});

it('the signal of a call aborts when its broker loses the lease', async () => {
  const world = await EngineWorld.open(THREE, { shards: 1 });
  const { leader, shard } = world.row;
  let signal: AbortSignal | undefined;
  const call = world.agents.get(leader)!.copies!.run(shard, (_server, _epoch, given) => {
    signal = given;
    return new Promise(() => {});
  });
  for (const { process } of world.nodes) process.stall();
  await expect(world.outcome(call)).rejects.toMatchObject({ code: 'outcome_unknown' });
  expect(signal?.reason).toMatchObject({ code: 'outcome_unknown' });
});
