import { expect, it } from 'vitest';
import { CliWorld } from '../../../support/worlds/cli-world.ts';

it('shard explain prints the offset of the destination of a move', async () => {
  const world = await CliWorld.start();
  await world.cli('move start orders/0 --to b3');
  await world.advance(2_000);
  const { offsets } = JSON.parse((await world.cli('shard explain orders/0 -o json')).out);
  expect(offsets).toEqual({
    generation: expect.any(Number),
    leaderOffset: 30,
    followers: expect.objectContaining({ b3: expect.any(Number) }),
    ageMs: expect.any(Number),
  });
});
