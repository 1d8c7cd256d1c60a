import { setTimeout as sleep } from 'node:timers/promises';
import { afterEach, expect, it, vi } from 'vitest';
import { createProcessMetrics } from '../../../src/metrics/index.ts';

afterEach(() => void vi.useRealTimers());

it('every scrape shows a stall of the event loop, until the clock ends its window', async () => {
  vi.useFakeTimers({ toFake: ['setInterval'] });
  const metrics = createProcessMetrics('n1');
  const longest = async (): Promise<number[]> => {
    const series = /^(?:evenkeel_event_loop.*percentile="100".*|nodejs_eventloop_lag_max\S+) (\S+)$/gm;
    return Array.from((await metrics.exposition()).matchAll(series), ([, value]) => Number(value));
  };
  const stalled = [0, 1].map(() => expect.toSatisfy((seconds: number) => seconds >= 0.08));
  // The first run of the timer only starts the measurement.
  for (let turn = 0; turn < 3; turn += 1) await sleep(15);
  Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 200);
  await sleep(30);

  expect(await longest()).toEqual(stalled);
  expect(await longest()).toEqual(stalled);
  vi.advanceTimersByTime(60_000);
  expect(await longest()).toEqual(stalled);
  vi.advanceTimersByTime(60_000);
  expect(await longest()).toEqual([0, 0]);
});
