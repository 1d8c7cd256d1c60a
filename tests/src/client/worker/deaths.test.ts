import { expect, it } from 'vitest';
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
