import { expect, it } from 'vitest';
import { suspectedKeyLoads } from '../../../placement/service/index.ts';

/** Whether a worker is suspected after a run of failed keys, beside a peer that fails some keys too. */
function isSuspected(inARow: number, ofPeer: object) {
  const failed = { shard: 0, error: 'no', firstAtMs: 5_000, atMs: 9_900 };
  const common = { resource: 'stream:jobs', tookMs: 1 };
  const own = { ...common, broker: 'w1', loadedAtMs: [4_000], failed: { ...failed, keys: inARow } };
  const peer = { ...common, broker: 'w2', loadedAtMs: [7_000], failed: { ...failed, keys: 1, ...ofPeer } };
  return suspectedKeyLoads([own, peer], new Map(), 10_000).includes(own);
}

it.each([
  [15, 19],
  [10, 46],
  [5, 267],
])('beside a peer that loads %i keys of 20, %i failures in a row are no chance', (successes, inARow) => {
  const peer = { successes, recent: { keys: 100, shards: [] } };
  expect([isSuspected(inARow - 1, peer), isSuspected(inARow, peer)]).toEqual([false, true]);
});

it('a peer of 0.6.0, which counts no successes, is a witness unless it keeps failing', () => {
  expect([isSuspected(10, {}), isSuspected(10, { keys: 10 })]).toEqual([true, false]);
});
