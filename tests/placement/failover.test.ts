import { expect, it } from 'vitest';
import {
  failover,
  type Assignment,
  type Broker,
  type Reports,
  type Resource,
} from '../../placement/index.ts';
import { assignment, broker, NO_REPORTS, resource, snapshot } from './support/rows.ts';

const MODE = { untilMs: 9_000, reason: '' };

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
  ['an ephemeral shard takes a copy that it has', { rules: { durable: false } }, [3, 3]],
])('in a failover without a layout, %s', (_name, { b2, row, rules, reports }, led) => {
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
