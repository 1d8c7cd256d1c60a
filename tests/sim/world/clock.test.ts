import { expect, it } from 'vitest';
import { SimProcess, SimWorld } from '../../../sim/index.ts';

it('a busy machine delays each turn and keeps their order', async () => {
  const world = new SimWorld(1);
  const process = new SimProcess(world, 'a', { life: 1, driftPart: 0, wallOffsetMs: 0 });
  const ran: string[] = [];
  const defer = (name: string): void => process.clock.defer(() => ran.push(`${name} ${world.nowMs}`));
  process.turnMs = 50;
  defer('first');
  process.turnMs = 0;
  defer('second');
  await world.run({ untilMs: 60 });
  defer('third');
  await world.run({ untilMs: 61 });
  expect(ran).toEqual(['first 50', 'second 50', 'third 60']);
});
