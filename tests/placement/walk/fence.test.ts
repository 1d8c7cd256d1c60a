import { expect, it } from 'vitest';
import { canCutOver, isNearEnough } from '../../../placement/walk/fence.ts';
import type { Move, Reports, ShardReport } from '../../../placement/model/index.ts';
import { Cluster, Pass } from '../../../placement/walk/index.ts';
import { advanceMove } from '../../../placement/walk/moves.ts';
import { staged } from '../../support/rows.ts';
import { assignment, broker, NO_REPORTS, resource, snapshot } from '../support/rows.ts';
import { DOWN, passOver } from '../support/scene.ts';

const policy = { fenceMaxLagRecords: 1_000, fenceTimeoutMs: 10_000 };

it.each([
  ['lacks nothing, at an unknown rate', 0, null, true],
  ['lacks one record, at an unknown rate', 1, null, false],
  ['can copy the rest within half of the fence timeout', 500, 100, true],
  ['needs longer than half of the fence timeout', 501, 100, false],
  ['lacks the most records that the policy allows', 1_000, 1e6, true],
  ['lacks more records than the policy allows', 1_001, 1e6, false],
  ['has not reported its lag', null, 1e6, false],
])('a leader is fenced only if its successor is near enough: one that %s', (_, lag, rate, isNear) => {
  expect(isNearEnough({ lagRecords: lag, copiedPerSecond: rate }, policy)).toBe(isNear);
});

interface Case {
  readonly inSync?: readonly string[];
  readonly step?: Move['step'];
  readonly report?: Partial<ShardReport>;
  readonly unheard?: readonly string[];
  readonly lifecycle?: 'live' | 'down';
}

/** Returns whether b2 can take over a shard from b1. Unless a case says otherwise, nothing is in its way. */
function takesOver({
  inSync = ['b1', 'b2'],
  step = 'fenced',
  report,
  unheard = [],
  lifecycle = 'live',
}: Case) {
  const shard = 'stream:r/0';
  const cluster = snapshot({
    brokers: [broker('b1'), broker('b2', { lifecycle })],
    resources: [resource('r', 1, { replicationFactor: 2 })],
    assignments: [
      assignment(shard, ['b1', 'b2'], { inSync, generation: 3, state: 'draining', move: staged({ step }) }),
    ],
  });
  const drained = { generation: 3, lagRecords: 0, copiedPerSecond: null, drained: true, progressAtMs: null };
  const reports: Reports = {
    ...NO_REPORTS,
    shards: new Map([[shard, { ...drained, ...report }]]),
    unheard: new Set(unheard),
  };
  return canCutOver(new Pass(new Cluster(cluster), 0, reports), cluster.assignments[0]!);
}

it('a successor takes over once the fenced leader has drained, even if that leader is silent', () => {
  expect(takesOver({})).toBe(true);
  expect(takesOver({ unheard: ['b1'] })).toBe(true);
});

it.each<[string, Case]>([
  ['the leader is not fenced', { step: 'staged' }],
  ['the leader has not drained', { report: { drained: false } }],
  ['the report is about an earlier generation', { report: { generation: 2 } }],
  ['the successor has registered again since the fence', { report: { destinationRenewed: true } }],
  ['the successor lacks records', { inSync: ['b1'] }],
  ['the successor was not heard within its lease', { unheard: ['b2'] }],
  ['the successor is down', { lifecycle: 'down' }],
])('a successor does not take over a shard if %s', (_, change) => {
  expect(takesOver(change)).toBe(false);
});

it('a fence starts the clock of its time-out, and records the copy that is to leave', () => {
  const move = staged({ to: 'b3', copied: true, drops: 'b1' });
  const { pass, row } = passOver({
    row: { replicas: ['b1', 'b2', 'b3'], move },
    brokers: { b2: DOWN },
    facts: { nowMs: 4_000 },
  });
  advanceMove(pass, row);
  expect(pass.steps).toMatchObject([
    {
      drops: null,
      requires: [{ broker: 'b3' }],
      next: { move: { drops: 'b2', startedAtMs: 1_000, progressAtMs: 4_000 } },
    },
  ]);
});

it('a cut-over forgets the failures at the new leader only', () => {
  const failures = ['b2', 'b3'].map((to) => ({ to, times: 1, atMs: 0 }));
  const { pass, row } = passOver({
    row: { state: 'draining', move: staged({ step: 'fenced' }), failedMoves: 2, failures },
    report: { drained: true },
  });
  advanceMove(pass, row);
  expect(pass.steps).toMatchObject([{ step: 'cutOver', next: { failedMoves: 0, failures: [{ to: 'b3' }] } }]);
});
