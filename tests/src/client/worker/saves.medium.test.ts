import { expect, it } from 'vitest';
import type { WorkerOptions } from '../../../../src/client/index.ts';
import { sleep } from '../../../../src/platform/waits.ts';
import { ServiceWorld } from '../../../support/worlds/service-world.ts';

const never = () => new Promise<never>(() => {});
const resources = { jobs: { shards: 1 } };

/** w1 owns the only shard, and w2 stands by. A move hands over at once. */
async function pair(savesInMs: number, more: Partial<WorkerOptions> = {}) {
  const world = await ServiceWorld.start();
  const { clock } = world.process('store');
  const log: string[] = [];
  const [w1] = await world.workers(['w1'], {
    resources,
    moveWaitMs: 0,
    async onDeactivate({ signal }) {
      await sleep(clock, savesInMs);
      log.push(signal.aborted ? 'too late' : 'saved');
    },
    ...more,
  });
  await world.worker('w2', { resources, onActivate: () => void log.push('loaded') });
  const losses = () => w1.errors.filter(({ message }) => message.includes('state may be lost')).length;
  const move = () => world.call('move.start', { shard: 'jobs/0', to: 'w2' });
  return { world, clock, log, w1, losses, move };
}

it.each([
  { savesInMs: 4_999, more: {} },
  { savesInMs: 4_999, more: { onShard: never } },
  { savesInMs: 20_000, more: { handOverMs: 60_000, saveMs: 21_000 } },
])('a save has time of its own beside a request that never ends: %j', async ({ savesInMs, more }) => {
  const { world, log, w1, losses, move } = await pair(savesInMs, more);
  void w1.run('jobs', 'a', never);
  await move();
  await world.advance(('handOverMs' in more ? 60_000 : 5_000) + savesInMs + 1_000);
  expect([log, losses()]).toEqual([['saved', 'loaded'], 0]);
});

it('a save that takes too long is reported, and is the result of close', async () => {
  const { world, log, w1, losses } = await pair(11_000);
  await world.outcome(w1.close());
  await world.advance(2_000);
  expect([log, losses()]).toEqual([['loaded', 'too late'], 1]);
  expect(await w1.stopped).toMatchObject({ code: 'deadline_exceeded', data: { reason: 'not_saved' } });
});

it.each([
  [250, 'saved', 0],
  [2_000, 'too late', 1],
])(
  'when the lease ends beside a slow request, a save of %i ms is %s',
  async (savesInMs, outcome, reports) => {
    const { world, log, w1, losses } = await pair(savesInMs);
    void w1.run('jobs', 'a', never);
    for (const { process } of world.nodes) process.stall();
    await world.advance(15_000);
    expect([log, losses()]).toEqual([[outcome], reports]);
  },
);

it('late work succeeds on a worker that neither loads nor saves', async () => {
  const { world, clock, w1, move } = await pair(0, { onDeactivate: undefined });
  const late = w1.run('jobs', 'a', ({ signal }) => sleep(clock, 8_000).then(() => signal.aborted));
  await move();
  expect(await world.outcome(late)).toBe(true);
});

it('a save that its own time limit aborts is reported', async () => {
  const aborted = Object.assign(new Error('too slow'), { name: 'AbortError' });
  const { world, w1, losses } = await pair(0, { onDeactivate: () => Promise.reject(aborted) });
  await world.outcome(w1.close());
  expect([losses(), (await w1.stopped)?.cause]).toEqual([1, aborted]);
});

it('a worker that closes without the nodes saves while its lease lasts', async () => {
  const { world, log, w1, losses } = await pair(1_500);
  for (const { process } of world.nodes) process.kill();
  await world.outcome(w1.close());
  expect([log, losses()]).toEqual([['saved'], 0]);
});

it('a lost lease ends the shards one after another, and not each inside the last', async () => {
  const world = await ServiceWorld.start();
  const order: number[] = [];
  const [w1] = await world.workers(['w1'], {
    onShard: ({ shard, signal }) => signal.addEventListener('abort', () => order.push(shard)),
    onDeactivate: ({ shard }) => order.push(shard),
  });
  w1.process.stall();
  await world.advance(5_000);
  w1.process.resume(true);
  await world.advance(1);
  expect([order.length, order]).toEqual([16, [...new Set(order)].flatMap((shard) => [shard, shard])]);
});
