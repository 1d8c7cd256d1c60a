import { expect, it } from 'vitest';
import { SaveQueue } from '../../../../src/client/worker/keys/save-queue.ts';
import { Semaphore } from '../../../../src/platform/semaphore.ts';
import { VirtualClock } from '../../../support/fakes/virtual-clock.ts';

/** Queues 5,000 saves, and returns how long they take and how many have run at once. */
async function saveAll(durationMs: (n: number, nowMs: number) => number, pool = Infinity) {
  const clock = new VirtualClock({ startMs: 0 });
  const [queue, connections] = [new SaveQueue(clock), new Semaphore(pool)];
  const result = { saved: 0, tookMs: 0, mostAtOnce: 0 };
  let begun = 0;
  for (let n = 0; n < 5_000; n++) {
    const save = () => {
      const beganAtMs = clock.now();
      result.mostAtOnce = Math.max(result.mostAtOnce, ++begun - result.saved);
      const query = () =>
        void clock.setTimeout(
          () => {
            connections.leave(query);
            queue.noteSuccess(beganAtMs);
            result.saved++;
            queue.leave(save);
            result.tookMs = clock.now();
          },
          durationMs(n, clock.now()),
        );
      connections.enter(query);
    };
    queue.enter(save);
  }
  await clock.advance(60_000);
  expect(result.saved).toBe(5_000);
  return result;
}

it('a distant store gets more saves at once for as long as that makes them faster', async () => {
  const { tookMs, mostAtOnce } = await saveAll(() => 25);
  expect(mostAtOnce).toBe(1_024);
  expect(tookMs).toBeLessThan(300);
});

it('saves that skip an unchanged value do not keep the others few', async () => {
  const { tookMs } = await saveAll((n) => (n % 4 === 0 ? 500 : 0));
  expect(tookMs).toBeLessThan(4_000);
});

it.each([1, 3, 20])('a pool whose queries take %i ms gets no long queue', async (queryMs) => {
  const { tookMs, mostAtOnce } = await saveAll(() => queryMs, 10);
  expect(tookMs).toBe(500 * queryMs);
  expect(mostAtOnce).toBeLessThanOrEqual(128);
});

it.each([10, 500, 1_000])(
  'a writer with a batch each second gets growing batches, if its first is due in %i ms',
  async (dueMs) => {
    const { tookMs } = await saveAll((_, nowMs) => (nowMs === 0 ? dueMs : 1_000));
    expect(tookMs).toBeLessThanOrEqual(10_000);
  },
);

it('saves that share a link return together like a batch, but do not grow like one', async () => {
  const clock = new VirtualClock({ startMs: 0 });
  const queue = new SaveQueue(clock);
  const running: (() => void)[] = [];
  for (let n = 0; n < 1_000; n++) {
    const save = () => void running.push(save);
    queue.enter(save);
  }
  while (running.length > 0) {
    expect(running.length).toBeLessThanOrEqual(64);
    const beganAtMs = clock.now();
    await clock.advance(50 * running.length);
    for (const save of running.splice(0)) {
      queue.noteSuccess(beganAtMs);
      queue.leave(save);
    }
  }
});

it('a quick first batch earns its doubling, even if the second is slow', async () => {
  const begunAtMs: number[] = [];
  await saveAll((_, nowMs) => (begunAtMs.push(nowMs), { 0: 1_000, 1_000: 5_000 }[nowMs] ?? 20));
  expect(begunAtMs.filter((ms) => ms === 6_000)).toHaveLength(64);
});
