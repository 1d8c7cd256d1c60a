import { expect, it } from 'vitest';
import { sleep } from '../../../../src/platform/waits.ts';
import { ServiceWorld } from '../../../support/worlds/service-world.ts';

async function start() {
  const world = await ServiceWorld.start();
  const [worker] = await world.workers(['w1']);
  const inOrder = <T>(key: string, work: () => T) => worker.run('jobs', key, work, { ordered: true });
  return { world, inOrder, pause: (ms: number) => sleep(worker.process.clock, ms) };
}

it('ordered work that awaits its own turn fails with the reason, also by way of another key', async () => {
  const { world, inOrder, pause } = await start();
  const inner = () => pause(10).then(() => inOrder('a', () => 'ran'));
  for (const work of [inner, () => inOrder('b', inner)]) {
    const [failed, next] = [inOrder('a', work).catch((error) => error), inOrder('a', () => 'next')];
    expect(await world.outcome(failed)).toMatchObject({
      code: 'invalid_argument',
      data: { reason: 'own_turn' },
    });
    expect(await world.outcome(next)).toBe('next');
  }
});

it('a call that ordered work only starts takes its turn like any other, however long the queue is', async () => {
  const { world, inOrder, pause } = await start();
  const order: string[] = [];
  let started;
  void inOrder('a', async () => {
    await pause(10);
    started = inOrder('a', () => order.push('started'));
    await pause(500);
    order.push('first');
  });
  await world.outcome(inOrder('a', () => pause(5_000).then(() => order.push('second'))));
  await world.outcome(started);
  expect(order).toEqual(['first', 'second', 'started']);
});
