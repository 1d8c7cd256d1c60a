import { expect, it } from 'vitest';
import { failsMoreOften, followFailureRates, suspectedKeyLoads } from '../../../placement/service/index.ts';
import type { FailureRates } from '../../../placement/service/index.ts';

const common = { resource: 'stream:jobs', tookMs: 1 };
const failure = { shard: 0, error: 'no', firstAtMs: 5_000, atMs: 9_900 };

/** Returns after how many seconds w1 fails more often than w2, given the keys that each fails in a second. */
function secondsToVerdict(keysIn: (second: number) => number[], shards = [10, 20]) {
  const totals = [0, 0];
  let rates: FailureRates = new Map();
  for (let second = 0; second < 1_000; second++) {
    const nowMs = 10_000 + 1_000 * second;
    const all = keysIn(second).map((keys, n) => ({
      ...{ ...common, broker: `w${n + 1}`, loadedAtMs: [0] },
      failed: { ...failure, atMs: nowMs, keys: n === 0 ? 10 : 1 },
      counts: { shards: shards[n]!, failed: (totals[n]! += keys), certain: 0 },
    }));
    rates = followFailureRates(rates, all, nowMs);
    if (failsMoreOften(rates, all[0]!, nowMs)) return second;
  }
  return null;
}

it.each([
  [0, 18],
  [0.25, 27],
  [0.5, 59],
  [0.75, null],
  [1, null],
])('if two peers each fail %f times as many keys, the verdict takes %s more keys', (part, keys) => {
  expect(secondsToVerdict(() => [1, 2 * part])).toBe(keys);
});

it('a worker with more shards may fail more keys', () => {
  expect(secondsToVerdict(() => [100, 1], [100, 1])).toBeNull();
  expect(secondsToVerdict(() => [100, 0], [100, 0])).toBeNull();
});

it('a burst that one worker reports a heartbeat sooner gives no verdict', () => {
  expect(secondsToVerdict((second) => [second === 1 ? 100 : 0, second === 2 ? 200 : 0])).toBeNull();
});

it('a long sound time does not hide a later fault', () => {
  expect(secondsToVerdict((second) => [second < 610 ? 10 : 40, 20])).toBeLessThan(620);
  expect(secondsToVerdict((second) => [second < 610 ? 10 : 40, 20])).toBeGreaterThanOrEqual(610);
});

it('a peer of 0.6.0, which reports no counts, is a witness unless it keeps failing', () => {
  const counts = { shards: 1, failed: 10, certain: 0 };
  const own = { ...common, counts, broker: 'w1', loadedAtMs: [4_000], failed: { ...failure, keys: 10 } };
  const isSuspected = (keys: number) => {
    const peer = { ...common, broker: 'w2', loadedAtMs: [7_000], failed: { ...failure, keys } };
    return suspectedKeyLoads([own, peer], new Map(), 10_000).includes(own);
  };
  expect([isSuspected(1), isSuspected(10)]).toEqual([true, false]);
});

it.each([
  ['a shard that came from the suspect', [0], true],
  ['shards of its own, as in an outage with other errors', [0, 7], false],
])('whether a peer is a witness if its keys keep failing in %s', (_, shards, isWitness) => {
  const report = (broker: string, recent: object, unanswered = recent) => ({
    ...{ ...common, broker, loadedAtMs: [4_000], counts: { shards: 4, failed: 12, certain: 12 } },
    failed: { ...failure, keys: 12, recent, unanswered },
  });
  const own = report('w1', { keys: 12, shards: [0, 1] });
  const peer = report('w2', { keys: 12, shards }, { keys: 0, shards: [] });
  expect(suspectedKeyLoads([own, peer], new Map(), 10_000).includes(own)).toBe(isWitness);
});
