import { expect, it } from 'vitest';
import { FinishEstimate } from '../../../src/control/passes/finish-estimate.ts';

it('the time left follows the last moves, without the time in which nothing moved', () => {
  const pace = new FinishEstimate();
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

it('the pace is measured again when more moves are left than before', () => {
  const pace = new FinishEstimate();
  for (const [atMs, left] of [
    [0, 10],
    [1_000, 9],
    [2_000, 20],
  ] as const)
    pace.note({ atMs, left, isMoving: true });
  expect(pace.leftMs(2_000)).toBeNull();
  pace.note({ atMs: 2_100, left: 17, isMoving: true });
  expect(pace.leftMs(2_100)).toBe(567);
});

it('the time left grows while no move finishes, however many passes run', () => {
  const pace = new FinishEstimate();
  expect(pace.leftMs(0)).toBe(0);
  pace.note({ atMs: 0, left: 3, isMoving: true });
  for (let n = 1; n <= 100; n++) pace.note({ atMs: 10 * n, left: 2, isMoving: true });
  expect([pace.leftMs(1_000), pace.leftMs(2_000)]).toEqual([2_000, 4_000]);
});

it('a slow move counts for the pace until 32 others have finished', () => {
  const pace = new FinishEstimate();
  pace.note({ atMs: 0, left: 64, isMoving: true });
  for (let left = 63; left >= 32; left--) pace.note({ atMs: 1_000, left, isMoving: true });
  expect(pace.leftMs(1_000)).toBe(1_000);
  pace.note({ atMs: 1_000, left: 31, isMoving: true });
  expect(pace.leftMs(1_000)).toBe(0);
});
