import { describe, expect, it } from 'vitest';
import { namedObjective } from '../../../placement/model/index.ts';
import type {
  ZonePolicy,
  Assignment,
  Broker,
  Policy,
  PlacementSnapshot,
} from '../../../placement/model/index.ts';
import { layout, type ComputedLayout } from '../../../placement/layout/index.ts';
import { assignment, broker, brokers, clusterOf, resource, snapshot } from '../support/rows.ts';
import { runToRest } from '../support/trials.ts';
import { cluster, copiesById, countOf, fewestHandOversTo, place, racks, shardsByZones } from './support.ts';

const draining = { lifecycle: 'draining', drain: true } as const;
const down = { lifecycle: 'down', downSinceMs: 0 } as const;
const HOUR_MS = 3_600_000;

/** One stream whose shards have these copies, such as `'a b'`, the leader first. */
function stream(
  rows: Broker[],
  sets: readonly string[],
  more: { row?: Partial<Assignment>; policy?: Partial<Policy>; factor?: number } = {},
): PlacementSnapshot {
  const assignments = sets.map((set, n) => assignment(`stream:s/${n}`, set.split(' '), more.row));
  const resources = [
    resource('s', sets.length, { replicationFactor: more.factor ?? assignments[0]!.replicas.length }),
  ];
  return snapshot({ brokers: rows, resources, assignments, policy: more.policy ?? {} });
}

const setsOf = ({ aims }: ComputedLayout): string[] => aims.map(({ replicas }) => replicas.join(' '));

const LEVEL = namedObjective([0, 0, 0, 0, 0, 0, 0]);

describe('a layout', () => {
  it('matches the worked example of docs/concepts/placement.md', () => {
    const leaders = { orders: '11123', billing: '11', audit: '1233' };
    const made = layout(
      snapshot({
        brokers: brokers('b1', 'b2', 'b3'),
        resources: Object.entries(leaders).map(([name, ids]) => resource(name, ids.length)),
        assignments: Object.entries(leaders).flatMap(([name, ids]) =>
          ids.split('').map((id, n) => assignment(`stream:${name}/${n}`, [`b${id}`])),
        ),
      }),
    );
    expect(made).toMatchObject({
      minimumLeaderMoves: 2,
      minimumCopies: 2,
      objective: {
        before: { ...LEVEL, leadersPerResource: 2, leaderTotals: 5, copiesPerResource: 2, copyTotals: 5 },
        after: LEVEL,
      },
    });
  });

  it('moves 24 copies, the minimum, when racks of 2, 2 and 1 change from `zone` to `broker`', () => {
    const { end } = place(
      cluster(racks('ABCAB'), [{ name: 't', shards: 60, factor: 3 }], { zonePolicy: 'zone' }),
    );
    const made = layout({ ...end, policy: { ...end.policy, zonePolicy: 'broker' } });
    expect(made).toMatchObject({ leaderMoves: 0, copies: 24, minimumCopies: 24 });
  });

  it('leaves copies within copyTolerance alone, but never leaders', () => {
    const sets = ['a b', 'b a', 'c a'].flatMap((set) => Array<string>(5).fill(set));
    const copies = [0, 20, 50].map(
      (copyTolerance) => layout(stream(brokers('a', 'b', 'c'), sets, { policy: { copyTolerance } })).copies,
    );
    expect(copies).toEqual([5, 3, 0]);
    expect(
      layout(stream(brokers('a', 'b'), ['a b', 'a b'], { policy: { copyTolerance: 100 } })).leaderMoves,
    ).toBe(1);
  });

  it('is minimal, keeps zones and wants nothing more after a join in uneven zones, also without scores', () => {
    const resources = Array.from({ length: 40 }, (_, i) => ({ name: `r${i}`, shards: 7 + i, factor: 3 }));
    const { end: before } = place(cluster(racks('ABCABCABCA'), resources));
    const joined = { ...before, brokers: [...before.brokers, broker('n', { zone: 'B' })] };
    const { made, end, later } = place(joined);
    expect(made).toMatchObject({ minimumCopies: made.copies, minimumLeaderMovesForCopies: made.leaderMoves });
    expect(made.leaderMoves).toBe(fewestHandOversTo(joined, end));
    expect({ ...made.objective.after, zonesLost: 0, copyTotals: 0 }).toEqual(LEVEL);
    expect(shardsByZones(end)[1]).toBeUndefined();
    expect(later).toEqual([]);
  });

  it('is the same when it is made again after any one of its hand-overs', () => {
    const start = stream(brokers('a', 'b', 'c', 'd'), [
      ...Array<string>(8).fill('a b c d'),
      ...Array<string>(5).fill('b a c d'),
    ]);
    const { aims } = layout(start);
    for (const done of aims) {
      const assignments = start.assignments.map((row) =>
        row.shard === done.shard ? { ...row, leader: done.leader } : row,
      );
      expect(layout({ ...start, assignments }).aims).toEqual(aims.filter((aim) => aim !== done));
    }
  });

  it('keeps the copies in sync when the factor falls, although balance would keep others', () => {
    const start = stream(brokers('a', 'b', 'c'), Array(6).fill('a b c'), {
      factor: 2,
      row: { inSync: ['a', 'b'] },
    });
    expect(copiesById(place(start).end)).toEqual({ a: 6, b: 6 });
  });

  it('spreads promotions over draining brokers if no other has the records', () => {
    const rows = [broker('a', down), broker('b', draining), broker('c', draining), broker('d')];
    const { aims } = layout(stream(rows, Array(4).fill('a b c')));
    expect(countOf(aims.map(({ promote }) => promote!))).toEqual({ b: 2, c: 2 });
  });
});

describe('a lost copy', () => {
  const zoned = (id: string, fields: Partial<Broker> = {}): Broker => broker(id, { zone: id[0]!, ...fields });

  it('is replaced in its own zone, and not before restoreAfterMs', () => {
    const start = stream(
      [zoned('a1'), zoned('a2'), zoned('b1', down), zoned('b2'), zoned('c1')],
      ['a1 b1 c1'],
    );
    expect(layout(start)).toMatchObject({ aims: [], waiting: [], expiresAtMs: 300_000 });
    expect(setsOf(layout({ ...start, nowMs: 300_000 }))).toEqual(['a1 c1 b2']);
  });

  it('delays no drain in a large cluster, and is replaced when it is due', () => {
    const { end } = place(cluster(racks('-----'), [{ name: 't', shards: 1_100, factor: 3 }]));
    const withFirst = (...changes: Partial<Broker>[]): PlacementSnapshot => ({
      ...end,
      brokers: end.brokers.map((row, i) => ({ ...row, ...changes[i] })),
    });
    expect(layout(withFirst(down))).toMatchObject({ copies: 0, leaderMoves: 0, waiting: [] });
    expect(copiesById(place(withFirst(down, draining)).end)['b2']).toBeUndefined();
    expect(layout({ ...withFirst(down), nowMs: HOUR_MS }).minimumCopies).toBe(660);
  });

  it('is not sent to a full broker', () => {
    const made = layout({
      ...stream([broker('a'), broker('b', down), broker('c', { maxShards: 0 })], ['a b']),
      nowMs: HOUR_MS,
    });
    expect(made).toMatchObject({ aims: [], waiting: [{ reason: 'no_room' }] });
  });

  it('takes the last capacity if its shard has the fewest copies', () => {
    const rows = [
      broker('a', { weight: 9 }),
      broker('b', { maxShards: 3, weight: 9 }),
      broker('c', { maxShards: 1 }),
    ];
    const { end } = place(stream(rows, ['a b', 'b a', 'a', 'b a'], { factor: 3 }));
    expect(end.assignments.map(({ replicas }) => replicas.length)).toEqual([2, 2, 2, 2]);
  });
});

describe('under caps', () => {
  it('a broker above its cap gives copies away, but no shard loses one', () => {
    const rows = [broker('a'), broker('b', { maxShards: 1 }), broker('c', { maxShards: 2 })];
    expect(copiesById(place(stream(rows, Array(4).fill('a b'))).end)).toEqual({ a: 4, b: 2, c: 2 });
  });

  it('the copy of a shard without a leader still takes capacity', () => {
    const start = stream([broker('a'), broker('b', { maxShards: 1 }), broker('x', down)], ['a', 'x b'], {
      factor: 2,
    });
    const assignments = start.assignments.map((row) => ({ ...row, inSync: [row.leader] }));
    expect(layout({ ...start, assignments }).aims).toEqual([]);
  });

  it('a full broker that cannot pass a copy on gets no leadership by copying', () => {
    const start = stream([broker('a'), broker('b', { maxShards: 2 }), broker('d', draining)], ['a b', 'a b']);
    const resources = [...start.resources, resource('t', 2)];
    const assignments = [...start.assignments, ...[0, 1].map((n) => assignment(`stream:t/${n}`, ['d']))];
    expect(copiesById(place({ ...start, resources, assignments }).end)).toEqual({ a: 4, b: 2 });
  });

  it('other copies move so that a new shard fits', () => {
    const {
      resources,
      assignments,
      brokers: rows,
    } = stream([broker('a'), broker('b'), broker('c', { maxShards: 2 })], ['a c', 'b c']);
    const phase = runToRest(
      clusterOf({
        brokers: rows,
        assignments,
        resources: [...resources, resource('t', 1, { replicationFactor: 3 })],
      }),
    );
    expect(phase.unplaceable).toEqual([]);
    expect(phase.moves).toHaveLength(1);
  });
});

describe('a destination', () => {
  const failed = (shards: number, times: number): PlacementSnapshot =>
    stream([broker('a', draining), broker('b')], Array(shards).fill('a'), {
      row: { failures: [{ to: 'b', times, atMs: 0 }] },
    });

  it.each([
    [1, 2],
    [3, 1],
  ])('where %i shards failed %i times is left out for an hour', (shards, times) => {
    const made = layout(failed(shards, times));
    expect(made).toMatchObject({ aims: [], expiresAtMs: HOUR_MS, minimumLeaderMoves: null });
    expect(made.waiting[0]?.reason).toBe('destination_failed');
    expect(layout({ ...failed(shards, times), nowMs: HOUR_MS }).aims).toHaveLength(shards);
  });

  it('where three shards failed gets a missing copy only if no other broker can', () => {
    const short = { factor: 2, row: { failures: [{ to: 'b', times: 1, atMs: 0 }] } };
    const copiesOnB = (...ids: string[]) =>
      copiesById(place(stream(brokers(...ids), ['a', 'a', 'a'], short)).end)['b'];
    expect([copiesOnB('a', 'b'), copiesOnB('a', 'b', 'c')]).toEqual([3, undefined]);
  });

  it('where two shards failed once is tried again', () => {
    expect(setsOf(layout(failed(2, 1)))).toEqual(['b', 'b']);
  });
});

describe('conflicts', () => {
  const of = (letters: string, zonePolicy: ZonePolicy, factor = 3) =>
    layout(cluster(racks(letters), [{ name: 't', shards: 60, factor }], { zonePolicy })).conflicts;

  it('name the zone, its share, its limit and the cost of either policy, before any placement', () => {
    const found = of('ABCAB', 'broker');
    expect(found).toMatchObject([
      { zone: 'A', brokersShare: '2/5', limit: '1/3', policy: 'broker', shardsDoubled: 12 },
      { zone: 'B', brokersShare: '2/5', limit: '1/3', policy: 'broker', shardsDoubled: 12 },
    ]);
    expect(found[0]?.detail).toContain('12 lose their majority');
    expect(found[0]?.detail).toContain('30 to 60 copies instead of 36');
  });

  it('are empty if the largest zone has at most its share', () => {
    expect(of('AAABBCCDD', 'broker')).toEqual([]);
    expect(of('ABCABC', 'zone')).toEqual([]);
    expect(of('-----', 'zone')).toEqual([]);
    expect(of('AAAA', 'zone')).toEqual([]);
    expect(of('ABCAB', 'broker', 1)).toEqual([]);
  });

  it('say that a majority cannot be kept, and how far the limit is raised', () => {
    const found = of('AAAAB', 'majority');
    expect(found).toMatchObject([{ zone: 'A' }]);
    expect(found[0]?.detail).toContain('the limit of 1 a zone is raised to 2');
  });
});
