import { expect, it } from 'vitest';
import { ServerWorld } from '../../support/worlds/server-world.ts';

it('a running node offers `node` as `plane` too', async () => {
  const w = new ServerWorld();
  const life = w.begin('n1', {}, ['n1']);
  await w.until('a leader', () => life.node?.plane.leadership().established === true);
  expect(life.running.plane).toBe(life.running.node);
});
