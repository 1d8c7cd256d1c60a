import { describe, expect, it } from 'vitest';
import { ServiceWorld } from '../../../support/worlds/service-world.ts';
import { fail, failingChecks, parked, supervised, total } from '../../../support/worlds/supervised.ts';

describe('a parked shard', () => {
  it.each([
    { workers: 2, newIds: false },
    { workers: 4, newIds: false },
    { workers: 4, newIds: true },
  ])('is tried after 10, 20, 40 and 80 s, alone on one of $workers workers', async ({ workers, newIds }) => {
    const fleet = await supervised(workers, 16, { newIds });
    fleet.poison(5);
    const waitsMs = new Set<number>();
    for (let second = 0; second < 240 && waitsMs.size < 4; second++) {
      await fleet.run(1_000);
      const { parked: found } = (await fleet.world.call('shard.show', { shard: 'jobs/5' })).assignment;
      if (waitsMs.size === 0) fleet.lost.length = 0;
      if (found) waitsMs.add(found.untilMs! - found.atMs);
    }
    expect([[...waitsMs], fleet.lost]).toEqual([
      [10_000, 20_000, 40_000, 80_000],
      [[5], [5], [5]],
    ]);
    fleet.isDeadly = () => false;
    await fleet.run(120_000);
    expect([total(fleet.alive()), await failingChecks(fleet.world)]).toEqual([16, {}]);
  });

  it.each([false, true])('is tried at once by a hotfix (new ids: %s)', async (newIds) => {
    const fleet = await supervised(3, 12, { newIds });
    fleet.poison(5);
    await fleet.run(270_000);
    expect(await parked(fleet.world)).toEqual(['stream:jobs/5']);
    fleet.isDeadly = () => false;
    await fleet.deploy('v2');
    await fleet.run(5_000);
    expect(total(fleet.alive())).toBe(12);
  });

  it('stays parked through a deploy if an operator has parked it', async () => {
    const fleet = await supervised(3, 12);
    await fleet.world.call('shard.park', { shard: 'jobs/5' });
    await fleet.deploy('v2');
    await fleet.run(30_000);
    expect(await parked(fleet.world)).toEqual(['stream:jobs/5']);
  });
});

it('a singleton is never parked, because that would protect nothing', async () => {
  const fleet = await supervised(3, 1);
  fleet.poison(0);
  for (let step = 0; step < 12; step++) {
    await fleet.run(5_000);
    expect(await parked(fleet.world)).toEqual([]);
  }
  fleet.isDeadly = () => false;
  await fleet.run(10_000);
  expect(total(fleet.alive())).toBe(1);
});

describe('a worker', () => {
  const dampingOf = async (world: ServiceWorld, id: string) =>
    (await world.call('broker.show', { id })).broker.damping;

  it.each(['bad', 'other'])('of a hotfix inherits no damping under the id %s', async (id) => {
    const world = await ServiceWorld.start();
    await world.workers(['old'], { release: 'v1' });
    await world.advance(20_000);
    (await world.worker('bad', { release: 'v2' })).process.kill();
    await world.advance(10_000);
    const hotfix = await world.worker(id, { release: 'v3' });
    await world.advance(3_000);
    expect([await dampingOf(world, id), hotfix.ready]).toEqual([undefined, true]);
  });

  it('has its share again soon after a short sickness', async () => {
    const world = await ServiceWorld.start();
    await world.workers(['sound']);
    let isSick = true;
    const sick = await world.worker('sick', { onActivate: () => (isSick ? fail() : undefined) });
    await world.advance(8_000);
    expect(await dampingOf(world, 'sick')).toBeDefined();
    isSick = false;
    await world.advance(15_000);
    expect(sick.shards()).toHaveLength(4);
  });
});

it.each([false, true])('health names a crash loop that costs no shard (new ids: %s)', async (newIds) => {
  const fleet = await supervised(3, 6, { newIds });
  for (let crash = 0; crash < 3; crash++) {
    fleet.kill(0);
    await fleet.run(8_000);
  }
  expect(await failingChecks(fleet.world)).toEqual({
    crashes: expect.stringContaining('"v1" of stream:jobs'),
  });
  await fleet.run(60_000);
  expect(await failingChecks(fleet.world)).toEqual({});
});
