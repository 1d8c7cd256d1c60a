// What scripts written for release 0.0.0 rely on.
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
])('%s asks on a terminal, and only warns a script', async (line) => {
  const world = await withLostBrokers();
  expect(await world.cli(line, NO)).toMatchObject({
    code: 4,
    note: expect.stringContaining('not confirmed'),
  });
  expect(await world.cli(line)).toMatchObject({ code: 0, note: expect.stringMatching(/^warning: .*--yes/m) });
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

it('broker append and broker read print the id and type of the reply', async () => {
  const world = await CliWorld.start();
  const json = async (line: string) => JSON.parse((await world.cli(`${line} -o json`)).out);
  expect(await json('broker append orders/0 x')).toMatchObject({ id: 1, type: 'append.ok', offset: 30 });
  expect(await json('broker read orders/0')).toMatchObject({ id: 1, type: 'read.ok', end: 31 });
});

it('shard explain prints the offsets of the destination of a move', async () => {
  const world = await CliWorld.start();
  await world.cli('move start orders/0 --to b3');
  await world.advance(2_000);
  const { offsets } = JSON.parse((await world.cli('shard explain orders/0 -o json')).out);
  expect(offsets).toEqual({
    generation: expect.any(Number),
    leaderOffset: 30,
    followers: expect.objectContaining({ b3: offsets.destinationOffset }),
    destination: expect.stringMatching(/^b3#/),
    destinationOffset: expect.any(Number),
    progressAtMs: expect.any(Number),
    ageMs: expect.any(Number),
  });
});
