import { describe, expect, it } from 'vitest';
import { planFile, simulate, type ClusterFile, type Policy } from '../../../../placement/index.ts';
import { explainInFile } from '../../../../placement/plan/index.ts';
import { measureLoadRatios } from '../../../../placement/layout/index.ts';
import { MAX_COUNTER } from '../../../../placement/model/index.ts';
import { parseEvents } from '../../../../src/cluster-file/index.ts';
import {
  assignment,
  broker,
  brokers,
  clusterOf,
  NO_REPORTS,
  resource,
  snapshot,
} from '../../support/rows.ts';
import { levelCluster, skewed } from '../../support/skewed.ts';

const ON = { loadTolerance: 5 };

/** b1 and b2 have a copy of every shard, and each leads half of them: b1 the first half. */
function pair(loads: number[], policy: Partial<Policy> = ON): ClusterFile {
  const assignments = loads.map((load, i) =>
    assignment(`stream:s/${i}`, 2 * i < loads.length ? ['b1', 'b2'] : ['b2', 'b1'], { load }),
  );
  const resources = [resource('s', loads.length, { replicationFactor: 2 })];
  return clusterOf({ brokers: brokers('b1', 'b2'), resources, assignments, policy });
}

function run(file: ClusterFile, ...events: object[]) {
  const { phases, settled } = simulate(file, {
    events: parseEvents(JSON.stringify(events), 'events'),
    maxPasses: 5_000,
  });
  expect(settled).toBe(true);
  return phases.map((phase) => ({ ...phase, ratio: measureLoadRatios(phase.cluster)?.busiest.ratio }));
}

const hot = (seed = 2) =>
  skewed(levelCluster({ brokers: 6, streams: 4, shards: 12 }, ON), 'load', { skew: 1, seed });
const measure = (shard: number, load: number | null) => ({ measure: { shard: `s/${shard}`, load } });

/** Shards of one copy with these loads: the first two on b0, the next two on b1, and so on. */
function twoEach(loads: readonly number[]): ClusterFile {
  const owners = loads.map((_, i) => `b${Math.floor(i / 2)}`);
  return clusterOf({
    brokers: brokers(...new Set(owners)),
    resources: [resource('s', loads.length)],
    assignments: loads.map((load, i) => assignment(`stream:s/${i}`, [owners[i]!], { load })),
    policy: ON,
  });
}

describe('a broker above the tolerance', () => {
  it('exchanges leaderships, with a reason and the ratios before and after', () => {
    const { layout, moves } = planFile(pair([50, 30, 20, 0]));
    expect(moves).toMatchObject([
      { shard: 'stream:s/1', to: 'b2', reason: 'load', copies: false, why: { rule: 'load' } },
      { shard: 'stream:s/3', to: 'b1', reason: 'load', copies: false },
    ]);
    expect(moves[0]?.why.detail).toContain('its load is 30; b1 carries a load of 80, 1.60 times its bound');
    expect(layout).toMatchObject({ load: { before: 1.6, after: 1 }, minimumLeaderMoves: null });
  });

  it('stays as it is at exactly the tolerance, and without the policy', () => {
    expect(planFile(pair([55, 50, 50, 45])).moves).toEqual([]);
    expect(planFile(pair([50, 30, 20, 0], {})).moves).toEqual([]);
  });

  it('waits for approval, and its moves can be discarded', () => {
    const file = pair([50, 30, 20, 0], { ...ON, approval: 'rebalance' });
    expect(run(file, { placement: 'approve' }).map(({ ratio }) => ratio)).toEqual([1.6, 1]);
    const [, , later] = run(file, { placement: 'discard' }, measure(1, 31));
    expect(later).toMatchObject({ layouts: [], moves: [] });
  });

  it.each(['maintenance', 'down'])(
    'leaves the counts after %s as level as without load, while its moves await approval',
    (event) => {
      const countsAfter = (loadTolerance: number | null) => {
        const file = run(hot(3))[0]!.cluster;
        const policy = { ...file.policy, loadTolerance, approval: 'rebalance' } as const;
        const [, , end] = run({ ...file, policy }, { [event]: 'b2' }, { placement: 'rebalance' });
        return end!.layouts.at(-1)!.objective.before;
      };
      expect(countsAfter(5)).toEqual(countsAfter(null));
    },
  );

  it('has a ratio that the log can store, however far apart the loads are', () => {
    const only = (zone: string) => ({ constraints: { zones: [zone] } });
    const file = clusterOf({
      brokers: [broker('b1', { zone: 'a' }), broker('b2', { zone: 'b' })],
      resources: [resource('quiet', 1, only('a')), resource('busy', 1, only('b'))],
      assignments: [
        assignment('stream:quiet/0', ['b1'], { load: 1e-6 }),
        assignment('stream:busy/0', ['b1'], { load: 1e12 }),
      ],
      policy: ON,
    });
    expect(planFile(file).layout?.load).toEqual({ before: MAX_COUNTER, after: 1 });
  });

  it('hands nothing to a copy that is out of sync, and says that it stays above', () => {
    const file = pair([50, 30, 20, 0]);
    const assignments = file.assignments.map((row) => ({ ...row, inSync: [row.leader] }));
    const { moves, conflicts } = planFile({ ...file, assignments });
    expect(moves).toEqual([]);
    expect(conflicts).toMatchObject([{ rule: 'load', broker: 'b1' }]);
  });

  it('names a shard that is too hot for any placement', () => {
    expect(planFile(pair([900, 0, 50, 50])).conflicts).toEqual([
      {
        rule: 'hot_shard',
        resource: 'stream:s',
        shard: 'stream:s/0',
        detail: expect.stringContaining('1.80 times'),
      },
    ]);
  });

  it('names the broker that stays furthest above its share', () => {
    expect(planFile(twoEach([60, 60, 80, 80, 5, 5, 5, 5])).conflicts.at(-1)).toMatchObject({
      rule: 'load',
      broker: 'b1',
    });
  });

  it('names five hot shards at most', () => {
    const loads = Array.from({ length: 40 }, (_, i) => (i % 6 === 0 ? 900 : 1));
    expect(planFile(twoEach(loads)).conflicts.filter(({ rule }) => rule === 'hot_shard')).toHaveLength(5);
  });

  it('is explained with its load', () => {
    const { place, moves } = explainInFile(snapshot(pair([50, 30, 20, 0])), NO_REPORTS, 'stream:s/1')!;
    expect(place.at(-1)).toBe('its load is 30, and b1 carries a load of 80, 1.60 times its bound');
    expect(moves).toMatchObject([{ reason: 'load' }]);
  });

  it.each([12, 120])('gives any of %i shards without data to a broker that has no copy', (shards) => {
    const file = levelCluster({ brokers: 3, streams: 1, shards }, ON, {
      durable: false,
      replicationFactor: 1,
    });
    const assignments = file.assignments.map((row) => ({ ...row, load: row.leader === 'b1' ? 4 : 2 }));
    const [start] = run({ ...file, assignments });
    expect(start?.ratio).toBeLessThanOrEqual(shards === 12 ? 1.125 : 1.05);
    expect(Object.values(start!.levels.copiesTotal)).toEqual([shards / 3, shards / 3, shards / 3]);
  });

  it.each([1e-300, 1e10])('is levelled alike if all loads are %d times as high', (factor) => {
    const loads = [50, 30, 20, 0].map((load) => load * factor);
    expect(planFile(pair(loads)).moves.map(({ shard }) => shard)).toEqual(['stream:s/1', 'stream:s/3']);
  });
});

describe('calm', () => {
  it('answers a lasting shift once, and a change within the tolerance not at all', () => {
    const phases = run(
      pair([30, 20, 30, 20]),
      measure(0, 32),
      {
        measure: [
          { shard: 's/1', load: 32 },
          { shard: 's/2', load: 20 },
        ],
      },
      { placement: 'rebalance' },
    );
    expect(phases.map(({ moves }) => moves.length)).toEqual([0, 0, 2, 0]);
    expect(phases[2]?.layouts).toMatchObject([{ because: [{ event: 'load_changed' }] }]);
  });

  it('keeps a layout that awaits approval while it still suits the loads', () => {
    const [, small, large] = run(
      pair([50, 30, 20, 0], { ...ON, approval: 'rebalance' }),
      measure(1, 31),
      measure(0, 5),
    );
    expect(small?.layouts).toEqual([]);
    expect(large?.layouts).toHaveLength(1);
  });

  it('undoes no hand-over in later layouts, even once the policy is off', () => {
    const [start, ...later] = run(
      hot(),
      { placement: 'rebalance' },
      { create: { name: 'x', shards: 6, replicationFactor: 3 } },
      { setPolicy: { loadTolerance: null } },
    );
    expect(start?.moves.length).toBeGreaterThan(0);
    expect(later.flatMap(({ moves }) => moves)).toEqual([]);
  });

  it.each([
    [{ maintenance: 'b2' }, { endMaintenance: 'b2' }],
    [{ down: 'b2' }, { up: 'b2', afterMs: 60_000 }],
    [{ join: { id: 'b7', zone: 'z0' } }, { drain: 'b1' }],
  ])('is level and at rest after %j and %j', (...events) => {
    const [, , end, again] = run(hot(), ...events, { placement: 'rebalance' });
    expect(end?.ratio).toBeLessThanOrEqual(1.05);
    expect(end?.levels).toMatchObject({ maxLeaderSpreadPerResource: 0, leaderSpreadTotal: 0 });
    expect(end?.moves.filter(({ reason, copied }) => reason === 'load' && copied)).toEqual([]);
    expect(again?.moves).toEqual([]);
  });

  it('leaves the leaderships of a cordoned broker alone', () => {
    const file = hot();
    const { broker: id } = measureLoadRatios(file)!.busiest;
    const cordon = { untilMs: 9_000, reason: '' };
    const { moves } = planFile({
      ...file,
      brokers: file.brokers.map((row) => (row.id === id ? broker(id, { ...row, cordon }) : row)),
    });
    expect(moves.filter(({ from, to }) => from === id || to === id)).toEqual([]);
  });
});

describe('the event measure', () => {
  it('changes, keeps and removes values', () => {
    const phases = run(pair([1, 1]), { measure: { shard: 's/*', sizeBytes: 7 } }, measure(0, null));
    const [first, second] = phases.at(-1)!.cluster.assignments;
    expect(first).not.toHaveProperty('load');
    expect([first?.sizeBytes, second?.load]).toEqual([7, 1]);
  });

  it.each([
    [{ shard: 's/0', load: -1 }, /load.*0/],
    [{ shard: 's/0', load: 1e13 }, /load/],
    [{ shard: 's/0', sizeBytes: 0.5 }, /sizeBytes/],
    [{ shard: 's/0' }, /a load, a sizeBytes or both/],
    [{ shard: 's/9', load: 1 }, /does not exist/],
  ])('refuses %j', (value, message) => {
    expect(() => run(pair([1, 1]), { measure: value })).toThrow(message);
  });
});
