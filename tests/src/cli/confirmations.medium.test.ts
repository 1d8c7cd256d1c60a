import { expect, it } from 'vitest';
import { CliWorld } from '../../support/worlds/cli-world.ts';

const NO = { environment: { ask: async () => 'n' } };

async function withLostBrokers(): Promise<CliWorld> {
  const world = await CliWorld.start();
  world.startBroker('b4');
  await world.cli('placement pause');
  await world.advance(1_000);
  for (const id of ['b1', 'b2', 'b4']) world.killHost(id);
  await world.advance(15_000);
  return world;
}

it.each([
  'stream delete orders',
  'broker remove b4',
  'shard abandon orders/0',
  'import -f cluster.json --overwrite',
])('%s asks on a terminal, and needs --yes in a script', async (line) => {
  const world = await withLostBrokers();
  expect(await world.cli(line, NO)).toMatchObject({
    code: 4,
    note: expect.stringContaining('not confirmed'),
  });
  expect(await world.cli(line)).toMatchObject({ code: 2, note: expect.stringContaining('add --yes') });
  expect((await world.cli(`${line} --yes`)).code).toBe(0);
});

it('the bulk forms need --yes in a script', async () => {
  const world = await withLostBrokers();
  for (const line of [
    'stream delete --all',
    'broker remove --down',
    'import -f cluster.json --overwrite --discard-records',
  ])
    expect(await world.cli(line)).toMatchObject({ code: 2, note: expect.stringContaining('add --yes') });
});
