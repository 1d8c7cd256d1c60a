import { expect, it } from 'vitest';
import { CliWorld } from '../../../support/worlds/cli-world.ts';

it('shard explain repeats what the last layout has found about the shard', async () => {
  const world = await CliWorld.start();
  for (const id of ['b1', 'b2', 'b3']) world.killHost(id);
  await world.advance(10_000);
  await world.cli('stream create late --shards 2');
  await world.advance(5_000);
  const json = async (line: string) => JSON.parse((await world.cli(`${line} -o json`)).out) as object;
  const plan = (await json('placement plan')) as Record<
    'waiting' | 'unplaceable',
    { shard: string; reason: string }[]
  >;
  const found = [...plan.waiting, ...plan.unplaceable].filter(({ shard }) => shard === 'stream:late/1');
  expect(found).toHaveLength(1);
  expect(await json('shard explain late/1')).toMatchObject({ waiting: [{ reason: found[0]!.reason }] });
});
