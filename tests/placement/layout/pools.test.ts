import { describe, expect, it } from 'vitest';
import {
  finish,
  layout,
  measureBalance,
  measureLevels,
  ShareTable,
} from '../../../placement/layout/index.ts';
import { explainInFile, plan } from '../../../placement/plan/index.ts';
import { operatorMove } from '../../../placement/walk/index.ts';
import {
  withoutOptional,
  type Broker,
  type Resource,
  type PlacementSnapshot,
} from '../../../placement/model/index.ts';
import { MODE } from '../support/random-rules.ts';
import { assignment, broker, NO_REPORTS, policy, resource, snapshot } from '../support/rows.ts';
import { copiesById, countOf, place } from './support.ts';

const SSD = { labels: { disk: 'ssd' } };
const ON_SSD = { constraints: { brokers: SSD.labels } };
const DOWN = { lifecycle: 'down', downSinceMs: 0 } as const;
const SHARD = 'stream:r/0';

/** Brokers b1, b2, … and one resource. `sets` are its shards, such as `'12'`: led by b1, followed by b2. */
function cluster(
  brokers: Partial<Broker>[],
  fields: Partial<Resource>,
  sets: string[] = [],
): PlacementSnapshot {
  return snapshot({
    brokers: brokers.map((row, i) => broker(`b${i + 1}`, row)),
    resources: [resource('r', sets.length || 12, { replicationFactor: sets[0]?.length ?? 2, ...fields })],
    assignments: sets.map((set, n) =>
      assignment(
        `stream:r/${n}`,
        set.split('').map((b) => `b${b}`),
      ),
    ),
  });
}

const details = (of: PlacementSnapshot): string[] => layout(of).conflicts.map(({ detail }) => detail);
const leaders = ({ assignments }: PlacementSnapshot): unknown =>
  countOf(assignments.map(({ leader }) => leader));

describe('constraints', () => {
  const misplaced = cluster([SSD, {}, SSD, {}], ON_SSD, ['12']);

  it('move a copy without approval, and say why', () => {
    const explained = explainInFile(
      { ...misplaced, policy: policy({ approval: 'rebalance' }) },
      NO_REPORTS,
      SHARD,
    );
    expect(explained?.next).toMatchObject([{ step: 'join', from: 'b2', to: 'b3', reason: 'constraint' }]);
    expect(explained?.next[0]?.why.rejected).toContainEqual({ broker: 'b4', by: 'lacks the label disk=ssd' });
    expect(explained?.place[2]).toContain('b2 (lacks the label disk=ssd');
  });

  it('outlast a discard', () => {
    const row = assignment(SHARD, ['b2', 'b1'], {
      aim: { leader: 'b1', replicas: ['b1', 'b3'], reason: 'constraint' },
    });
    expect(withoutOptional(row, new Map(misplaced.brokers.map((each) => [each.id, each])), ON_SSD)).toEqual(
      row,
    );
  });

  it.each([
    { role: 'leader', from: null, to: 'b2' },
    { role: 'follower', from: 'b2', to: 'b4' },
  ] as const)('refuse a $role move by hand', (move) => {
    expect(operatorMove(misplaced, NO_REPORTS, { shard: SHARD, ...move })).toEqual({
      refused: `${SHARD}: ${move.to} lacks the label disk=ssd, against the resource's constraints`,
    });
  });

  it('give way to a failover', () => {
    const { steps } = plan(cluster([{ ...SSD, ...DOWN }, {}], ON_SSD, ['12']), NO_REPORTS);
    expect(steps).toMatchObject([{ step: 'promote', to: 'b2', why: { rule: 'last_choice' } }]);
  });

  it('that no broker meets leave new shards unplaced', () => {
    expect(layout(cluster([{}, { ...SSD, ...DOWN }], ON_SSD)).unplaceable[0]?.detail).toBe(
      'no broker may take it: b1 lacks the label disk=ssd, b2 down',
    );
  });

  it('state what they cost in zones, and under caps', () => {
    const [a, b] = [{ zone: 'a', maxShards: 10 }, { zone: 'b' }];
    expect(details(cluster([a, a, b, b], { constraints: { notZones: ['b'] } }))).toEqual([
      'its constraints allow 2 of 4 live brokers; a shard spans at most 1 of 2 possible zones; their maxShards leave no room for all its copies; each of these brokers should hold 12 of its copies instead of 6',
    ]);
  });

  it('compare no figure with itself', () => {
    const [a, b] = [{ zone: 'a' }, { zone: 'b' }];
    const rules = { shards: 1, constraints: { notZones: ['b'] } };
    expect(details(cluster([a, a, a, b], rules))).toEqual([
      expect.stringMatching(/hold 0 to 1 of its copies$/),
    ]);
  });

  it('get the capacity that other resources can do without', () => {
    const start = cluster([{ ...SSD, maxShards: 12 }, { maxShards: 12 }], {});
    const { end } = place({ ...start, resources: [resource('any', 12), resource('fast', 12, ON_SSD)] });
    expect(countOf(end.assignments.map(({ shard, leader }) => `${shard.split('/')[0]} ${leader}`))).toEqual({
      'stream:any b2': 12,
      'stream:fast b1': 12,
    });
  });

  it('count a copy that cannot leave against the cap of its broker', () => {
    const start = cluster([{ maxShards: 2 }, {}], {}, ['2', '2', '2', '2']);
    const { end } = place({
      ...start,
      resources: [...start.resources, resource('stuck', 1, ON_SSD)],
      assignments: [...start.assignments, assignment('stream:stuck/0', ['b1'])],
    });
    expect(copiesById(end)).toEqual({ b1: 2, b2: 3 });
  });
});

describe('ranks', () => {
  it('order the choices of a failover', () => {
    const brokers = [
      DOWN,
      { maintenance: MODE },
      { drain: true },
      { cordon: MODE },
      { damping: MODE },
      {},
      { zone: 'b' },
      { zone: 'a' },
    ];
    for (let last = 2; last <= brokers.length; last++) {
      const { aims } = layout(cluster(brokers, { leaderZones: ['a', 'b'] }, ['12345678'.slice(0, last)]));
      expect(aims[0]?.promote).toBe(`b${last}`);
    }
  });

  it('take leaderships from a broker in maintenance without approval, and list those that must stay', () => {
    const start = cluster([{ maintenance: MODE }, {}, {}], {}, ['12', '13']);
    const assignments = start.assignments.with(1, { ...start.assignments[1]!, inSync: ['b1'] });
    const { moves, waiting } = plan(
      { ...start, assignments, policy: policy({ approval: 'rebalance' }) },
      NO_REPORTS,
    );
    expect(moves).toMatchObject([
      { to: 'b2', state: 'starts', copies: false, why: { rule: 'leads_nothing' } },
    ]);
    expect(waiting).toMatchObject([{ shard: 'stream:r/1', reason: 'no_destination' }]);
  });

  it('let damped brokers lead new shards if no other can', () => {
    expect(leaders(place(cluster([{ damping: MODE }, { damping: MODE }], {})).end)).toEqual({ b1: 6, b2: 6 });
  });

  it('pass what a full leader zone cannot take to the next, and say so', () => {
    const start = cluster([{ zone: 'a', maxShards: 4 }, { zone: 'b' }, { zone: 'b' }, { zone: 'c' }], {
      leaderZones: ['a', 'b'],
    });
    expect(leaders(place(start).end)).toEqual({ b1: 4, b2: 4, b3: 4 });
    expect(details(start).join()).toContain('8 of its leaders stay outside zone a');
  });

  it('share by weight what a cordoned broker does not take', () => {
    const { end } = place(
      cluster([{ cordon: MODE, weight: 4 }, {}, { weight: 3 }], { replicationFactor: 1 }),
    );
    expect(leaders(end)).toEqual({ b2: 3, b3: 9 });
  });
});

describe('levels', () => {
  it('compare only brokers that are there for the same resources', () => {
    const start = cluster([SSD, SSD, {}, {}, { cordon: MODE }], ON_SSD);
    const { end } = place({ ...start, resources: [...start.resources, resource('any', 8)] });
    expect(measureLevels(end)).toMatchObject({
      leadersTotal: { b1: 8, b3: 2, b5: 0 },
      maxLeaderSpreadPerResource: 0,
      maxCopySpreadPerResource: 0,
      leaderSpreadTotal: 0,
      copySpreadTotal: 0,
    });
    expect(measureLevels(cluster([SSD, SSD, {}], ON_SSD, ['1', '1', '1', '2']))).toMatchObject({
      maxLeaderSpreadPerResource: 2,
      copySpreadTotal: 2,
    });
  });

  it.each([
    [[6, 6, 0], 0],
    [[4, 4, 4], 1],
  ])('count leaders %j, of which the first two are in the leader zone, as %i out of level', (led, out) => {
    const leaders = led.flatMap((count, b) => Array(count).fill(`${b + 1}`));
    const rows = cluster([{ zone: 'a' }, { zone: 'a' }, { zone: 'b' }], {}, leaders);
    const table = ShareTable.of({ ...rows, policy: policy({ leaderZones: ['a'] }) });
    expect(finish(measureBalance(table)).outOfLevel).toBe(out);
  });
});
