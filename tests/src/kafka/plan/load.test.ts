import { expect, it } from 'vitest';
import { topic } from '../support/clusters.ts';
import { on, planOf, times } from '../support/plans.ts';

const valuesOf = (name: string, values: number[]) =>
  values.map((value, i) => [`${name}-${i}`, value] as const);
const PAIRS = topic('t', '1,2 1,2 2,1 2,1');
const loads = new Map(valuesOf('t', [50, 30, 20, 0]));

it.each([undefined, 'leaders'] as const)('levels load by the order of replicas, with --only %s', (only) => {
  const { end, summary, files } = planOf(PAIRS, { ...on('ab'), loads, only });
  expect([
    [1, 2, 2, 1],
    [2, 1, 1, 2],
  ]).toContainEqual(end.map(([leader]) => leader));
  expect(summary).toMatchObject({
    before: { loadRatio: 1.6 },
    after: { loadRatio: 1 },
    changes: { copies: 0 },
  });
  expect(JSON.parse(files.get('cluster.json')!).policy.loadTolerance).toBe(5);
});

it('changes nothing within the tolerance', () => {
  expect(planOf(PAIRS, { ...on('ab'), loads, loadTolerance: 60 }).summary.changes.partitions).toBe(0);
});

it('counts the load of topics that it may not change', () => {
  const all = new Map([...valuesOf('t', [25, 0, 25, 0]), ...valuesOf('u', [50, 0])]);
  const { end } = planOf([...PAIRS, ...topic('u', '1,2 2,1')], { ...on('ab'), loads: all, exclude: ['u'] });
  expect(end.map(([leader]) => leader)).toEqual([2, 1, 2, 1, 1, 2]);
});

it('names partitions that are too hot, have no rate, or are unknown', () => {
  const { notes } = planOf(PAIRS, {
    ...on('ab'),
    loads: new Map([...valuesOf('t', [90, 0, 5]), ['x-0', 1]]),
  });
  expect(notes).toMatchObject({ hot_partition: ['t-0'], loads_missing: ['t-3'], loads_unknown: ['x-0'] });
});

it('refuses the loads of another cluster, and loads beside --only remove', () => {
  expect(() => planOf(PAIRS, { ...on('ab'), loads: new Map([['x-0', 1]]) })).toThrow(
    'no partition of --topics',
  );
  expect(() => planOf(PAIRS, { ...on('abc'), loads, only: 'remove', remove: [1] })).toThrow('make two plans');
});

it('gives a new broker about half of the bytes', () => {
  const sizes = new Map(valuesOf('t', [900, 20, 500, 10, 700, 30]));
  expect(planOf(topic('t', times(6, '1')), { ...on('aa'), sizes }).summary.changes).toMatchObject({
    copies: 3,
    bytes: 930,
  });
});
