import { expect, it } from 'vitest';
import { failOutpacedKeyLoads, hasLoaded, keepsFailing } from '../../../placement/service/index.ts';

const NOW_MS = 20_000;
const common = { resource: 'stream:jobs', loadedAtMs: [19_900], tookMs: 5 };
const overdue = { keys: 10, firstAtMs: 10_000, shard: 3, needsMs: 100 };
const slow = { ...common, broker: 'w0', tookMs: 2_500, meanMs: 2_500, overdue };

const withNames = (peers: object[]) => peers.map((peer, n) => ({ ...common, broker: `w${n + 1}`, ...peer }));

function fails(...peers: object[]) {
  return keepsFailing(failOutpacedKeyLoads([slow, ...withNames(peers)], new Map(), NOW_MS)[0]!, NOW_MS);
}

const [quick, alike] = [{ meanMs: 60 }, { meanMs: 70 }];

it('overdue values are failures if at least half of the peers outpace the worker', () => {
  expect([fails(quick, alike), fails(quick, alike, alike), fails(alike), fails()]).toEqual([
    true,
    false,
    false,
    false,
  ]);
});

it('the time of an idle peer counts only until another peer has loaded a key', () => {
  const idle = { ...quick, loadedAtMs: [9_000] };
  expect([fails(idle, idle), fails(idle, idle, alike)]).toEqual([true, false]);
});

it('a peer of another resource, or one that has never loaded a key, is not compared', () => {
  expect(fails({ ...quick, resource: 'stream:other' }, { loadedAtMs: [], tookMs: 0 })).toBe(false);
});

function hasLoadedBeside(peers: object[], worker = {}) {
  const all = [{ ...slow, quickestMs: 2_100 }, ...withNames(peers)];
  return hasLoaded(failOutpacedKeyLoads(all, new Map([['w0', worker]]), NOW_MS)[0]!);
}

const [near, alsoLate] = [
  { tookMs: 1_500, meanMs: 1_500 },
  { tookMs: 2_500, meanMs: 2_500, quickestMs: 2_100 },
];

it('a worker with only overdue values has not loaded a key if half of the peers that have kept the limit are quicker', () => {
  const outpacing = [
    [quick, near],
    [quick, alsoLate, alsoLate],
  ];
  expect(outpacing.map((peers) => hasLoadedBeside(peers))).toEqual([false, false]);
  const others = [[quick, near, near], [alsoLate], []];
  expect(others.map((peers) => hasLoadedBeside(peers))).toEqual([true, true, true]);
});

it('once such a worker has backed off, it is enough that a peer has ever kept the limit', () => {
  const blamed = { downsAtMs: [15_000] };
  expect([hasLoadedBeside([near], blamed), hasLoadedBeside([alsoLate], blamed)]).toEqual([false, true]);
});
