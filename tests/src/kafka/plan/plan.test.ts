import { describe, expect, it } from 'vitest';
import { describeText, topic } from '../support/clusters.ts';
import { countsOf, on, planOf, times } from '../support/plans.ts';

const PAIR = [...topic('logs.a', times(4, '1,2')), ...topic('orders', times(4, '1,2'))];
const added = (...ids: [number, string | null][]) => new Map(ids);

describe('planReassignment', () => {
  it('gives new brokers their share with the proven fewest moves', () => {
    const { summary } = planOf(topic('t', times(4, '1,2,3 2,3,1 3,1,2')), {
      ...on('abc'),
      add: added([4, 'a'], [5, 'b'], [6, 'c']),
    });
    expect(summary.brokers.map(({ after }) => [after.leaders, after.copies])).toEqual(
      Array.from({ length: 6 }, () => [2, 6]),
    );
    expect(summary.changes).toMatchObject({ leaderChanges: 6, copies: 18 });
    expect(summary.lowerBound).toEqual({ leaderChanges: 6, copies: 18 });
    expect(summary.notes).toMatchObject([{ code: 'not_started', names: ['4', '5', '6'] }]);
  });

  it('names a rack that only added brokers are on, since it may be mistyped', () => {
    const notesWith = (rack) =>
      planOf(topic('t', '1,2 2,1'), { ...on('ab'), add: new Map([[3, rack]]) }).summary.notes.filter(
        ({ code }) => code === 'new_rack',
      );
    expect(notesWith('A')).toMatchObject([{ names: ['A'] }]);
    expect(notesWith('a')).toEqual([]);
  });

  it.each([{ include: ['ord*'] }, { include: ['*'], exclude: ['l*g*.a'] }, { exclude: ['logs.a'] }])(
    'changes only the topics of %j',
    (options) => {
      const { end } = planOf(PAIR, { ...on('--'), ...options });
      expect(end.map(([leader]) => leader!).slice(0, 4)).toEqual([1, 1, 1, 1]);
      expect(countsOf(end.slice(4).map(([leader]) => leader))).toEqual({ 1: 2, 2: 2 });
    },
  );

  it('counts excluded topics as load', () => {
    const partitions = [...topic('big', '1 1 1'), ...topic('small', '1')];
    expect(planOf(partitions, { ...on('--'), exclude: ['big'] }).end.at(-1)).toEqual([2]);
  });

  it('drops the replicas that lag when it lowers the factor', () => {
    const partitions = topic('t', '1,2,3 2,3,1').map((each) => ({ ...each, isr: [1, 2] }));
    expect(planOf(partitions, { ...on('--'), remove: [3], replicationFactor: 2 }).end).toEqual([
      [1, 2],
      [2, 1],
    ]);
    expect(planOf(partitions.slice(0, 1), { ...on('---'), replicationFactor: 2 }).end).toEqual([[1, 2]]);
  });

  it('with only leaders, copies nothing, even beside empty brokers', () => {
    const { end, summary } = planOf(topic('t', times(12, '1,2,3')), { ...on('------'), only: 'leaders' });
    expect(summary.changes).toMatchObject({ copies: 0, leaderChanges: 8 });
    expect(countsOf(end.map(([leader]) => leader))).toEqual({ 1: 4, 2: 4, 3: 4 });
  });

  it('with only remove, makes the copies that the removed broker has, and touches no other partition', () => {
    const partitions = topic('t', `${times(6, '1,2')} 4,1 2,4`);
    const { end, summary } = planOf(partitions, { ...on('----'), remove: [4], only: 'remove' });
    expect(summary).toMatchObject({ changes: { copies: 2, partitions: 2 }, lowerBound: { copies: 2 } });
    expect(end.slice(6)).toEqual([
      [3, 1],
      [2, 3],
    ]);
  });

  it('names at most 1,000 partitions in a batch', () => {
    const { summary } = planOf(topic('t', times(2_400, '1,2')), on('--'));
    expect(summary.batches.map(({ partitions }) => partitions)).toEqual([1_000, 200]);
  });

  it.each([
    [{ remove: [9] }, '--remove names broker 9, which is unknown'],
    [{ remove: [1, 2] }, 'no live broker is left'],
    [{ remove: [2] }, 'needs 2 brokers for its replicas, but only 1 would be left'],
    [{ remove: [3], add: added([3, 'a']) }, 'in both --add and --remove'],
    [{ add: added([3, null]) }, 'no rack is known for broker 3'],
    [{ add: added([2, 'c']) }, 'but it is on rack b'],
    [{ racks: added([7, 'a']) }, '--racks names broker 7, which is not live'],
    [{ include: ['logs\\..*'] }, 'matches no topic'],
    [{ exclude: ['order'] }, '--exclude "order" matches no topic'],
    [{ exclude: ['*'] }, 'leaves no topic'],
    [{ only: 'remove' as const }, 'needs brokers in --remove'],
    [{ only: 'leaders' as const, remove: [1] }, 'cannot empty a broker'],
    [{ only: 'leaders' as const, replicationFactor: 1 }, 'cannot change the replication factor'],
    [{ replicationFactor: 1 }, 'has min.insync.replicas=2'],
  ])('refuses %j', (options, message) => {
    expect(() => planOf(describeText(PAIR, 'min.insync.replicas=2'), { ...on('ab'), ...options })).toThrow(
      message,
    );
  });
});
