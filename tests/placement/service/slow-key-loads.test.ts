import { expect, it } from 'vitest';
import { failOutpacedKeyLoads, hasLoaded, keepsFailing } from '../../../placement/service/index.ts';

const NOW_MS = 20_000;
const common = { resource: 'stream:jobs', loadedAtMs: [19_900], tookMs: 5 };
const overdue = { keys: 10, firstAtMs: 10_000, shard: 3, needsMs: 100 };
const slow = { ...common, broker: 'w0', tookMs: 2_500, meanMs: 2_500, overdue };

function fails(...peers: object[]) {
  const all = [slow, ...peers.map((peer, n) => ({ ...common, broker: `w${n + 1}`, ...peer }))];
  return keepsFailing(failOutpacedKeyLoads(all, NOW_MS)[0]!, NOW_MS);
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

it('a peer that reports no mean time is compared by its last load', () => {
  expect([fails({ tookMs: 60 }), fails({ tookMs: 70 })]).toEqual([true, false]);
});

it('a worker with only overdue values has not loaded a key if half of the peers that have kept the limit outpace it', () => {
  const late = { ...slow, quickestMs: 2_100 };
  const hasLoadedBeside = (...peers: object[]) => {
    const all = [late, ...peers.map((peer, n) => ({ ...common, broker: `w${n + 1}`, ...peer }))];
    return hasLoaded(failOutpacedKeyLoads(all, NOW_MS)[0]!);
  };
  const [near, alsoLate] = [{ meanMs: 1_500 }, { meanMs: 2_500, quickestMs: 2_100 }];
  expect([hasLoadedBeside(quick, near), hasLoadedBeside(quick, alsoLate, alsoLate)]).toEqual([false, false]);
  expect([hasLoadedBeside(quick, near, near), hasLoadedBeside(alsoLate), hasLoadedBeside()]).toEqual([
    true,
    true,
    true,
  ]);
});
