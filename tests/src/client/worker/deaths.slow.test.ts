import { describe, expect, it } from 'vitest';
import { cutOff, SHARED } from '../../../support/condition-scenes.ts';
import { ServiceWorld } from '../../../support/worlds/service-world.ts';
import { ids, keyOf, total, type Options } from '../../../support/worlds/supervised.ts';

async function pair(options: Options = {}) {
  const world = await ServiceWorld.start();
  const [victim, other] = await world.workers(['victim', 'other'], options);
  await world.advance(10_000);
  const failoverMs = async () => {
    const beganAtMs = world.world.nowMs;
    await world.until('the failover', () => other.shards().length === 8);
    return world.world.nowMs - beganAtMs;
  };
  return { world, victim, other, failoverMs };
}

it('a last message counts once the connection has closed, and explain shows its error', async () => {
  const { world, victim, other, failoverMs } = await pair();
  const { shard } = victim.shards()[0]!;
  victim.process.beginExit('a bug\n  at its line');
  victim.process.stall();
  await world.advance(2_000);
  expect([victim.shards().length, other.shards().length]).toEqual([0, 4]);
  victim.process.kill();
  expect(await failoverMs()).toBeLessThan(300);
  const { history } = await world.call('shard.explain', { shard: `jobs/${shard}` });
  expect(history).toContainEqual(
    expect.objectContaining({ event: 'owner_died', because: 'its process has ended: a bug' }),
  );
  await world.worker('victim');
  expect((await world.call('broker.show', { id: 'victim' })).broker.damping).toBeDefined();
});

it('a restarted process ends the wait', async () => {
  const { world, victim, failoverMs } = await pair();
  victim.process.kill();
  await world.worker('victim');
  expect(await failoverMs()).toBeLessThan(300);
});

it('with reportDeath off, a closed connection waits for the lease and no longer', async () => {
  const { victim, failoverMs } = await pair({ reportDeath: false });
  victim.process.beginExit('a bug');
  victim.process.kill();
  const ms = await failoverMs();
  expect(ms).toBeGreaterThan(3_500);
  expect(ms).toBeLessThan(5_000);
});

it.each([0, 120_000])(
  'a shard that ends each owner ends two, and then waits alone (dampForMs %i)',
  async (dampForMs) => {
    const world = await ServiceWorld.start();
    await world.call('placement.policy.set', { dampForMs });
    const workers = await world.workers(ids('w', 8));
    const alive = () => workers.filter(({ process }) => process.alive);
    for (let ms = 0; ms < 5_000; ms += 50) {
      const owner = alive().find((worker) => worker.owns('jobs', keyOf(3, 8)));
      owner?.process.beginExit('a bad record');
      owner?.process.kill();
      await world.advance(50);
    }
    expect([alive().length, total(alive())]).toEqual([6, 7]);
  },
);

it.each([
  [2_000, 0],
  [4_500, 1],
  [9_000, 1],
])('a stall of %i ms leaves %i events', async (stallMs, events) => {
  const { world, victim } = await pair();
  victim.process.stall();
  await world.advance(stallMs);
  victim.process.resume(true);
  await world.advance(5_000);
  expect((await world.call('history.list', { event: 'lease_lost' })).items).toHaveLength(events);
});

it('a caller outlasts an election at the end of a failover', async () => {
  const { world, victim } = await pair();
  const router = await world.router();
  const key = keyOf(victim.shards()[0]!.shard, 8);
  const { leaderId, lease } = await world.call('cluster.status', {});
  expect(lease).toEqual({ leaseMs: 4_000, failoverMs: 6_500 });
  victim.process.stall();
  const sent = router.send(
    'jobs',
    key,
    ({ leader }) => (leader === 'victim' ? new Promise(() => {}) : leader),
    { idempotent: true },
  );
  await world.advance(5_400);
  world.kill(world.nodes[['n1', 'n2', 'n3'].indexOf(leaderId!)]!);
  expect(await world.outcome(sent)).toBe('other');
});

it('a process that outlives its exit handlers stops', async () => {
  const { world, victim } = await pair();
  victim.process.beginExit('a bug');
  expect((await world.outcome(victim.stopped))?.message).toContain('began to exit');
});

describe.each([
  ['an exclusive', {}],
  ['a non-exclusive', SHARED],
])('the wait of %s shard', (_, options) => {
  it.each([
    ['throws', 1_000, [5_900, 7_000]],
    ['throws', 9_000, [5_900, 7_000]],
    ['throws', 11_000, [0, 500]],
    // Two connections that close within a second may mean that a proxy has died.
    ['is killed', 500, [3_500, 6_500]],
    ['is killed', 3_000, options === SHARED ? [0, 1_000] : [3_500, 6_500]],
  ])('whose next owner %s after %i ms is within %j', async (how, afterMs, [leastMs, mostMs]) => {
    const world = await ServiceWorld.start();
    const workers = await world.workers(ids('w', 4), options);
    await world.advance(10_000);
    const key = keyOf(3, 8);
    const owner = () => workers.find((worker) => worker.process.alive && worker.owns('jobs', key));
    const crash = async (throws: boolean) => {
      const { process } = owner()!;
      const crashedAtMs = world.world.nowMs;
      if (throws) process.beginExit('a bad record');
      process.kill();
      await world.until('the next owner', () => owner() !== undefined);
      return world.world.nowMs - crashedAtMs;
    };
    expect(await crash(true)).toBeLessThan(500);
    await world.advance(afterMs);
    const ms = await crash(how === 'throws');
    expect(ms).toBeGreaterThan(leastMs);
    expect(ms).toBeLessThan(mostMs);
  });

  it('is a fraction of a second if its owner stops gracefully', async () => {
    const { world, victim, failoverMs } = await pair(options);
    const closed = victim.close();
    expect(await failoverMs()).toBeLessThan(500);
    await world.outcome(closed);
  });

  it('ends when its killed owner has restarted', async () => {
    const { world, victim, other } = await pair(options);
    victim.process.kill();
    const next = await world.worker('victim', options);
    await world.until('all shards', () => total([next, other]) === 8, 300);
  });

  it('is about 7 s if its owner is killed just after an election', async () => {
    const { world, victim, failoverMs } = await pair(options);
    world.kill(world.leader(world.nodes)!);
    await world.until('a leader', () => world.leader(world.nodes) !== undefined);
    victim.process.kill();
    const ms = await failoverMs();
    expect(ms).toBeGreaterThan(6_000);
    expect(ms).toBeLessThan(7_500);
  });

  it('is about 7 s if its owner is frozen', async () => {
    const { victim, failoverMs } = await pair(options);
    victim.process.stall();
    const ms = await failoverMs();
    expect(ms).toBeGreaterThan(5_500);
    expect(ms).toBeLessThan(7_500);
  });

  it('for a successor at a higher epoch is about 7 s if its owner is cut off', async () => {
    const { world, victim, other, failoverMs } = await pair(options);
    const { shard, epoch } = victim.shards()[0]!;
    const kept = options === SHARED ? 4 : 0;
    cutOff(world, ['victim']);
    await world.advance(4_000);
    expect([victim.shards().length, other.shards().length]).toEqual([kept, 4]);
    expect(await failoverMs()).toBeLessThan(3_500);
    expect(victim.shards()).toHaveLength(kept);
    expect(other.owns('jobs', keyOf(shard, 8))?.epoch).toBeGreaterThan(epoch);
  });

  it('is none if the Raft leader dies', async () => {
    const { world, victim, other } = await pair(options);
    const owned = [...victim.shards(), ...other.shards()];
    world.kill(world.leader(world.nodes)!);
    await world.advance(10_000);
    expect(owned.filter(({ signal }) => !signal.aborted)).toHaveLength(8);
  });

  it('is over a few seconds after a quorum has returned', async () => {
    const { world, victim, other } = await pair(options);
    for (const life of world.nodes) world.kill(life);
    await world.advance(2_500);
    expect(total([victim, other])).toBe(8);
    await world.advance(1_500);
    expect(total([victim, other])).toBe(options === SHARED ? 8 : 0);
    await world.advance(16_000);
    expect(total([victim, other])).toBe(options === SHARED ? 8 : 0);
    for (const id of ['n1', 'n2']) world.begin(id);
    await world.until('all shards', () => total([victim, other]) === 8, 6_000);
  });
});
