import { describe, expect, it } from 'vitest';
import type { ZonePolicy } from '../../../placement/model/index.ts';
import {
  cluster,
  copiesById,
  pairCounts,
  place,
  racks,
  countOf,
  shardsByZones,
  withRows,
} from './support.ts';

const POLICIES: readonly ZonePolicy[] = ['broker', 'zone', 'majority'];

function first(letters: string, shards: number, policy: ZonePolicy, factor = 3) {
  const start = cluster(racks(letters), [{ name: 't', shards, factor }], { zonePolicy: policy });
  return place(start);
}

function leadersSorted(end: ReturnType<typeof first>['end']): number[] {
  return Object.values(countOf(end.assignments.map(({ leader }) => leader))).sort((a, b) => b - a);
}

/** KAFKA-19507: racks A{b1,b4} B{b2,b5} C{b3}. */
const UNEVEN_3 = 'ABCAB';
/** KAFKA-19507: racks A{b1,b5} B{b2} C{b3} D{b4}. */
const UNEVEN_4 = 'ABCDA';

describe('the first example of KAFKA-19507, racks of 2, 2 and 1', () => {
  it('under `broker`: 36 copies each, 24 of 60 shards on two racks', () => {
    const { end, later } = first(UNEVEN_3, 60, 'broker');
    expect(copiesById(end)).toEqual({ b1: 36, b2: 36, b3: 36, b4: 36, b5: 36 });
    expect(shardsByZones(end)).toEqual({ 2: 24, 3: 36 });
    expect(leadersSorted(end)).toEqual([12, 12, 12, 12, 12]);
    expect(later).toEqual([]);
  });

  it('under `zone`: 30 copies each and 60 on the lone broker, three racks for each shard', () => {
    const { end, later } = first(UNEVEN_3, 60, 'zone');
    expect(copiesById(end)).toEqual({ b1: 30, b2: 30, b3: 60, b4: 30, b5: 30 });
    expect(shardsByZones(end)).toEqual({ 3: 60 });
    expect(leadersSorted(end)).toEqual([12, 12, 12, 12, 12]);
    expect(later).toEqual([]);
  });

  it('spreads the followers of each leader over all other brokers', () => {
    const { end } = first(UNEVEN_3, 60, 'broker');
    const pairs = end.assignments.flatMap(({ leader, replicas }) =>
      replicas.slice(1).map((id) => `${leader} ${id}`),
    );
    expect(Object.values(countOf(pairs))).toEqual(Array(20).fill(6));
  });

  it.each([
    [61, { copies: [36, 37], two: [24, 25] }],
    [1000, { copies: [600, 600], two: [400, 400] }],
  ])('at %i shards under `broker`', (shards, want) => {
    const { end, later } = first(UNEVEN_3, shards, 'broker');
    const copies = Object.values(copiesById(end));
    expect([Math.min(...copies), Math.max(...copies)]).toEqual(want.copies);
    // Each large rack gets 73 or 74 copies, so one more shard may have two of them there.
    const spans = shardsByZones(end);
    expect(spans[2]).toBeGreaterThanOrEqual(want.two[0] ?? 0);
    expect(spans[2]).toBeLessThanOrEqual(want.two[1] ?? 0);
    expect(spans[3]).toBe(shards - (spans[2] ?? 0));
    expect(later).toEqual([]);
  });

  it.each([61, 1000])('at %i shards under `zone`: every shard in three racks', (shards) => {
    const { end, later } = first(UNEVEN_3, shards, 'zone');
    expect(copiesById(end)['b3']).toBe(shards);
    expect(shardsByZones(end)).toEqual({ 3: shards });
    expect(later).toEqual([]);
  });
});

describe('the second example of KAFKA-19507, racks of 2, 1, 1 and 1', () => {
  it('under `broker`: 36 copies each, 12 of 60 shards on two racks', () => {
    const { end, later } = first(UNEVEN_4, 60, 'broker');
    expect(Object.values(copiesById(end))).toEqual([36, 36, 36, 36, 36]);
    expect(shardsByZones(end)).toEqual({ 2: 12, 3: 48 });
    expect(leadersSorted(end)).toEqual([12, 12, 12, 12, 12]);
    expect(later).toEqual([]);
  });

  it('under `zone`: 30, 30, 40, 40 and 40 copies, three racks for each shard', () => {
    const { end, later } = first(UNEVEN_4, 60, 'zone');
    expect(copiesById(end)).toEqual({ b1: 30, b2: 40, b3: 40, b4: 40, b5: 30 });
    expect(shardsByZones(end)).toEqual({ 3: 60 });
    expect(leadersSorted(end)).toEqual([12, 12, 12, 12, 12]);
    expect(later).toEqual([]);
  });
});

describe('other racks', () => {
  it.each(POLICIES)(
    '3/2/2/2 under `%s`: 20 copies each, three racks for each shard, no conflict',
    (policy) => {
      const { end, made, later } = first('AAABBCCDD', 60, policy);
      expect(Object.values(copiesById(end))).toEqual(Array(9).fill(20));
      expect(shardsByZones(end)).toEqual({ 3: 60 });
      expect(made.conflicts).toEqual([]);
      expect(later).toEqual([]);
    },
  );

  it('10/10/1 under `broker`: 8 or 9 copies each; under `zone` the lone broker has them all', () => {
    const letters = 'A'.repeat(10) + 'B'.repeat(10) + 'C';
    const level = Object.values(copiesById(first(letters, 60, 'broker').end));
    expect([Math.min(...level), Math.max(...level)]).toEqual([8, 9]);
    const spread = first(letters, 60, 'zone').end;
    expect(copiesById(spread)['b21']).toBe(60);
    expect(shardsByZones(spread)).toEqual({ 3: 60 });
  });

  it('1/1/4 under `broker`: 30 each, two copies of every shard in the large rack', () => {
    const { end } = first('ABCCCC', 60, 'broker');
    expect(Object.values(copiesById(end))).toEqual([30, 30, 30, 30, 30, 30]);
    expect(shardsByZones(end)).toEqual({ 2: 60 });
  });

  it('1/1/4 under `zone`: the lone brokers have a copy of every shard', () => {
    const { end } = first('ABCCCC', 60, 'zone');
    expect(Object.values(copiesById(end))).toEqual([60, 60, 15, 15, 15, 15]);
  });

  it.each(POLICIES)(
    'one rack, and no racks, under `%s`: balanced, and every pair of brokers shares equally many shards',
    (policy) => {
      for (const letters of ['AAAAA', '-----']) {
        const { end, later } = first(letters, 60, policy);
        expect(Object.values(copiesById(end))).toEqual([36, 36, 36, 36, 36]);
        expect(pairCounts(end)).toEqual(Array(10).fill(18));
        expect(later).toEqual([]);
      }
    },
  );

  it('six brokers, 60 shards: every pair shares 11 to 13', () => {
    const counts = pairCounts(first('------', 60, 'broker').end);
    expect(Math.min(...counts)).toBeGreaterThanOrEqual(11);
    expect(Math.max(...counts)).toBeLessThanOrEqual(13);
  });

  it('more copies than racks under `zone`: every live rack has at least one', () => {
    const { end, made, later } = first('AAABB', 60, 'zone');
    expect(shardsByZones(end)).toEqual({ 2: 60 });
    expect(Object.values(copiesById(end))).toEqual([36, 36, 36, 36, 36]);
    expect(made.unspread).toEqual([]);
    expect(later).toEqual([]);
  });

  it('zone weights of 10 and 1+1: limits are possible to meet, and all shards have all copies', () => {
    for (const policy of POLICIES) {
      const brokers = [
        { id: 'a', zone: 'A', weight: 10 },
        { id: 'b', zone: 'B' },
        { id: 'c', zone: 'B' },
      ];
      const start = cluster(brokers, [{ name: 't', shards: 60, factor: 3 }], { zonePolicy: policy });
      const { end, made } = place(start);
      expect(copiesById(end)).toEqual({ a: 60, b: 60, c: 60 });
      expect(made.unspread).toEqual([]);
    }
  });
});

describe('many resources at once', () => {
  it('a hundred one-shard streams are as balanced as one stream', () => {
    const streams = Array.from({ length: 100 }, (_, i) => ({ name: `n${i}`, shards: 1, factor: 3 }));
    const start = cluster(racks('-----'), streams);
    const { end } = place(start);
    expect(Object.values(copiesById(end))).toEqual([60, 60, 60, 60, 60]);
    expect(place(start).later).toEqual([]);
  });

  it('new shards of a resource even out what the old ones left uneven', () => {
    const start = cluster(racks('----'), [{ name: 't', shards: 12, factor: 3 }]);
    const small = { ...start, resources: start.resources.map((r) => ({ ...r, shards: 6 })) };
    const half = place(small).end.assignments;
    const { end } = place(withRows(start, half));
    expect(Object.values(copiesById(end))).toEqual([9, 9, 9, 9]);
  });
});

describe('caps', () => {
  it('are never exceeded, and the other brokers share the rest', () => {
    const brokers = [{ id: 'a', cap: 10 }, { id: 'b' }, { id: 'c' }, { id: 'd' }];
    const { end } = place(cluster(brokers, [{ name: 't', shards: 20, factor: 3 }]));
    const { a, ...rest } = copiesById(end);
    expect(a).toBe(10);
    expect(Object.values(rest).sort((x, y) => x - y)).toEqual([16, 17, 17]);
  });

  it('leave no shard short of a copy if another shard can free capacity', () => {
    const brokers = [
      { id: 'a', cap: 3 },
      { id: 'b', cap: 3 },
      { id: 'c', cap: 3 },
      { id: 'd', cap: 3 },
    ];
    const { end } = place(
      cluster(brokers, [
        { name: 't', shards: 2, factor: 3 },
        { name: 'u', shards: 2, factor: 3 },
      ]),
    );
    expect(copiesById(end)).toEqual({ a: 3, b: 3, c: 3, d: 3 });
    for (const { replicas } of end.assignments) expect(replicas).toHaveLength(3);
  });
});
