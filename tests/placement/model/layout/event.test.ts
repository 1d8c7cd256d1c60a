import { describe, expect, it } from 'vitest';
import {
  brokerEvent,
  DEFAULT_POLICY,
  dueAtMs,
  EVENTS,
  inSyncEvent,
  isOutdated,
  policyEvent,
  policyFields,
  resourceEvent,
  stepEvent,
  withEvent,
  type Assignment,
  type Broker,
  type Cause,
  type Move,
  type Resource,
  type StepName,
} from '../../../../placement/model/index.ts';
import { broker, resource, staged } from '../../../support/rows.ts';
import { policy } from '../../support/rows.ts';
import { aimAt, DOWN, DRAINING, joining, MODE, pending, rowOf, SHARD } from '../../support/scene.ts';

type Event = Cause['event'];
const NAMES = Object.keys(EVENTS) as Event[];

describe('events', () => {
  it('wait for settleMs only if nothing is at stake meanwhile', () => {
    expect(NAMES.filter((event) => dueAtMs([pending(event, 5)], DEFAULT_POLICY) > 0).join(' ')).toBe(
      'broker_joined broker_registered broker_changed broker_drained broker_undrained broker_removed ' +
        'cordon_ended damping_began damping_ended broker_readmitted disk_recovered resource_created ' +
        'resource_changed resource_renamed resource_deleted policy_changed move_cancelled in_sync_changed load_changed size_changed',
    );
  });

  it('end the layout that stands, except those that may leave its worth as it is', () => {
    expect(NAMES.filter((event) => !isOutdated([pending('time_passed'), pending(event)])).join(' ')).toBe(
      'broker_readmitted resource_renamed move_failed in_sync_changed row_refused time_passed load_changed size_changed',
    );
  });

  it('are due settleMs after the last one, and ten times as long after the first at the latest', () => {
    const due = (...times: number[]) =>
      dueAtMs(
        times.map((atMs) => pending('broker_joined', atMs)),
        policy({ settleMs: 100 }),
      );
    expect([due(), due(7), due(7, 20, 50), due(7, 906), due(7, 908)]).toEqual([
      Infinity,
      107,
      150,
      1_006,
      1_007,
    ]);
  });

  it('are due at once if an urgent one is among them', () => {
    const events = [pending('broker_joined', 5), pending('broker_down', 6), pending('broker_joined', 7)];
    expect(dueAtMs(events, DEFAULT_POLICY)).toBe(0);
  });

  it('of one kind are cut to the first two and the last, which goes to the end', () => {
    const kinds = [
      'broker_down',
      'broker_down',
      'broker_down',
      'rebalance',
      'broker_down',
      'broker_down',
    ] as const;
    const kept = kinds.map((event, i) => pending(event, 0, i + 1)).reduce(withEvent, []);
    expect(kept.map(({ serial }) => serial)).toEqual([1, 2, 4, 6]);
  });
});

const LEFT = { lifecycle: 'left' } as const;

it.each<[Partial<Broker>, Partial<Broker>, Event | null]>([
  [{}, {}, null],
  [{}, { incarnation: 2 }, 'broker_registered'],
  [DOWN, {}, 'broker_registered'],
  [{}, DOWN, 'broker_down'],
  [DOWN, LEFT, 'broker_left'],
  [{}, DRAINING, 'broker_drained'],
  [DOWN, { ...DOWN, drain: true }, 'broker_drained'],
  [DRAINING, {}, 'broker_undrained'],
  [{}, { maintenance: MODE }, 'maintenance_began'],
  [{ cordon: MODE }, {}, 'cordon_ended'],
  [{}, { damping: MODE, incarnation: 2 }, 'damping_began'],
  [{ cordon: MODE }, { cordon: { untilMs: 1, reason: 'x' } }, null],
  [{}, { zone: 'a' }, 'broker_changed'],
  [{}, { weight: 2 }, 'broker_changed'],
  [{}, { maxShards: 2 }, 'broker_changed'],
  [{}, { labels: { a: '1' } }, 'broker_changed'],
  [{ labels: { a: '1' } }, {}, 'broker_changed'],
  [{ labels: { a: '1', b: '2' } }, { labels: { b: '2', a: '1' } }, null],
  [{}, { labels: {} }, null],
  [{}, { ...LEFT, evicted: 'operator' }, 'broker_evicted'],
  [{ ...LEFT, evicted: 'operator' }, LEFT, 'broker_readmitted'],
  [{ ...LEFT, evicted: 'unresponsive' }, { incarnation: 2 }, 'broker_registered'],
  [{}, { shutdown: 'stopping' }, 'broker_stopping'],
  [{ shutdown: 'stopping' }, { shutdown: 'stopping' }, null],
  [{ shutdown: 'stopping' }, { ...DOWN, shutdown: 'stopped' }, 'broker_stopped'],
  [{ shutdown: 'stopping' }, { ...LEFT, shutdown: 'stopped' }, 'broker_left'],
  [{ shutdown: 'stopping' }, {}, 'broker_changed'],
  [{}, { disk: 'slow' }, 'disk_degraded'],
  [{ disk: 'slow' }, { disk: 'failed' }, 'disk_degraded'],
  [{ disk: 'slow' }, {}, 'disk_recovered'],
  [{ disk: 'slow' }, DOWN, 'broker_down'],
])('a broker that changes from %j to %j is the event %s', (before, after, event) => {
  expect(brokerEvent(broker('b1', before), broker('b1', after))).toEqual(event && { event, broker: 'b1' });
});

it.each<[Partial<Resource>, Event | null]>([
  [{ shards: 2 }, 'resource_changed'],
  [{ replicationFactor: 2 }, 'resource_changed'],
  [{ zonePolicy: 'zone' }, 'resource_changed'],
  [{ constraints: { zones: ['a'] } }, 'resource_changed'],
  [{ leaderZones: [] }, 'resource_changed'],
  [{ name: 't' }, 'resource_renamed'],
  [{ labels: { a: '1' }, protected: true, minInSync: 1, constraints: null }, null],
])('a resource that gets %j is the event %s', (change, event) => {
  expect(resourceEvent(resource('s'), resource('s', 1, change))?.event ?? null).toBe(event);
});

it('a change of the policy is an event only if a layout depends on the setting', () => {
  const counts = (key: string) => policyEvent(DEFAULT_POLICY, { ...DEFAULT_POLICY, [key]: 'other' }) !== null;
  expect(Object.keys(policyFields).filter(counts).join(' ')).toBe(
    'zonePolicy balanceTotals restoreAfterMs approval copyTolerance leaderZones loadTolerance sizeTolerance copyBudget copyBudgetBytes',
  );
});

it.each<[string, Partial<Assignment>, string[], Event | null]>([
  ['nothing changes', {}, ['b2', 'b1'], null],
  ['a follower falls behind', {}, ['b1'], 'in_sync_changed'],
  ['the destination of a move falls behind', { move: staged() }, ['b1'], null],
  ['the next leader falls behind', { aim: aimAt(['b2', 'b1']) }, ['b1'], 'aim_missed'],
  [
    'the next leader catches up',
    { aim: aimAt(['b2', 'b1']), inSync: ['b1'] },
    ['b1', 'b2'],
    'in_sync_changed',
  ],
  ['a leader that is to stay falls behind', { aim: aimAt(['b1', 'b3']) }, ['b2'], 'in_sync_changed'],
])('the event of a report in which %s', (_, row, inSync, event) => {
  expect(inSyncEvent(rowOf(row), inSync)).toEqual(event && { event, shard: SHARD });
});

describe('the event of a step', () => {
  const THREE = ['b1', 'b2', 'b3'];
  const aim = aimAt(['b3', 'b2']);
  const failed = (times: number) => ({ failedMoves: 1, failures: [{ to: 'b3', times, atMs: 0 }] });
  const toB3 = (fields: Partial<Move> = {}) => ({ replicas: THREE, move: staged({ to: 'b3', ...fields }) });
  const copying = toB3({ copied: true, drops: 'b1' });

  it.each<[string, StepName, Partial<Assignment>, Partial<Assignment>, Event | null]>([
    ['a first failure is tried again', 'abandon', copying, { ...failed(1), aim }, 'move_failed'],
    ['a second failure needs another aim', 'abandon', copying, { ...failed(2), aim }, 'aim_missed'],
    ['a failure without an aim is not tried again', 'abandon', copying, failed(1), 'aim_missed'],
    [
      'a hand-over to a copy in sync is tried again',
      'abandon',
      toB3(),
      { ...failed(1), aim, replicas: THREE },
      'move_failed',
    ],
    [
      'a hand-over to a stale copy is not tried again',
      'abandon',
      toB3(),
      { ...failed(1), aim },
      'aim_missed',
    ],
    ['a move that nobody failed needs another aim', 'abandon', copying, { aim }, 'aim_missed'],
    ['a promotion past a hung leader misses the aim', 'promote', {}, { ...failed(1), aim }, 'aim_missed'],
    ['a plain promotion is none', 'promote', { failedMoves: 1 }, { failedMoves: 1 }, null],
    ['dropping a copy in sync is none', 'drop', { replicas: THREE }, {}, null],
    [
      'dropping a stale copy frees its broker',
      'drop',
      { replicas: THREE, inSync: ['b1', 'b2'] },
      {},
      'in_sync_changed',
    ],
    [
      'seating a copy is none',
      'seat',
      { replicas: THREE, move: joining() },
      { replicas: ['b1', 'b3'] },
      null,
    ],
    ['seating a copy of a shard away from home', 'seat', { home: 'b2' }, {}, 'in_sync_changed'],
    ['a fence with the planned drop is none', 'fence', copying, copying, null],
    ['a fence that drops no copy after all is none', 'fence', copying, toB3(), null],
    [
      'a fence that drops a copy of the aim',
      'fence',
      { ...copying, aim },
      toB3({ drops: 'b2' }),
      'aim_missed',
    ],
    ['a cut-over with the planned drop is none', 'cutOver', copying, { replicas: ['b3', 'b2'] }, null],
    [
      'a cut-over that drops another copy without an aim',
      'cutOver',
      copying,
      { replicas: ['b3', 'b1'] },
      'aim_missed',
    ],
    [
      'a cut-over that drops a copy which was to go is none',
      'cutOver',
      { ...copying, aim: aimAt(['b3', 'b4']) },
      { replicas: ['b3', 'b1'] },
      null,
    ],
  ])('%s', (_, step, before, after, event) => {
    expect(stepEvent(rowOf(before), rowOf(after), step, false, broker('b1'))).toEqual(
      event && { event, shard: SHARD },
    );
  });

  it('lets a leader in maintenance use a copy that was just seated', () => {
    const leader = broker('b1', { maintenance: MODE });
    expect(stepEvent(rowOf(), rowOf(), 'seat', false, leader)?.event).toBe('in_sync_changed');
    expect(stepEvent(rowOf(), rowOf(), 'join', false, leader)).toBeNull();
  });

  it("tells an operator's request from a cancellation", () => {
    const byHand = (step: StepName) => stepEvent(rowOf(), rowOf(), step, true, undefined)?.event;
    expect([byHand('stage'), byHand('abandon')]).toEqual(['move_requested', 'move_cancelled']);
  });
});
