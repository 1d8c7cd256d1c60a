import { expect, it } from 'vitest';
import { CliWorld } from '../../support/worlds/cli-world.ts';

async function replicated() {
  const world = await CliWorld.start();
  await world.advance(5_000);
  const row = () => world.lives.at(-1)!.running.node.state.assignments.get('stream:orders/0')!;
  const crash = (id: string) => {
    world.processOf(id).beginExit('a bug');
    world.killHost(id);
  };
  return { world, row, crash };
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
  await world.advance(300);
  crash(thrower);
  await world.advance(2_000);
  world.startBroker(thrower);
  await world.advance(30_000);
  expect(row()).toMatchObject({ leader: thrower, state: 'active' });
});
