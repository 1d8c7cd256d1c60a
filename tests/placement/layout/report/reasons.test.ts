import { describe, expect, it } from 'vitest';
import type { ClusterFile, Plan } from '../../../../placement/index.ts';
import { plan } from '../../../../placement/plan/index.ts';
import {
  assignment,
  broker,
  brokers,
  clusterOf,
  NO_REPORTS,
  resource,
  snapshot,
} from '../../support/rows.ts';

/** Checks that texts for people name what decided, with its numbers. */

function planned(file: ClusterFile): Plan {
  const { version: _version, ...rows } = file;
  return plan(snapshot(rows), NO_REPORTS);
}

describe('a drain that cannot continue', () => {
  const draining = broker('d', { lifecycle: 'draining', drain: true });
  const five = Array.from({ length: 5 }, (_, i) => assignment(`stream:x/${i}`, ['d']));

  it('for lack of capacity names the full brokers and the missing capacity', () => {
    const { waiting } = planned(
      clusterOf({
        brokers: [draining, broker('b1', { maxShards: 0 }), broker('b2', { maxShards: 0 })],
        resources: [resource('x', 5)],
        assignments: five,
      }),
    );
    expect(waiting).toHaveLength(5);
    expect(waiting[4]).toEqual({
      shard: 'stream:x/4',
      reason: 'no_room',
      detail:
        'its copy on d (draining) must be replaced, but the brokers outside its set are full: ' +
        'b1 at maxShards 0, b2 at maxShards 0; capacity for 5 copies is missing',
    });
  });

  it('for lack of capacity counts waiting followers too', () => {
    const { waiting } = planned(
      clusterOf({
        brokers: [draining, broker('b1'), broker('b2', { maxShards: 0 })],
        resources: [resource('x', 2, { replicationFactor: 2 })],
        assignments: [0, 1].map((i) => assignment(`stream:x/${i}`, ['b1', 'd'])),
      }),
    );
    expect(waiting.map(({ reason }) => reason)).toEqual(['no_room', 'no_room']);
    expect(waiting[0]?.detail).toContain('b2 at maxShards 0; capacity for 2 copies is missing');
  });

  it('because of a copy out of sync reports no_destination instead of no_room', () => {
    const { waiting } = planned(
      clusterOf({
        brokers: [draining, broker('b1'), broker('b2', { maxShards: 0 })],
        resources: [resource('x', 1, { replicationFactor: 2 })],
        assignments: [assignment('stream:x/0', ['d', 'b1'], { inSync: ['d'] })],
      }),
    );
    expect(waiting).toMatchObject([{ reason: 'no_destination' }]);
    expect(waiting[0]?.detail).toContain('live but out of sync: b1');
  });
});

describe('a decision explains', () => {
  it('a surplus copy: the rule that chose it, and the counts of its broker', () => {
    const { steps } = planned(
      clusterOf({
        brokers: brokers('b1', 'b2', 'b3'),
        resources: [resource('x', 3, { replicationFactor: 2 })],
        assignments: [
          assignment('stream:x/0', ['b1', 'b2', 'b3'], { inSync: ['b1', 'b2'] }),
          assignment('stream:x/1', ['b2', 'b3']),
          assignment('stream:x/2', ['b3', 'b1']),
        ],
      }),
    );
    expect(steps[0]?.why).toMatchObject({
      rule: 'surplus',
      detail:
        'it has more copies than its replication factor; ' +
        'b3 has 3 of stream:x (floor 2, ceiling 2) and 3 in all (2 to 2)',
    });
  });

  it('a zone over its limit: the brokers that cannot take the copy', () => {
    const rack = (id: string, zone: string) => broker(id, { zone });
    const { steps } = planned(
      clusterOf({
        brokers: [rack('a1', 'a'), rack('a2', 'a'), rack('a3', 'a'), rack('b1', 'b')],
        resources: [resource('x', 1, { replicationFactor: 2, zonePolicy: 'zone' })],
        assignments: [assignment('stream:x/0', ['a1', 'a2'])],
      }),
    );
    expect(steps).toMatchObject([{ step: 'join', to: 'b1' }]);
    expect(steps[0]?.why).toEqual({
      rule: 'zone',
      detail: expect.stringContaining('too many of its copies are in one zone; a2 has 1 of'),
      rejected: [
        { broker: 'a3', by: 'zone a is at its limit of 1' },
        { broker: 'a1', by: 'has a copy' },
      ],
      runnerUp: null,
    });
  });

  it('a leadership: how many shards the other brokers lead', () => {
    const { steps } = planned(
      clusterOf({
        brokers: brokers('b1', 'b2', 'b3'),
        resources: [resource('x', 6, { replicationFactor: 2 })],
        assignments: Array.from({ length: 6 }, (_, i) => assignment(`stream:x/${i}`, ['b1', 'b2'])),
      }),
    );
    expect(steps.find(({ to }) => to === 'b2')?.why).toMatchObject({
      rule: 'resource',
      rejected: [{ broker: 'b3', by: 'leads 0 of stream:x (floor 2, ceiling 2) and 0 in all (2 to 2)' }],
      runnerUp: 'b3',
    });
  });
});
