import { expect, test } from 'vitest';
import type { KeyValueStore } from '../../../../src/platform/disk/disk.ts';
import { SyncTimes } from '../../../../src/platform/disk/sync-times.ts';
import { createSystemClock } from '../../../../src/platform/clock.ts';

test('the longest sync counts once it ends, and before that with its time so far', async () => {
  let nowMs = 0;
  let end: (error?: Error) => void = () => {};
  const store = {
    write: () =>
      new Promise<void>((resolve, reject) => {
        end = (error) => (error === undefined ? resolve() : reject(error));
      }),
  } as unknown as KeyValueStore;
  const syncs = new SyncTimes({ ...createSystemClock(), now: () => nowMs });
  const took: number[] = [];
  syncs.onSync((ms) => took.push(ms));
  const measured = syncs.measured(store);

  const first = measured.write([]);
  nowMs = 300;
  expect(syncs.takeLongestMs()).toBe(300);
  nowMs = 700;
  end();
  await first;
  expect(syncs.takeLongestMs()).toBe(700);
  expect(syncs.takeLongestMs()).toBe(0);

  const second = measured.write([]);
  nowMs = 750;
  end(new Error('input/output error'));
  await expect(second).rejects.toThrow('input/output error');
  expect(syncs.takeLongestMs()).toBe(50);
  expect(took).toEqual([700, 50]);
});
