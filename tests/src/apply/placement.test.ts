import { beforeEach, describe, expect, it } from 'vitest';
import type { Move } from '../../../placement/model/index.ts';
import { MAX_DETAIL_CHARS, MAX_PLACEMENT_ROWS, type RowResult } from '../../../src/command/index.ts';
import { Harness } from './harness.ts';
import { decided } from '../../support/rows.ts';
import { joining } from '../../placement/support/scene.ts';

let h: Harness;

beforeEach(() => {
  h = new Harness();
  for (const id of ['b1', 'b2', 'b3']) h.register(id);
  h.create('s', { shards: 3 });
});

const toB2 = (over: Partial<Move> = {}): Move => ({
  role: 'leader',
  from: 'b1',
  to: 'b2',
  step: 'staged',
  reason: 'balance',
  copied: false,
  drops: null,
  startedAtMs: 0,
  progressAtMs: 0,
  ...over,
});

const place = (shard = 'stream:s/0') => h.place({ shard, next: decided(['b1', 'b2']) });
const stage = (shard = 'stream:s/0') =>
  h.place({ shard, step: 'stage', next: decided(['b1', 'b2'], { state: 'active', move: toB2() }) });
const fence = () =>
  h.place({
    step: 'fence',
    opensEpoch: true,
    next: decided(['b1', 'b2'], { state: 'draining', move: toB2({ step: 'fenced' }) }),
  });
const cutOver = () => h.place({ step: 'cutOver', opensEpoch: true, next: decided(['b2', 'b1']) });

describe('a placement', () => {
  it('gives a new shard a generation above all earlier ones', () => {
    place();
    expect(h.assignment()).toMatchObject({ generation: 1, epoch: 1, state: 'assigning' });
    place('stream:s/1');
    expect(h.assignment('stream:s/1').generation).toBe(2);
    h.confirm('b1', 'stream:s/1');
    h.ok({ type: 'deleteResource', kind: 'stream', name: 's', expectedRevision: null });
    expect(h.state.assignments.size).toBe(0);
    h.create('s');
    place();
    expect(h.assignment()).toMatchObject({ generation: 4, epoch: 4 });
  });

  it('stores the decision, and shortens its detail without splitting a surrogate pair', () => {
    const detail = `${'x'.repeat(MAX_DETAIL_CHARS - 1)}😀`;
    h.place({ next: decided(['b1', 'b2']), rule: 'under_floor', detail });
    const { decision } = h.assignment();
    expect(decision).toMatchObject({ step: 'place', reason: 'new', rule: 'under_floor' });
    expect(decision?.detail).toBe('x'.repeat(MAX_DETAIL_CHARS - 1));
  });

  it('refuses rows for a deleted resource and for shards that do not exist', () => {
    const next = decided(['b1']);
    expect(h.place({ resourceRevision: 1, next })).toMatchObject({ result: 'stale' });
    expect(h.place({ shard: 'stream:t/0', next })).toMatchObject({ result: 'not_found' });
    expect(h.place({ shard: 'stream:s/3', next })).toMatchObject({ result: 'not_found' });
    expect(h.place({ shard: 'nonsense', next })).toMatchObject({ result: 'invalid_argument' });
    expect(h.state.assignments.size).toBe(0);
  });

  it('checks each row against the slots and caps that the rows before it left', () => {
    h.register('b3', { maxShards: 1 });
    const rows = ['stream:s/0', 'stream:s/1', 'stream:s/2'].map((shard) =>
      h.row({ shard, next: decided(shard === 'stream:s/2' ? ['b1'] : ['b3']) }),
    );
    const results = h.ok({ type: 'placement', rows }) as RowResult[];
    expect(results.map((row) => row.result)).toEqual(['accepted', 'limit_exceeded', 'accepted']);
    expect(h.state.assignments.list().map(({ shard }) => shard)).toEqual(['stream:s/0', 'stream:s/2']);
  });

  it('refuses an entry with too many rows', () => {
    const row = h.row({ next: decided(['b1']) });
    const rows = Array.from({ length: MAX_PLACEMENT_ROWS + 1 }, () => row);
    expect(h.refused({ type: 'placement', rows })).toMatchObject({ code: 'limit_exceeded' });
    expect(h.state.assignments.size).toBe(0);
  });

  it('is refused if the broker has registered again, is draining or is down', () => {
    const row = h.row({ next: decided(['b1', 'b2']) });
    h.register('b2');
    expect(h.ok({ type: 'placement', rows: [row] })).toMatchObject([{ result: 'stale' }]);
    const again = h.row({ next: decided(['b1', 'b3']) });
    h.ok({ type: 'setDrain', broker: 'b3', drain: true });
    expect(h.ok({ type: 'placement', rows: [again] })).toMatchObject([{ result: 'stale' }]);
  });
});

describe('a move', () => {
  beforeEach(() => {
    place();
    place('stream:s/1');
    h.confirm('b1');
  });

  it('is staged, fenced, drained and cut over, with a new epoch at the fence and the cut-over', () => {
    const { generation } = h.assignment();
    expect(stage().result).toBe('accepted');
    expect(h.assignment()).toMatchObject({ generation: generation + 1, epoch: 1, stagedIncarnation: 1 });
    expect(fence().result).toBe('accepted');
    expect(h.assignment()).toMatchObject({
      generation: generation + 2,
      epoch: generation + 2,
      drained: false,
    });
    expect(h.report('b1', [{ drained: true }])).toEqual(['accepted']);
    expect(h.assignment()).toMatchObject({ generation: generation + 2, drained: true });
    expect(cutOver().result).toBe('accepted');
    expect(h.assignment()).toMatchObject({
      leader: 'b2',
      generation: generation + 3,
      epoch: generation + 3,
      drained: false,
      stagedIncarnation: null,
      decision: { step: 'stage' },
    });
    expect(h.confirm('b2')).toBe('accepted');
  });

  it('needs a new `drained` report for a new fence', () => {
    stage();
    fence();
    h.report('b1', [{ drained: true }]);
    const { epoch } = h.assignment();
    expect(fence().result).toBe('accepted');
    expect(h.assignment().epoch).toBeGreaterThan(epoch);
    expect(h.assignment().drained).toBe(false);
  });

  it('stores its failures in the state, in snapshots and in exports', () => {
    const failures = [{ to: 'b2', times: 2, atMs: 7 }];
    const row = h.assignment();
    const { leader, replicas, inSync, state } = row;
    const hash = h.state.stateHash;
    h.place({
      step: 'abandon',
      next: { leader, replicas, inSync, state, move: null, failedMoves: 2, failures },
    });
    expect(h.assignment().failures).toEqual(failures);
    expect(h.state.stateHash).not.toBe(hash);
    const copy = new Harness();
    copy.machine.restore(h.machine.snapshot(), h.state.appliedIndex);
    expect(copy.assignment().failures).toEqual(failures);
    expect(copy.state.stateHash).toBe(h.state.stateHash);
    const many = ['a', 'b', 'c', 'd', 'e'].map((to) => ({ to, times: 1, atMs: 7 }));
    const next = { leader, replicas, inSync, state, move: null, failedMoves: 2, failures: many };
    expect(h.place({ step: 'abandon', next })).toMatchObject({ result: 'refused' });
  });

  it('is an event when an operator starts or cancels it, not at its later steps', () => {
    const isEvent = (change: () => void): boolean => {
      change();
      return h.state.events.at(-1)?.serial === h.state.appliedIndex;
    };
    const staged = decided(['b1', 'b2'], { state: 'active', move: toB2({ reason: 'operator' }) });
    const by = { rule: 'operator', reason: 'operator' } as const;
    expect(isEvent(() => void h.place({ step: 'stage', next: staged, ...by }))).toBe(true);
    const kept = decided(['b1', 'b2'], { state: 'active' });
    expect(isEvent(() => void h.place({ step: 'abandon', next: kept, ...by }))).toBe(true);
    expect(isEvent(() => void h.place({ step: 'stage', next: staged, ...by }))).toBe(true);
    expect(isEvent(fence)).toBe(false);
    expect(isEvent(() => void h.report('b1', [{ drained: true }]))).toBe(false);
    expect(isEvent(cutOver)).toBe(false);
    // A refused row changes nothing.
    expect(isEvent(() => void h.place({ step: 'stage', next: staged, expect: 1, ...by }))).toBe(false);
  });

  it('stays bound to the incarnation that it was staged for', () => {
    stage();
    fence();
    const { incarnation } = h.register('b2');
    expect(fence().result).toBe('accepted');
    expect(h.assignment().stagedIncarnation).toBe(incarnation - 1);
    h.report('b1', [{ drained: true }]);
    expect(cutOver().result).not.toBe('accepted');
  });

  it('gets a slot when an earlier move ends', () => {
    stage();
    expect(stage('stream:s/1')).toMatchObject({ result: 'limit_exceeded' });
    fence();
    expect(stage('stream:s/1')).toMatchObject({ result: 'limit_exceeded' });
    h.report('b1', [{ drained: true }]);
    cutOver();
    expect(stage('stream:s/1')).toMatchObject({ result: 'accepted' });
  });

  it('frees its slot when its resource is deleted', () => {
    h.create('t');
    h.place({ shard: 'stream:t/0', next: decided(['b1', 'b2']) });
    stage();
    h.ok({ type: 'deleteResource', kind: 'stream', name: 's', expectedRevision: null });
    expect(stage('stream:t/0').result).toBe('accepted');
  });

  it('is not cut over if the destination is out of sync', () => {
    stage();
    fence();
    h.report('b1', [{ drained: true }]);
    h.report('b1', [{ inSync: ['b1'] }]);
    expect(h.assignment().drained).toBe(false);
    expect(cutOver().result).not.toBe('accepted');
    expect(h.assignment()).toMatchObject({ leader: 'b1', state: 'draining' });
  });

  it('is refused for an old generation', () => {
    const row = h.row({ step: 'stage', next: decided(['b1', 'b2'], { state: 'active', move: toB2() }) });
    h.report('b1', [{ inSync: ['b1'] }]);
    const before = h.assignment();
    expect(h.ok({ type: 'placement', rows: [row] })).toMatchObject([{ result: 'stale' }]);
    expect(h.assignment()).toBe(before);
  });
});

describe('the planner is asked for a layout', () => {
  const eventsOf = (write: () => unknown) => {
    write();
    return h.state.events
      .filter(({ serial }) => serial === h.state.appliedIndex)
      .map(({ cause }) => cause.event);
  };

  it('after a row of its own is refused', () => {
    expect(eventsOf(() => h.place({ expect: 9, next: decided(['b1']) }))).toEqual(['row_refused']);
  });

  it('after a promotion that could not wait for it, but not after one of its own', () => {
    place();
    const promote = (rule: string, ids: string[]) => () =>
      h.place({ step: 'promote', opensEpoch: true, rule, next: decided(ids) });
    expect(eventsOf(promote('level', ['b2', 'b1']))).toEqual([]);
    expect(eventsOf(promote('without_layout', ['b1', 'b2']))).toEqual(['leader_needed']);
  });

  it('after a copy is seated beside a leader in maintenance', () => {
    place();
    h.place({
      step: 'join',
      next: decided(['b1', 'b2'], { move: joining({ from: null, to: 'b2', drops: null }) }),
    });
    h.ok({ type: 'setMode', broker: 'b1', mode: 'maintenance', forMs: 9, reason: '' });
    expect(eventsOf(() => h.place({ step: 'seat', next: decided(['b1', 'b2']) }))).toEqual([
      'in_sync_changed',
    ]);
  });
});

it.each(['fence', 'seat', 'drop', 'abandon'] as const)(
  'a shard keeps the decision that started its move through the step %s',
  (step) => {
    place();
    stage();
    const { decision } = h.assignment();
    expect(decision?.revision).toBe(h.state.appliedIndex);
    expect(h.place({ step, next: decided(['b1', 'b2']) }).result).toBe('accepted');
    expect(h.assignment().decision).toEqual(decision);
  },
);

it('a move that replaces another is bound to the process of its own destination', () => {
  h.register('b3');
  place();
  stage();
  h.place({
    next: decided(['b1', 'b2', 'b3'], { inSync: ['b1', 'b2'], move: toB2({ to: 'b3', reason: 'operator' }) }),
  });
  expect(h.assignment().stagedIncarnation).toBe(2);
});

it('a step keeps what is known of a leader that stays, and of its report that it has drained', () => {
  place();
  h.confirm('b1');
  stage();
  fence();
  h.report('b1', [{ drained: true }]);
  h.place({
    step: 'drop',
    next: decided(['b1', 'b2'], { state: 'draining', move: toB2({ step: 'fenced' }) }),
  });
  expect(h.assignment()).toMatchObject({ served: 'leader', drained: true, decision: { step: 'stage' } });
});

it('only an ephemeral copy may be declared in sync by a step', () => {
  h.create('e', { durable: false });
  const results = ['stream:s/0', 'stream:e/0'].map((shard) => {
    place(shard);
    return h.place({ shard, step: 'join', next: decided(['b1', 'b2', 'b3']) }).result;
  });
  expect(results).toEqual(['refused', 'accepted']);
});

it('a step does not make a fenced leader count as drained', () => {
  place();
  stage();
  fence();
  h.place({
    step: 'drop',
    next: decided(['b1', 'b2'], { state: 'draining', move: toB2({ step: 'fenced' }) }),
  });
  expect(h.assignment().drained).toBe(false);
});

it('an operator may replace a move by that of a copy, and the history tells both', () => {
  place();
  stage();
  h.stamp = { wallMs: 1 };
  const next = decided(['b1', 'b2', 'b3'], { inSync: ['b1', 'b2'], move: joining({ reason: 'operator' }) });
  expect(h.place({ step: 'join', rule: 'operator', next }).result).toBe('accepted');
  expect(h.state.history.list()).toMatchObject([
    { event: 'move_cancelled', brokers: ['b2'] },
    { event: 'move_started' },
  ]);
});
