import { expect, test } from 'vitest';
import { READ_WINDOW_MS, ReadPace } from '../../../../../src/wire/rpc/limits/read-pace.ts';

test('a client that takes a byte now and then is too slow all the same', () => {
  const pace = new ReadPace(0);
  let taken = 0;
  for (let nowMs = 0; nowMs < READ_WINDOW_MS; nowMs += 1_000) {
    taken += 1;
    expect(pace.isTooSlow(nowMs, taken)).toBe(false);
  }
  expect(pace.isTooSlow(READ_WINDOW_MS, taken)).toBe(true);
});

test('a client is fast enough with 64 KiB in each window, counted from the last', () => {
  const pace = new ReadPace(0, 1_000);
  expect(pace.isTooSlow(30_000, 1_000 + 65_536)).toBe(false);
  expect(pace.isTooSlow(59_999, 1_000 + 65_536)).toBe(false);
  expect(pace.isTooSlow(60_000, 1_000 + 2 * 65_536 - 1)).toBe(true);
  expect(new ReadPace(0, 1_000).isTooSlow(30_000, 1_000 + 65_535)).toBe(true);
});
