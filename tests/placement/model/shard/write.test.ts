import { describe, expect, it } from 'vitest';
import {
  DEFAULT_POLICY,
  malformedAim,
  MoveSlots,
  refusalOf,
  shapeProblem,
  writeStep,
  type Assignment,
  type Broker,
  type DecidedAssignment,
  type DecidedStep,
  type Move,
  type WriteContext,
} from '../../../../placement/model/index.ts';
import { assignment, broker, staged } from '../../../support/rows.ts';
import { aimAt, DOWN, DRAINING, joining } from '../../support/scene.ts';

const move = (over: Partial<Move> = {}): Move => staged({ startedAtMs: 5, progressAtMs: 5, ...over });

const row = (over: Partial<Assignment> = {}): Assignment =>
  assignment('stream:s/0', ['b1', 'b2'], { generation: 7, epoch: 4, ...over });

const decided = (over: Partial<DecidedAssignment> = {}): DecidedAssignment => {
  const { leader, replicas, inSync, state, failedMoves, move: m } = row();
  return { leader, replicas, inSync, state, failedMoves, move: m, ...over };
};

const step = (over: Partial<DecidedStep> = {}): DecidedStep => ({
  step: 'stage',
  shard: 'stream:s/0',
  expect: 7,
  requires: [{ broker: 'b2', incarnation: 1, allowDraining: false }],
  opensEpoch: false,
  next: decided({ move: move() }),
  ...over,
});

function context(over: Partial<WriteContext> & { brokers?: Broker[] } = {}): WriteContext {
  const brokers = over.brokers ?? [broker('b1'), broker('b2'), broker('b3')];
  return {
    broker: (id) => brokers.find((b) => b.id === id),
    copies: () => 0,
    slots: new MoveSlots(),
    policy: DEFAULT_POLICY,
    durable: true,
    stagedIncarnation: null,
    ...over,
  };
}

describe('writeStep', () => {
  it('raises the generation, and the epoch only if the step opens one', () => {
    expect(writeStep(row(), step(), { maxGeneration: 90 })).toMatchObject({
      generation: 8,
      epoch: 4,
    });
    expect(writeStep(row(), step({ opensEpoch: true }), { maxGeneration: 90 })).toMatchObject({
      generation: 8,
      epoch: 8,
    });
  });

  it('keeps the aim until the write with which the row arrives', () => {
    const aim = { leader: 'b2', replicas: ['b2', 'b1'], reason: 'balance' } as const;
    const ledBy = (leader: string) =>
      writeStep(row({ aim }), step({ next: { ...decided(), leader, replicas: ['b1', 'b2'], move: null } }), {
        maxGeneration: 90,
      });
    expect(ledBy('b1').aim).toEqual(aim);
    expect(ledBy('b2')).not.toHaveProperty('aim');
  });

  it('gives a new shard a generation above every one used before, and its own epoch', () => {
    expect(writeStep(undefined, step(), { maxGeneration: 90 })).toMatchObject({
      generation: 91,
      epoch: 91,
    });
  });
});

describe('malformed', () => {
  it.each<[string, Partial<DecidedAssignment>, RegExp]>([
    ['two copies on one broker', { replicas: ['b1', 'b1'] }, /two copies/],
    ['a leader without a copy', { leader: 'b9' }, /leader b9 holds no copy/],
    ['an in-sync broker without a copy', { inSync: ['b1', 'b9'] }, /b9 is in sync/],
    ['a broker that is in sync twice', { inSync: ['b1', 'b1'] }, /in sync twice/],
    ['a fence without a move', { state: 'draining' }, /fenced without a move/],
    ['a destination without a copy', { move: move({ to: 'b9' }) }, /destination b9/],
    ['a move to itself', { move: move({ to: 'b1' }) }, /to itself/],
    ['dropping a copy that does not exist', { move: move({ drops: 'b9' }) }, /b9 holds no copy to drop/],
    ['dropping the destination', { move: move({ drops: 'b2' }) }, /drops its own destination/],
    ['a leader move that joins', { move: move({ step: 'joining' }) }, /cannot be at step/],
    ['a leader move not from the leader', { move: move({ from: null }) }, /goes from the leader/],
    ['a fenced move of an active row', { move: move({ step: 'fenced' }) }, /does not fit/],
    [
      'a follower move of the leader',
      { move: move({ role: 'follower', step: 'joining', from: 'b1', drops: 'b1' }) },
      /names the leader/,
    ],
  ])('names %s', (_what, over, message) => {
    expect(shapeProblem(decided(over))).toMatch(message);
  });

  it('accepts valid rows, even with an empty in-sync set', () => {
    expect(shapeProblem(decided())).toBeNull();
    expect(shapeProblem(decided({ inSync: [] }))).toBeNull();
    expect(shapeProblem(decided({ state: 'draining', move: move({ step: 'fenced' }) }))).toBeNull();
  });
});

describe('refusalOf', () => {
  const refused = (s: DecidedStep, current: Assignment | undefined = row(), c = context()) =>
    refusalOf(current, s, c);

  it('accepts a step that fits the row', () => {
    expect(refused(step())).toBeNull();
  });

  it('returns stale for another generation, and for a shard that was deleted or already placed', () => {
    expect(refused(step({ expect: 6 }))).toMatchObject({ code: 'stale' });
    expect(refusalOf(undefined, step(), context())).toMatchObject({ code: 'stale' });
    expect(refused(step({ expect: 0 }))).toMatchObject({ code: 'stale' });
  });

  it('requires a condition for every newly named broker', () => {
    expect(refused(step({ requires: [] }))).toMatchObject({
      code: 'refused',
      detail: expect.stringMatching(/b2 carries no/),
    });
    const join = step({ step: 'join', next: decided({ replicas: ['b1', 'b2', 'b3'] }), requires: [] });
    expect(refused(join)).toMatchObject({ detail: expect.stringMatching(/b3 carries no condition/) });
  });

  it.each<[string, Partial<Broker>]>([
    ['at another incarnation', { incarnation: 2 }],
    ['draining', { lifecycle: 'draining' }],
    ['down', { lifecycle: 'down' }],
    ['left', { lifecycle: 'left' }],
  ])('returns stale if a named broker is %s', (_what, over) => {
    const c = context({ brokers: [broker('b1'), broker('b2', over)] });
    expect(refused(step(), row(), c)).toMatchObject({ code: 'stale' });
  });

  it('lets a draining broker lead only if the step allows it', () => {
    const c = context({ brokers: [broker('b2', { lifecycle: 'draining' })] });
    const promote = (allowDraining: boolean) =>
      step({
        step: 'promote',
        opensEpoch: true,
        next: decided({ leader: 'b2', state: 'assigning' }),
        requires: [{ broker: 'b2', incarnation: 1, allowDraining }],
      });
    expect(refused(promote(true), row(), c)).toBeNull();
    expect(refused(promote(false), row(), c)).toMatchObject({ code: 'stale' });
  });

  it('refuses a step that adds to the in-sync set of a durable shard', () => {
    const current = row({ inSync: ['b1'] });
    const s = step({ next: decided({ inSync: ['b1', 'b2'] }) });
    expect(refused(s, current)).toMatchObject({
      code: 'refused',
      detail: expect.stringMatching(/only the leader/),
    });
    expect(refused(s, current, context({ durable: false }))).toBeNull();
  });

  it('refuses a step that removes the last in-sync copy of a durable shard', () => {
    const held = row({ inSync: ['b1'] });
    const drop = step({ opensEpoch: false, next: decided({ inSync: [] }) });
    expect(refused(drop, held)).toMatchObject({
      code: 'refused',
      detail: expect.stringMatching(/removes b1, the only complete copy/),
    });
    expect(refused(drop, held, context({ durable: false }))).toBeNull();
    expect(refused(drop, row({ inSync: [] }))).toBeNull();
  });

  it('refuses a step that leaves a durable shard without an in-sync copy on a serving broker', () => {
    const brokers = [broker('b1'), broker('b2', { lifecycle: 'down' })];
    const out = step({ requires: [], next: decided({ inSync: ['b2'] }) });
    expect(refused(out, row(), context({ brokers }))).toMatchObject({
      code: 'stale',
      detail: expect.stringMatching(/without b1 no in-sync copy is on a serving broker/),
    });
    expect(refused(out, row())).toBeNull();
  });

  it('refuses a change of leader or fence without a new epoch', () => {
    expect(refused(step({ next: decided({ leader: 'b2' }) }))).toMatchObject({
      detail: expect.stringMatching(/without a new epoch/),
    });
    const fence = step({ next: decided({ state: 'draining', move: move({ step: 'fenced' }) }) });
    expect(refused(fence, row({ move: move() }))).toMatchObject({
      detail: expect.stringMatching(/fence changes without/),
    });
    expect(refused({ ...fence, step: 'fence', opensEpoch: true }, row({ move: move() }))).toBeNull();
  });

  it('refuses to promote a copy that is out of sync', () => {
    const s = step({ opensEpoch: true, next: decided({ leader: 'b2', inSync: ['b1'] }) });
    expect(refused(s)).toMatchObject({ code: 'refused', detail: expect.stringMatching(/b2 is not in sync/) });
  });

  it('refuses to replace a move in flight by another', () => {
    const other = step({ next: decided({ replicas: ['b1', 'b2', 'b3'], move: move({ to: 'b3' }) }) });
    const c = { ...other, requires: [{ broker: 'b3', incarnation: 1, allowDraining: false }] };
    expect(refused(c, row({ move: move() }))).toMatchObject({
      detail: expect.stringMatching(/move to b2 is in flight/),
    });
  });

  describe('a cut-over', () => {
    const fenced = row({ state: 'draining', epoch: 7, move: move({ step: 'fenced' }) });
    const cut = step({
      step: 'cutOver',
      opensEpoch: true,
      next: decided({ leader: 'b2', state: 'assigning' }),
    });
    it('is accepted if the destination is live, in sync and the process that was staged', () => {
      expect(refused(cut, fenced, context({ stagedIncarnation: 1 }))).toBeNull();
    });
    it('is refused if the destination has registered again', () => {
      expect(refused(cut, fenced, context({ stagedIncarnation: 0 }))).toMatchObject({
        detail: expect.stringMatching(/registered again/),
      });
    });
    it('is refused if the destination fell out of sync', () => {
      const out = { ...fenced, inSync: ['b1'] };
      expect(refused(cut, out, context({ stagedIncarnation: 1, durable: false }))).toMatchObject({
        code: 'stale',
        detail: expect.stringMatching(/not in sync/),
      });
    });
    it('is refused without a move', () => {
      expect(refused(cut, row())).toMatchObject({
        code: 'refused',
        detail: expect.stringMatching(/no move/),
      });
    });
  });

  it('refuses a new copy on a broker at its cap, but keeps those already there', () => {
    const join = step({
      next: decided({ replicas: ['b1', 'b2', 'b3'] }),
      requires: [{ broker: 'b3', incarnation: 1, allowDraining: false }],
    });
    const brokers = [broker('b1', { maxShards: 1 }), broker('b2'), broker('b3', { maxShards: 2 })];
    expect(refused(join, row(), context({ brokers, copies: () => 1 }))).toBeNull();
    expect(refused(join, row(), context({ brokers, copies: () => 2 }))).toMatchObject({
      code: 'limit_exceeded',
      detail: expect.stringMatching(/b3 is at maxShards 2/),
    });
  });

  it('enforces the limits for copies, for copies on one broker, and for hand-overs', () => {
    const slots = new MoveSlots();
    slots.add(move());
    expect(refused(step(), row(), context({ slots }))).toMatchObject({ code: 'limit_exceeded' });
    const copying = step({ next: decided({ move: move({ copied: true }) }) });
    expect(refused(copying, row(), context({ slots }))).toBeNull();
    slots.remove(move());
    expect(refused(step(), row(), context({ slots }))).toBeNull();

    slots.add(move({ copied: true, from: null, to: 'b1' }));
    expect(refused(copying, row(), context({ slots }))).toMatchObject({
      detail: expect.stringMatching(/maxConcurrentMoves/),
    });
    const policy = { ...DEFAULT_POLICY, maxConcurrentMoves: 5, maxMovesPerBroker: 1 };
    expect(refused(copying, row(), context({ slots, policy }))).toMatchObject({
      detail: expect.stringMatching(/b1 already/),
    });
    expect(slots.at('b1')).toBe(1);
  });

  it('needs no slot to continue a move', () => {
    const slots = new MoveSlots();
    slots.add(move());
    const fence = step({
      step: 'fence',
      opensEpoch: true,
      next: decided({ state: 'draining', move: move({ step: 'fenced' }) }),
      requires: [],
    });
    expect(refused(fence, row({ move: move() }), context({ slots }))).toBeNull();
  });
});

describe('a row is malformed', () => {
  const replicas = ['b1', 'b2', 'b3'];
  const failures = (ids: string) => ids.split('').map((to) => ({ to, times: 1, atMs: 0 }));

  it.each<[string, Partial<Assignment>]>([
    ['its home b9 holds no copy', { home: 'b9' }],
    ['listed twice among the failures', { failures: failures('aba') }],
    ['b9 holds no copy to move', { replicas, move: joining({ from: 'b9' }) }],
    ['a follower move cannot be at step staged', { replicas, move: joining({ step: 'staged' }) }],
    ['a follower move names the leader', { move: joining({ to: 'b1' }) }],
    ['state draining does not fit step staged', { state: 'draining', move: move() }],
  ])('if %s', (message, over) => {
    expect(shapeProblem(row(over))).toContain(message);
  });

  it('only above four failures, and not for a home that has a copy', () => {
    expect(shapeProblem(row({ failures: failures('abcd'), home: 'b2' }))).toBeNull();
  });
});

it('an aim needs a copy on its leader, and at most one on each broker', () => {
  expect(malformedAim(aimAt(['b1', 'b2']))).toBeNull();
  expect(malformedAim(aimAt(['b1', 'b1']))).toContain('two copies');
  expect(malformedAim({ ...aimAt(['b1']), leader: 'b2' })).toContain('no copy');
});

describe('a write is refused if', () => {
  const needs = (id: string, allowDraining = false) => [{ broker: id, incarnation: 1, allowDraining }];
  const b2 = (fields: Partial<Broker>) => ({
    brokers: [broker('b1'), broker('b2', fields)],
    stagedIncarnation: 1,
  });
  const promote = { opensEpoch: true, next: decided({ leader: 'b2' }) };
  const fenced = row({ state: 'draining', move: move({ step: 'fenced' }) });
  const toB3 = decided({ replicas: ['b1', 'b2', 'b3'], move: move({ to: 'b3', reason: 'operator' }) });

  it.each<[string, Assignment | undefined, Partial<DecidedStep>, Parameters<typeof context>[0], string]>([
    ['it expects a later generation', row(), { expect: 8 }, {}, 'decided for 8'],
    [
      'the first leader is not in sync',
      undefined,
      { expect: 0, next: decided({ inSync: ['b2'] }) },
      {},
      'new leader is not in sync',
    ],
    [
      'a follower leads without a condition',
      row(),
      { ...promote, requires: [] },
      {},
      'b2 carries no condition',
    ],
    [
      'a broker that may drain is down',
      row(),
      { ...promote, requires: needs('b2', true) },
      b2(DOWN),
      'b2 is down',
    ],
    ['a broker is at an earlier incarnation', row(), {}, b2({ incarnation: 0 }), 'incarnation 0'],
    ['a fence ends without a new epoch', fenced, { next: decided() }, {}, 'fence changes'],
    [
      'a move changes its role',
      row({ move: joining({ from: null, to: 'b2', drops: null }) }),
      { next: decided({ move: move({ reason: 'operator' }) }) },
      {},
      'in flight',
    ],
    [
      'a step that starts no move replaces one',
      row({ move: move() }),
      { step: 'abandon', next: toB3, requires: needs('b3') },
      {},
      'in flight',
    ],
    [
      'a stale copy goes while the complete one is down',
      row({ leader: 'b2', inSync: ['b2'] }),
      { requires: [], next: decided({ leader: 'b2', replicas: ['b2'], inSync: ['b2'] }) },
      b2(DOWN),
      'without b1',
    ],
    [
      'it cuts over to a draining broker',
      fenced,
      { ...promote, step: 'cutOver', requires: needs('b2', true) },
      b2(DRAINING),
      'b2 is draining',
    ],
    [
      'it seats a copy that is not in sync',
      row({ inSync: ['b1'], move: joining({ from: null, to: 'b2', drops: null }) }),
      { step: 'seat', next: decided({ inSync: ['b1'] }) },
      {},
      'b2 is not in sync',
    ],
  ])('%s', (_, current, over, state, detail) => {
    expect(refusalOf(current, step(over), context(state))?.detail).toContain(detail);
  });
});

it('a copy in sync is seated although its broker has registered again', () => {
  const current = row({ move: joining({ from: null, to: 'b2', drops: null }) });
  expect(
    refusalOf(current, step({ step: 'seat', next: decided() }), context({ stagedIncarnation: 0 })),
  ).toBeNull();
});
