import { describe, expect, it } from 'vitest';
import type { Assignment, Broker, PlacementSnapshot, Reports, Resource } from '../../../placement/index.ts';
import { failover as decideSlice, LeaderCounts } from '../../../placement/walk/index.ts';
import { assignment, broker, NO_REPORTS, resource, snapshot } from '../support/rows.ts';
import { staged } from '../../support/rows.ts';
import { DOWN, other, reportsOf, snapshotOf } from '../support/scene.ts';

const MODE = { untilMs: 9_000, reason: '' };

function failover(rows: PlacementSnapshot, reports: Reports) {
  const leaders = new LeaderCounts();
  for (const row of rows.assignments) leaders.add(row);
  return decideSlice(rows, reports, leaders).steps;
}

interface Scene {
  readonly b2?: Partial<Broker>;
  readonly row?: Partial<Assignment>;
  readonly rules?: Partial<Resource>;
  readonly reports?: Partial<Reports>;
}

it.each<[string, Scene, [b2: number, b3: number]]>([
  ['equal copies share the shards', {}, [3, 3]],
  ['weights count', { b2: { weight: 2 } }, [4, 2]],
  ['a copy out of sync never leads', { row: { inSync: ['b3'] } }, [0, 6]],
  ['nothing happens without a copy in sync', { row: { inSync: ['b1'] } }, [0, 0]],
  ['nothing happens during the lease', { reports: { leasedUntilMs: new Map([['b1', 1]]) } }, [0, 0]],
  ['a silent broker never leads', { reports: { unheard: new Set(['b3']) } }, [6, 0]],
  ['a draining broker comes last', { b2: { drain: true } }, [0, 6]],
  ['a broker in maintenance comes last', { b2: { maintenance: MODE } }, [0, 6]],
  ['the last choice still leads', { b2: { maintenance: MODE }, row: { inSync: ['b2'] } }, [6, 0]],
  ['a leader zone comes first', { b2: { zone: 'a' }, rules: { leaderZones: ['a'] } }, [6, 0]],
  [
    'an aim is kept',
    { row: { aim: { leader: 'b3', replicas: ['b3', 'b1', 'b2'], reason: 'balance' } } },
    [0, 6],
  ],
  ['an ephemeral shard is left to the pass', { rules: { durable: false } }, [0, 0]],
])('in a failover, %s', (_name, { b2, row, rules, reports }, led) => {
  const rows = snapshot({
    brokers: [broker('b1', { lifecycle: 'down' }), broker('b2', b2), broker('b3'), broker('b4')],
    resources: [resource('s', 100, { replicationFactor: 3, ...rules })],
    assignments: [0, 1, 2, 3, 4, 5].map((n) =>
      assignment(`stream:s/${n}`, ['b1', 'b2', 'b3'], { inSync: ['b2', 'b3'], ...row }),
    ),
  });
  const steps = failover(rows, { ...NO_REPORTS, ...reports });
  expect(['b2', 'b3'].map((id) => steps.filter(({ to }) => to === id).length)).toEqual(led);
  expect(steps).toHaveLength(led[0] + led[1]);
});

describe('in a failover', () => {
  const fenced = { state: 'draining', move: staged({ step: 'fenced' }) } as const;

  it.each<[string, Parameters<typeof snapshotOf>[0], string[]]>([
    ['a drained leader hands over', { row: fenced, report: { drained: true } }, ['cutOver']],
    ['a fence that takes too long ends', { row: fenced, facts: { nowMs: 11_000 } }, ['abandon']],
    ['no new fence begins', { row: { move: staged() } }, []],
    [
      'a fenced shard whose leader died gets one promotion',
      { row: fenced, brokers: { b1: DOWN } },
      ['promote'],
    ],
    [
      'a shard without a successor holds back no other',
      { row: { inSync: ['b1'] }, others: [other(1, ['b1', 'b2'])], brokers: { b1: DOWN } },
      ['promote'],
    ],
  ])('%s', (_, scene, steps) => {
    expect(failover(snapshotOf(scene), reportsOf(scene)).map(({ step }) => step)).toEqual(steps);
  });

  it('promotions come in shard order', () => {
    const rows = snapshotOf({ others: [2, 1].map((n) => other(n, ['b1', 'b2'])), brokers: { b1: DOWN } });
    expect(failover(rows, NO_REPORTS).map(({ shard, why }) => `${shard} ${why.rule}`)).toEqual(
      [0, 1, 2].map((n) => `stream:s/${n} in_sync_copy`),
    );
  });

  it('a shard makes way for a later one that has only one heir', () => {
    for (const only of ['b2', 'b3']) {
      const scene = {
        row: { replicas: ['b1', 'b2', 'b3'] },
        others: [other(1, ['b1', only])],
        brokers: { b1: DOWN },
      };
      expect(new Set(failover(snapshotOf(scene), NO_REPORTS).map(({ to }) => to)).size).toBe(2);
    }
  });
});

it('a failover does not depend on the order of the copies', () => {
  const leader = (replicas: string[]) =>
    failover(snapshotOf({ row: { replicas }, brokers: { b1: DOWN } }), NO_REPORTS)[0]?.to;
  expect(leader(['b1', 'b2', 'b3'])).toBe(leader(['b1', 'b3', 'b2']));
});
