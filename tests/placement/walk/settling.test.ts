import { describe, expect, it } from 'vitest';
import { workerLabel } from '../../../placement/model/broker/workers.ts';
import {
  computeArrivals,
  DEFAULT_POLICY,
  paceProblem,
  type Broker,
  type Cause,
  type PlacementSnapshot,
  type Resource,
} from '../../../placement/model/index.ts';
import { plan } from '../../../placement/plan/index.ts';
import { Cluster, decideSettling } from '../../../placement/walk/index.ts';
import { assignment, broker, resource } from '../../support/rows.ts';

const NOW = 100_000;
const labels = workerLabel('stream:jobs', 4);
const jobs = (fields: Partial<Resource> = {}) =>
  resource('jobs', 4, { durable: false, constraints: { brokers: labels }, ...fields });
const worker = (id: string, fields: Partial<Broker> = {}) => broker(id, { labels, ...fields });
const left = (id: string, agoMs: number) => worker(id, { lifecycle: 'left', downSinceMs: NOW - agoMs });
const JOIN: Cause = { event: 'broker_joined', broker: 'w1' };

function snapshot(fields: Partial<PlacementSnapshot>): PlacementSnapshot {
  return {
    ...{
      nowMs: NOW,
      policy: DEFAULT_POLICY,
      firstRegisteredAtMs: 0,
      layout: null,
      events: [],
      assignments: [],
    },
    resources: [jobs(), resource('orders')],
    ...fields,
    brokers: [broker('b1'), worker('w1'), ...(fields.brokers ?? [])],
  };
}

describe('the wait for a layout', () => {
  it.each<[string, Cause[], Partial<PlacementSnapshot>, number]>([
    ['a worker joins', [JOIN], {}, 500],
    ['a worker joins beside a member of 0.2.0', [JOIN], { clusterVersion: 3 }, 10_000],
    ['a broker joins', [{ ...JOIN, broker: 'b1' }], {}, 10_000],
    ['both join', [{ ...JOIN, broker: 'b1' }, JOIN], {}, 10_000],
    [
      'the join of a worker has displaced that of a broker',
      [JOIN],
      { brokers: [broker('b2', { registeredAtMs: NOW })] },
      10_000,
    ],
    [
      'the last worker of a release leaves',
      [{ event: 'broker_left', broker: 'w2' }],
      { brokers: [{ ...left('w2', 0), labels: { ...labels, 'evenkeel/release': 'v1' } }] },
      0,
    ],
    [
      'the last worker of a service leaves',
      [{ event: 'broker_left', broker: 'w2' }],
      {
        brokers: [{ ...left('w2', 0), labels: workerLabel('stream:other', 4) }],
        resources: [jobs({ name: 'other' })],
      },
      10_000,
    ],
    [
      'a broker of ephemeral resources joins',
      [{ ...JOIN, broker: 'b1' }],
      { resources: [resource('c', 1, { durable: false })] },
      500,
    ],
    [
      'a worker joins and a copy falls behind',
      [{ event: 'in_sync_changed', shard: 'stream:orders/0' }, JOIN],
      {},
      500,
    ],
    ['settleMs is lower', [JOIN], { policy: { ...DEFAULT_POLICY, settleMs: 100 } }, 100],
    ['the policy sets a time', [JOIN], { policy: { ...DEFAULT_POLICY, ephemeralSettleMs: 20_000 } }, 20_000],
    ['a worker has left lately', [JOIN], { brokers: [left('w2', 1_000)] }, 2_500],
    ['a worker left long ago', [JOIN], { brokers: [left('w2', 31_000)] }, 500],
    ['many have left lately', [JOIN], { brokers: [2, 3, 4, 5, 6, 7].map((n) => left(`w${n}`, 1)) }, 10_000],
    [
      'the resource sets a time',
      [JOIN],
      { resources: [jobs({ settleMs: 50 })], brokers: [left('w2', 1)] },
      50,
    ],
    [
      'a worker stops',
      [
        { ...JOIN, broker: 'b1' },
        { event: 'broker_stopping', broker: 'w1' },
      ],
      {},
      0,
    ],
    [
      'a worker leaves without shards',
      [{ event: 'broker_left', broker: 'w2' }],
      { brokers: [left('w2', 0)] },
      10_000,
    ],
    [
      'a worker leaves with a shard',
      [{ event: 'broker_left', broker: 'w2' }],
      { brokers: [left('w2', 0)], assignments: [assignment('stream:jobs/0', ['w2'])] },
      0,
    ],
  ])('if %s', (_, causes, fields, waitMs) => {
    const events = causes.map((cause, serial) => ({ serial, atMs: NOW, cause }));
    const { dueAtMs } = decideSettling(new Cluster(snapshot(fields)), events, NOW);
    expect(Math.max(0, dueAtMs - NOW)).toBe(waitMs);
  });
});

it.each([
  [3, ['staged']],
  [4, ['fenced', 'fenced']],
])('at cluster version %d a pass starts the moves of workers as %j', (clusterVersion, steps) => {
  const assignments = [0, 1, 2, 3].map((n) => assignment(`stream:jobs/${n}`, ['w2']));
  const reports = {
    shards: new Map(),
    leasedUntilMs: new Map(),
    unheard: new Set<string>(),
    unconfirmed: new Map(),
  };
  const made = plan(
    snapshot({ clusterVersion, assignments, resources: [jobs()], brokers: [worker('w2')] }),
    reports,
  );
  expect(made.steps.map(({ next }) => next.move?.step)).toEqual(steps);
});

it.each([
  [[1_000], 1_500],
  [[1_000, 3_000], 3_700],
  [[1_000, 60_000], 16_000],
])('a cold start with registrations at %j ends at %d', (times, endsAtMs) => {
  const live = times.map((registeredAtMs, n) => worker(`w${n}`, { registeredAtMs }));
  expect(computeArrivals(jobs(), live, snapshot({})).placesAtMs).toBe(endsAtMs);
});

it('only an ephemeral resource may set its pace', () => {
  expect(paceProblem(resource('orders', 1, { settleMs: 0 }))).toMatch(/orders is durable.*settleMs/);
  expect([
    paceProblem(jobs({ settleMs: 0 })),
    paceProblem(resource('orders', 1, { settleMs: null })),
  ]).toEqual([null, null]);
});
