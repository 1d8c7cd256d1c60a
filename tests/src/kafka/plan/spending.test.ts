import { describe, expect, it } from 'vitest';
import type { Summary } from '../../../../src/kafka/index.ts';
import { topic } from '../support/clusters.ts';
import { on, planOf, times } from '../support/plans.ts';

const sizesOf = (name: string, sizes: number[]) => sizes.map((size, i) => [`${name}-${i}`, size] as const);
const bytesOf = ({ brokers }: Summary) => brokers.map(({ after }) => after.bytes);
const copiesBy = ({ causes }: Summary) =>
  Object.fromEntries(Object.entries(causes).map(([cause, { copies }]) => [cause, copies]));

it('a plan copies nothing where new orders level the leaders', () => {
  expect(planOf(topic('t', '4,3 4,2 3,1 2,1'), on('----')).summary).toMatchObject({
    changes: { copies: 0 },
    after: { leaderSpread: 0 },
  });
});

describe('with sizes', () => {
  it('new brokers get their share of the bytes', () => {
    const sizes = new Map(sizesOf('t', [199, 199, 199, 199, 1, 1, 1, 1]));
    const { summary } = planOf(topic('t', times(4, '1 2')), { ...on('----'), sizes });
    expect([bytesOf(summary), summary.before.fullestBytes, summary.after.fullestBytes]).toEqual([
      [200, 200, 200, 200],
      400,
      200,
    ]);
  });

  const partitions = topic('t', '1 1 2 2');
  const sizes = new Map(sizesOf('t', [100, 100, 10, 10]));

  it('level counts stay, unless --size-tolerance asks for an exchange', () => {
    expect(planOf(partitions, { ...on('--'), sizes }).summary.changes.copies).toBe(0);
    const { summary, files } = planOf(partitions, { ...on('--'), sizes, sizeTolerance: 10 });
    expect([bytesOf(summary), summary.causes.levelling]).toEqual([[110, 110], { copies: 2, bytes: 110 }]);
    expect(JSON.parse(files.get('cluster.json')!).policy.sizeTolerance).toBe(10);
  });

  it('excluded topics fill disks too', () => {
    const all = new Map([...sizes, ...sizesOf('u', [0, 180])]);
    const options = { ...on('--'), sizes: all, sizeTolerance: 10, exclude: ['u'] };
    expect(planOf([...partitions, ...topic('u', '1 2')], options).summary.changes.copies).toBe(0);
  });

  it('a broker that stays too full is named', () => {
    expect(planOf(partitions, { ...on('--'), sizes, sizeTolerance: 10, copyBudgetBytes: 50 }).notes).toEqual({
      size_uneven: ['1'],
    });
  });
});

describe('the copies of a drain that also levels', () => {
  const partitions = [...topic('a', times(8, '1,2')), ...topic('b', '5,1')];
  const options = { ...on('-----'), remove: [5] };

  it('are split by cause, beside the end without the optional ones', () => {
    const { summary } = planOf(partitions, options);
    expect(copiesBy(summary)).toEqual({ repair: 0, drain: 1, zones: 0, levelling: 8 });
    expect([summary.neededOnly?.topicCopySpread, summary.after.topicCopySpread]).toEqual([8, 1]);
  });

  it.each([
    ['one factor', partitions],
    ['several factors', [...partitions, ...topic('c', '1 1,2 1')]],
  ])('keep to a budget, always drain, and go on in the next plan, for topics of %s', (_name, start) => {
    expect(copiesBy(planOf(start, { ...options, copyBudget: 0 }).summary)).toMatchObject({
      drain: 1,
      levelling: 0,
    });
    const { summary, end } = planOf(start, { ...options, copyBudget: 4 });
    const next = planOf(
      start.map((each, i) => ({ ...each, replicas: end[i]!, isr: end[i]!, leader: end[i]![0]! })),
      options,
    );
    expect(summary.changes.copies).toBe(4);
    expect(summary.deferred!.copies).toBeGreaterThanOrEqual(5);
    expect(next.summary.after.copySpread).toBe(planOf(start, options).summary.after.copySpread);
  });
});

it('a dead broker, a higher factor and a rack violation are causes of their own', () => {
  const dead = topic('t', '1,3').map((each) => ({ ...each, isr: [1] }));
  expect(copiesBy(planOf(dead, { ...on('--'), remove: [3] }).summary)).toMatchObject({ repair: 1, drain: 0 });
  expect(copiesBy(planOf(topic('t', '1'), { ...on('ab'), replicationFactor: 2 }).summary)).toMatchObject({
    repair: 1,
    zones: 0,
  });
  expect(copiesBy(planOf(topic('t', '1,2'), on('aab')).summary)).toMatchObject({ zones: 1, levelling: 0 });
});

it.each([
  [{ sizeTolerance: 5 }, '--size-tolerance needs the sizes'],
  [{ copyBudgetBytes: 0 }, '--copy-budget-bytes needs the sizes'],
  [{ copyBudget: 5, only: 'leaders' as const }, '--only leaders makes no optional copy'],
])('a plan refuses %j', (options, message) => {
  expect(() => planOf(topic('t', '1'), { ...on('-'), ...options })).toThrow(message);
});
