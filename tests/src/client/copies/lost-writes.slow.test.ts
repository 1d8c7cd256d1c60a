import { describe, expect, it, vi } from 'vitest';
import { EngineWorld } from '../../../support/worlds/engine-world.ts';

const open = () => EngineWorld.open(['h1', 'h2', 'h3'], { shards: 1 });

/** Leaves the leader alone in sync. `eligible` has every acknowledged write, and `lapsed` lacks the newer half. */
async function withLastCopy() {
  const world = await open();
  const { leader, replicas } = world.row;
  const [lapsed = '', eligible = ''] = replicas.filter((id) => id !== leader);
  world.killHost(lapsed);
  await world.advance(12_000);
  const putBack = world.snapshotOf(leader);
  await world.advance(3_000);
  world.killHost(eligible);
  await world.until('the last copy', () => world.row.inSync.length === 1);
  await world.advance(3_000);
  return { world, leader, lapsed, eligible, putBack };
}

function crash(world: EngineWorld, host: string, lostWrites: number) {
  const server = world.serverOf(host)!;
  server.process.kill();
  server.log = server.log.slice(0, server.log.length - lostWrites);
}

describe('the last copy in sync', () => {
  it('waits for the eligible copy if its engine has lost writes, and health says so', async () => {
    const { world, leader, lapsed, eligible } = await withLastCopy();
    crash(world, leader, 30);
    await world.startHost(lapsed);
    await world.advance(60_000);
    expect(world.row).toMatchObject({ inSync: [], eligible: [eligible] });
    const { checks } = await world.call('cluster.health', {});
    expect(checks.find(({ name }) => name === 'leaders')).toMatchObject({ ok: false });
    await world.startHost(eligible);
    expect(await world.findDamage()).toEqual([]);
  });

  it('may be adopted with its loss', async () => {
    const { world, leader, lapsed } = await withLastCopy();
    crash(world, leader, 30);
    await world.startHost(lapsed);
    await world.advance(20_000);
    await world.call('shard.adopt', { shard: 'kv/0', from: leader });
    await world.until('two copies', () => world.row.inSync.length === 2 && world.row.state === 'active');
    expect(world.row.leader).toBe(leader);
  });

  it('goes on with a lapsed copy if its crash has lost nothing', async () => {
    const { world, leader, lapsed } = await withLastCopy();
    crash(world, leader, 0);
    await world.startHost(lapsed);
    await world.advance(20_000);
    expect(world.row.inSync.toSorted()).toEqual([leader, lapsed].toSorted());
  });

  it('has the writes that its disk has lost unseen kept for an operator, if the shard has gone on', async () => {
    const { world, leader, lapsed, eligible, putBack } = await withLastCopy();
    world.killHost(leader);
    putBack();
    await world.startHost(leader);
    await world.startHost(lapsed);
    await world.until('two copies', () => world.row.inSync.length === 2);
    await world.startHost(eligible);
    await world.untilWhole();
    await world.advance(2_000);
    expect(world.state.brokers.get(eligible)!.kept).toMatchObject({ copies: 1 });
  });
});

describe('the offset of an eligible follower', () => {
  it.each([
    ['ends its eligibility if it is below an acknowledged write', (offset: number) => offset - 30, false],
    ['says nothing while it is 0', () => 0, true],
  ])('%s', async (_, shown, staysEligible) => {
    const { world, leader, lapsed, eligible } = await withLastCopy();
    const server = world.serverOf(leader)!;
    const progress = server.progress.bind(server);
    const spy = vi.spyOn(server, 'progress').mockImplementation(async () => {
      const { end, followers } = await progress();
      const entries = Object.entries(followers).map(([name, offset]) => [name, shown(offset)]);
      return { end, followers: Object.fromEntries(entries) };
    });
    await world.startHost(eligible);
    await world.advance(5_000);
    expect(world.row.eligible ?? []).toEqual(staysEligible ? [eligible] : []);
    spy.mockRestore();
    await world.startHost(lapsed);
    expect(await world.findDamage()).toEqual([]);
  });
});
