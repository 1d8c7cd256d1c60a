import { describe, expect, it } from 'vitest';
import { assignTopic, readTopics, reportOn, type RackPolicy } from '../../../src/kafka/index.ts';
import { CUTS, SEED_RACKS } from '../../placement/support/uneven-zones.ts';
import { describeText, topic, type TestPartition } from './support/clusters.ts';
import { countsOf, on, planOf } from './support/plans.ts';

const listingOf = (partitions: readonly TestPartition[]) =>
  partitions.length === 0
    ? { topics: [], liveBrokers: null, notes: [] }
    : readTopics(describeText(partitions, 'min.insync.replicas=2'), 'topics');

describe.each(SEED_RACKS)('Kafka on the racks $letters', ({ letters, each, narrow }) => {
  /** Creates one topic after the other. */
  function assigned(sizes: readonly number[], zonePolicy: RackPolicy): TestPartition[] {
    return sizes.reduce<TestPartition[]>((all, partitions, i) => {
      const options = { ...on(letters), topic: `t${i}`, partitions, replicationFactor: 3, zonePolicy };
      const { replicas } = assignTopic(listingOf(all), options);
      return [...all.filter((row) => row.topic !== `t${i}`), ...topic(`t${i}`, replicas.join(' '))];
    }, []);
  }

  function expectBalanced(partitions: readonly TestPartition[]): void {
    const report = reportOn(listingOf(partitions), on(letters));
    expect(report).toMatchObject({ leaderSpread: 0, copySpread: 0, rackTrade: { onFewerZones: narrow } });
    expect(
      Math.max(...report.topics.flatMap((row) => [row.leaderSpread, row.copySpread])),
    ).toBeLessThanOrEqual(1);
    expect(report.rackLosses!.reduce((sum, row) => sum + row.withoutAppends, 0)).toBe(narrow);
  }

  it.each(CUTS.map((sizes) => [sizes[0], sizes] as const))(
    'is balanced by assign and by plan, with topics of %i',
    (_, sizes) => {
      expectBalanced(assigned(sizes, 'broker'));
      const spread = assigned(sizes, 'zone');
      expect(reportOn(listingOf(spread), on(letters)).rackTrade).toMatchObject({
        other: { zonePolicy: 'broker', mostCopies: each },
      });
      const { end, summary } = planOf(spread, { ...on(letters), zonePolicy: 'broker' });
      expect(new Set(Object.values(countsOf(end.flat())))).toEqual(new Set([each]));
      expect(summary.after.rackViolations).toBe(narrow);
    },
  );

  it.each([
    [1, 2],
    [2, 3],
    [3, 12],
    [7, 60],
  ])(
    'balances topics that grow from %i to %i partitions, and the totals as far as that allows',
    (from, to) => {
      let all = assigned(Array(120 / to).fill(from), 'broker');
      for (const name of new Set(all.map((row) => row.topic))) {
        const options = { ...on(letters), topic: name, partitions: to, zonePolicy: 'broker' } as const;
        const { replicas, brokers, notes } = assignTopic(listingOf(all), options);
        const spreadOf = (key: 'leaders' | 'copies' | 'allLeaders' | 'allCopies') =>
          Math.max(...brokers.map((row) => row[key])) - Math.min(...brokers.map((row) => row[key]));
        expect(replicas.slice(0, from)).toEqual(
          all.filter((row) => row.topic === name).map((row) => row.replicas),
        );
        expect(spreadOf('leaders')).toBeLessThanOrEqual(1);
        // Leaders come first, and a single new partition has no other copy to make up for its leader's.
        const others = brokers
          .filter(({ id }) => to - from > 1 || id !== replicas[from]![0])
          .map((row) => row.copies);
        expect(Math.max(...others) - Math.min(...others)).toBeLessThanOrEqual(1);
        for (const list of replicas.slice(from)) {
          const [leader, ...followers] = list.map((id) => brokers.find((row) => row.id === id)!);
          expect(
            brokers.filter((b) => b.leaders < leader!.leaders && b.allLeaders < leader!.allLeaders - 1),
          ).toEqual([]);
          for (const a of followers)
            expect(
              brokers.filter(
                (b) => !list.includes(b.id) && b.copies < a.copies && b.allCopies < a.allCopies - 1,
              ),
            ).toEqual([]);
        }
        expect(notes.some(({ code }) => code === 'uneven')).toBe(
          spreadOf('copies') > 1 || spreadOf('allLeaders') > 1 || spreadOf('allCopies') > 1,
        );
        all = [...all.filter((row) => row.topic !== name), ...topic(name, replicas.join(' '))];
      }
    },
  );
});
