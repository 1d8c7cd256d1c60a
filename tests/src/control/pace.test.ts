import { expect, it } from 'vitest';
import { Pace } from '../../../src/control/pace.ts';

it('the time left follows the last moves, without the time in which nothing moved', () => {
  const pace = new Pace();
  pace.note({ atMs: 0, left: 100, isMoving: false });
  pace.note({ atMs: 60_000, left: 100, isMoving: false });
  expect(pace.leftMs(60_500)).toBeNull();
  pace.note({ atMs: 61_000, left: 99, isMoving: true });
  expect(pace.leftMs(61_000)).toBe(99_000);
  for (let n = 1; n <= 49; n++) pace.note({ atMs: 61_000 + 10 * n, left: 99 - n, isMoving: true });
  expect(pace.leftMs(61_490)).toBe(500);
  pace.note({ atMs: 62_000, left: 0, isMoving: true });
  expect(pace.leftMs(70_000)).toBe(0);
});
