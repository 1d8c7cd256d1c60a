import { describe, expect, it } from 'vitest';
import type { ClusterFile } from '../../placement/index.ts';
import { type WhatIfAction, planFile, simulate } from '../../placement/what-if/index.ts';
import { judgeCalm } from './support/judge.ts';
import { assignment, broker, clusterOf, resource } from './support/rows.ts';

const leaving = { lifecycle: 'draining', drain: true } as const;
const lost = { lifecycle: 'down', downSinceMs: 0 } as const;

function run(file: ClusterFile, ...actions: readonly WhatIfAction[]) {
  const events = actions.map((action) => ({ action, afterMs: null, source: null }));
  return simulate(file, { events, maxPasses: 1_000 }).phases;
}

it('a leadership that an operator moves stays, and another one restores the balance', () => {
  const file = clusterOf({
    brokers: [broker('b1'), broker('b2')],
    resources: [resource('r', 2, { replicationFactor: 2 })],
    assignments: [assignment('stream:r/0', ['b2', 'b1']), assignment('stream:r/1', ['b1', 'b2'])],
  });
  for (const [shard, to, other] of [
    ['stream:r/1', 'b2', 'stream:r/0'],
    ['stream:r/0', 'b1', 'stream:r/1'],
  ] as const) {
    const [, phase] = run(file, { type: 'move', shard, role: 'leader', to, from: null });
    expect(phase?.moves.map((move) => move.shard)).toEqual([shard, other]);
  }
});

/** Regressions: in each of these clusters a leadership once moved twice, or a copy returned. */
describe('no move is undone', () => {
  const cases: Readonly<Record<string, ClusterFile>> = {
    'if an out-of-sync copy is drained': clusterOf({
      brokers: [broker('b1'), broker('b2', { weight: 4 }), broker('b3', leaving), broker('b4')],
      resources: [
        resource('r0', 4, { replicationFactor: 3 }),
        resource('r2', 4, { kind: 'cache', replicationFactor: 2 }),
      ],
      assignments: [
        assignment('stream:r0/3', ['b3', 'b4', 'b2'], { inSync: ['b3'] }),
        assignment('cache:r2/2', ['b3', 'b4']),
        assignment('cache:r2/3', ['b4', 'b3']),
      ],
      policy: { maxConcurrentMoves: 2, maxMovesPerBroker: 2, zonePolicy: 'majority' },
    }),
    'if some copies are out of sync and some shards are ephemeral': clusterOf({
      brokers: [
        broker('b0'),
        broker('b1', { weight: 2 }),
        broker('b2'),
        broker('b3', leaving),
        broker('b4', { weight: 3 }),
      ],
      resources: [
        resource('r0', 2, { replicationFactor: 2, durable: false }),
        resource('r1', 3, { replicationFactor: 3 }),
        resource('r2', 5, { kind: 'cache', replicationFactor: 2, durable: false }),
        resource('r3', 9, { durable: false }),
        resource('r4', 1, { replicationFactor: 2 }),
      ],
      assignments: [
        assignment('stream:r1/0', ['b3', 'b4', 'b0'], { inSync: ['b3'] }),
        assignment('stream:r1/1', ['b3', 'b4', 'b0']),
        assignment('stream:r1/2', ['b0', 'b4', 'b3'], { inSync: ['b0', 'b4'] }),
        assignment('cache:r2/1', ['b4', 'b0'], { inSync: ['b4'] }),
        assignment('cache:r2/2', ['b0', 'b4']),
        assignment('cache:r2/3', ['b4', 'b0']),
        assignment('stream:r4/0', ['b3', 'b2']),
      ],
      policy: { maxConcurrentHandovers: 2, zonePolicy: 'zone' },
    }),
    'if capacity for new shards appears late': clusterOf({
      brokers: [
        broker('b0', { zone: 'z0' }),
        broker('b2', { zone: 'z2', weight: 2 }),
        broker('b3', lost),
        broker('b4', { zone: 'z0', weight: 2, maxShards: 12 }),
        broker('b5', { zone: 'z2', weight: 2 }),
      ],
      resources: [
        resource('r1', 7, { replicationFactor: 2 }),
        resource('r2', 4, { kind: 'cache', replicationFactor: 4 }),
        resource('r3', 4),
        resource('r4', 2, { replicationFactor: 2 }),
      ],
      assignments: [
        ...[0, 4, 6].map((n) => assignment(`stream:r1/${n}`, ['b3', 'b4'])),
        ...[1, 2, 3, 5].map((n) => assignment(`stream:r1/${n}`, ['b4', 'b3'])),
        assignment('stream:r4/0', ['b3', 'b4']),
        assignment('stream:r4/1', ['b3', 'b4', 'b5']),
      ],
    }),
  };

  it.each(Object.entries(cases))('%s', (_, file) => {
    const [phase] = run(file);
    if (phase === undefined) throw new Error('no phase');
    judgeCalm(file, phase);
    expect(planFile(phase.cluster).steps).toEqual([]);
  });
});
