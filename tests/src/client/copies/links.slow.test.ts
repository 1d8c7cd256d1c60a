import { describe, expect, it } from 'vitest';
import { EngineWorld } from '../../../support/worlds/engine-world.ts';

const THREE = ['h1', 'h2', 'h3'];
const CUTS = ['silently', 'by resets', 'towards the leader', 'from the leader'] as const;
type Cut = (typeof CUTS)[number];

const followersIn = ({ row }: EngineWorld) => row.replicas.filter((id) => id !== row.leader);
const unreachableIn = ({ state }: EngineWorld) =>
  [...state.brokers.values()].flatMap((row) => (row.unreachable ? row.id : []));
const healthOf = async (world: EngineWorld) => JSON.stringify(await world.call('cluster.health', {}));

function cut({ network }: EngineWorld, leader: string, others: readonly string[], how: Cut, isOn = true) {
  for (const other of others.filter((id) => id !== leader)) {
    if (how === 'by resets') network.setDialsRefused(other, leader, isOn);
    if (how === 'silently' || how === 'towards the leader') network.setCut(other, leader, isOn);
    if (how === 'silently' || how === 'from the leader') network.setCut(leader, other, isOn);
  }
}

async function untilWrites(world: EngineWorld, boundMs: number, shard = world.row.shard) {
  const before = world.acknowledged.get(shard)!.length;
  await world.until('further writes', () => world.acknowledged.get(shard)!.length > before + 20, boundMs);
}

describe('the checks of links', () => {
  it.each(CUTS)('name a follower that is cut off %s, and move no leadership', async (how) => {
    const world = await EngineWorld.open(THREE, { shards: 1 });
    const [{ leader, epoch }, [follower]] = [world.row, followersIn(world)];
    cut(world, leader, [follower!], how);
    await world.advance(20_000);
    expect(await healthOf(world)).toContain('link_broken');
    await untilWrites(world, 60_000);
    expect({ epoch: world.row.epoch, marked: unreachableIn(world) }).toEqual({ epoch, marked: [] });
    cut(world, leader, [follower!], how, false);
    expect(await world.findDamage()).toEqual([]);
    await world.advance(10_000);
    expect(await healthOf(world)).not.toContain('link_broken');
  });

  it.each(CUTS)('move no leadership if all links are cut %s for three seconds', async (how) => {
    const world = await EngineWorld.open(THREE, { shards: 3 });
    const epochs = () => world.rows.map(({ epoch }) => epoch);
    const before = epochs();
    for (const host of THREE) cut(world, host, THREE, how);
    await world.advance(3_000);
    for (const host of THREE) cut(world, host, THREE, how, false);
    await world.advance(20_000);
    expect({ epochs: epochs(), warnings: world.warnings, damage: await world.findDamage() }).toEqual({
      epochs: before,
      warnings: [],
      damage: [],
    });
  });

  it.each([0, 400, 800, 1_200, 1_600])(
    'do not blame a host for one idle server that hangs, after %i ms',
    async (ms) => {
      const world = await EngineWorld.open(THREE, { shards: 3 });
      world.isWriting = false;
      await world.advance(1_000 + ms);
      world.serverOf(world.row.leader)!.isHung = true;
      for (let step = 0; step < 60; step++) {
        await world.advance(250);
        expect(unreachableIn(world)).toEqual([]);
      }
    },
  );

  it('do not blame a host whose copies load slowly after a restart', async () => {
    const world = await EngineWorld.open(THREE, { shards: 3 });
    await world.outcome(world.agents.get('h1')!.copies!.close());
    world.loadMs = 30_000;
    await world.startHost('h1');
    await world.advance(25_000);
    expect({ marked: unreachableIn(world), warnings: world.warnings }).toEqual({ marked: [], warnings: [] });
  });

  it('cease to call a host unreachable once nobody shares a shard with it', async () => {
    const world = await EngineWorld.open(THREE, { shards: 1 });
    const { leader } = world.row;
    cut(world, leader, THREE, 'by resets');
    await world.until('the mark', () => unreachableIn(world).includes(leader), 15_000);
    await world.call('resource.create', { name: 'other', shards: 1, replicationFactor: 2 });
    await world.call('broker.drain', { id: leader });
    await world.call('resource.delete', { name: 'kv' });
    await world.until('no copies', () => !world.state.copies.has(leader), 120_000);
    await world.until('the end of the mark', () => unreachableIn(world).length === 0, 10_000);
  });
});

describe('a leader that no follower reaches', () => {
  it.each(CUTS)('gives way within 20 s if it is cut off %s', async (how) => {
    const world = await EngineWorld.open(THREE, { shards: 1 });
    const { leader } = world.row;
    cut(world, leader, THREE, how);
    await world.advance(1_000);
    await untilWrites(world, 19_000);
    const { epoch } = world.row;
    await world.advance(30_000);
    expect({ leads: world.row.leader === leader, epoch: world.row.epoch }).toEqual({ leads: false, epoch });
    cut(world, leader, THREE, how, false);
    expect(await world.findDamage()).toEqual([]);
    await world.until('the end of the mark', () => unreachableIn(world).length === 0, 5_000);
  });

  it('gives way if only the port of one of its copies is closed, and does not get the shard back', async () => {
    const world = await EngineWorld.open(THREE, { shards: 6 });
    const { leader } = world.row;
    world.closedPorts.add(world.serverOf(leader)!.address);
    await world.advance(1_000);
    await untilWrites(world, 25_000);
    for (let second = 0; second < 30; second++) {
      await world.advance(1_000);
      expect(world.row.leader).not.toBe(leader);
    }
    world.closedPorts.clear();
    expect(await world.findDamage()).toEqual([]);
  });

  it('leaves the shard to its only follower when it stops', async () => {
    const world = await EngineWorld.open(['h1', 'h2'], { shards: 1, replicationFactor: 2, minInSync: 2 });
    const [{ leader }, [follower]] = [world.row, followersIn(world)];
    cut(world, leader, [follower!], 'silently');
    await world.advance(20_000);
    await world.outcome(world.agents.get(leader)!.copies!.close());
    await world.until(
      'the follower to lead',
      () => world.agents.get(follower!)!.copies!.shards().length === 1,
    );
    cut(world, leader, [follower!], 'silently', false);
    await world.startHost(leader);
    expect(await world.findDamage()).toEqual([]);
  });

  it('keeps the shard while all hosts are cut from each other, and serves again afterwards', async () => {
    const world = await EngineWorld.open(THREE, { shards: 3 });
    for (const host of THREE) cut(world, host, THREE, 'silently');
    await world.advance(40_000);
    const epochs = world.rows.map(({ epoch }) => epoch);
    await world.advance(30_000);
    expect(world.rows.map(({ epoch }) => epoch)).toEqual(epochs);
    for (const host of THREE) cut(world, host, THREE, 'silently', false);
    for (const { shard } of world.rows) await untilWrites(world, 10_000, shard);
    expect(await world.findDamage()).toEqual([]);
  });
});
