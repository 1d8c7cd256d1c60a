import { expect, test } from 'vitest';
import { durationText } from '../../../src/views/duration.ts';

test.each([
  [0, '0 s'],
  [450, '0.4 s'],
  [9_990, '9.9 s'],
  [10_900, '10 s'],
  [60_000, '1 m 0 s'],
  [3_599_999, '59 m 59 s'],
  [86_399_999, '23 h 59 m'],
  [86_400_000, '1 d 0 h'],
  [59_999, '59 s'],
  [260_000, '4 m 20 s'],
  [3_600_000, '1 h 0 m'],
  [93_600_000, '1 d 2 h'],
])('%i ms is %s', (ms, text) => {
  expect(durationText(ms)).toBe(text);
});
