import { expect, it } from 'vitest';
import { Backoff } from '../../../src/platform/backoff.ts';

it('waits double up to their limit, and start again after a reset', () => {
  const backoff = new Backoff({ firstMs: 50, maxMs: 300 });
  expect(Array.from({ length: 5 }, () => backoff.next())).toEqual([50, 100, 200, 300, 300]);
  backoff.reset();
  expect(backoff.next()).toBe(50);
});

it('jitter shortens a wait by at most half, and leaves the later waits alone', () => {
  const backoff = new Backoff({ firstMs: 100, maxMs: 1_000 });
  expect(backoff.next({ nextUint32: () => 0 })).toBe(50);
  expect(backoff.next({ nextUint32: () => 2 ** 32 - 1 })).toBeCloseTo(200);
  expect(backoff.next()).toBe(400);
});
