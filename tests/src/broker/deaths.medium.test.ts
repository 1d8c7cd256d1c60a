import { expect, it } from 'vitest';
import { AdminClient } from '../../../src/client/index.ts';
import { CliWorld } from '../../support/worlds/cli-world.ts';
import { DataClient } from '../../support/worlds/data-client.ts';

async function replicated() {
  const world = await CliWorld.start();
  await world.advance(5_000);
  const row = () => world.lives.at(-1)!.running.node.state.assignments.get('stream:orders/0')!;
  const crash = (id: string) => {
    world.processOf(id).beginExit('a bug');
    world.killHost(id);
  };
  const append = () =>
    new DataClient(world, 'b1:1').request('append', { shard: row().shard, records: ['a'] });
  return { world, row, crash, append };
}

it('a leader that throws is replaced once its follower was heard again', async () => {
  const { world, row, crash } = await replicated();
  crash('b1');
  await world.advance(1_600);
  expect(row()).toMatchObject({ leader: 'b2', state: 'active' });
});

it.each([
  ['b1', 'b2'],
  ['b2', 'b1'],
])('%s stays in sync if it throws when %s vanishes', async (thrower, lost) => {
  const { world, row, crash } = await replicated();
  world.processOf(lost).stall();
  // The nodes can tell that a broker has vanished only once its heartbeat is late, whenever the last one came.
  await world.advance(1_300);
  crash(thrower);
  await world.advance(2_000);
  world.startBroker(thrower);
  await world.advance(30_000);
  // Its stop was not clean, so it leads only once it has been compared with the other copy.
  expect(row()).toMatchObject({
    leader: thrower,
    state: 'assigning',
    inSync: expect.arrayContaining([thrower]),
  });
  world.processOf(lost).resume(true);
  await world.until('the comparison', () => row().state === 'active');
});

it('an append waits under 5 s for a follower that is killed', async () => {
  const { world, row, append } = await replicated();
  const killedAtMs = world.world.nowMs;
  world.killHost('b2');
  expect(await world.outcome(append())).toMatchObject({ type: 'append.ok' });
  expect(world.world.nowMs - killedAtMs).toBeLessThan(5_000);
  expect(row().inSync).toEqual(['b1']);
});

it('health fails within a heartbeat once an append has waited 2 s, until it is acknowledged', async () => {
  const { world, append } = await replicated();
  const process = world.process('admin');
  const { clock, random } = process;
  const admin = new AdminClient({ net: world.network.netOf(process), clock, random, endpoints: ['n1:7401'] });
  const check = async () =>
    (await world.outcome(admin.call('cluster.health', {}))).checks.find(({ name }) => name === 'appends');
  world.network.setCut('b1', 'b2', true);
  const appended = append();
  await world.advance(1_900);
  expect(await check()).toBeUndefined();
  await world.advance(1_200);
  expect(await check()).toMatchObject({
    ok: false,
    detail: expect.stringContaining('the disks and links of b1'),
  });
  expect(await world.outcome(appended)).toMatchObject({ type: 'append.ok' });
  // A heartbeat without news may wait a quarter of its interval to be gathered with others.
  await world.advance(1_300);
  expect(await check()).toBeUndefined();
});
