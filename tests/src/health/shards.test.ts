import { beforeEach, describe, expect, it } from 'vitest';
import type { Concerns } from '../../../src/node/index.ts';
import type { AssignmentRow, BrokerRow } from '../../../src/state/index.ts';
import { Conditions } from '../../../src/views/index.ts';
import { shardChecks } from '../../../src/health/shards.ts';
import { HandState, NO_CONCERNS } from '../../support/fakes/hand-state.ts';
import { staged } from '../../support/rows.ts';
import { VirtualClock } from '../../support/fakes/virtual-clock.ts';

const [S0, S1] = ['stream:s/0', 'stream:s/1'];
const { nowMs: NOW_MS } = NO_CONCERNS;
const SIX = ['x1', 'x2', 'x3', 'x4', 'x5', 'x6'];
const MODE = { untilMs: NOW_MS + 600_000, reason: '' };
let state: HandState;
let concerns: Concerns;
let waits: [shard: string, forMs: number][];

beforeEach(() => {
  [state, concerns, waits] = [new HandState('b1', 'b2'), NO_CONCERNS, []];
  state.stream('s', 2);
  state.shard(S0, ['b1', 'b2']);
  state.shard(S1, ['b2', 'b1']);
});

function checks() {
  const absent = concerns.unheard.map((each) => ({ ...each, presence: 'silent' }) as const);
  const observed = {
    nowMs: NOW_MS,
    absent,
    reports: [],
    waits,
  };
  return shardChecks(new Conditions(state.view, observed), new VirtualClock(), concerns);
}
const s0 = (fields: Partial<AssignmentRow>) => state.shard(S0, ['b1', 'b2'], fields);
const b1 = (fields: Partial<BrokerRow>) => state.broker('b1', fields);
const gone = (fields: Partial<BrokerRow> = {}) =>
  b1({ lifecycle: 'down', downSinceMs: NOW_MS - 60_000, ...fields });
const told = (fields: Partial<Concerns>) => (concerns = { ...concerns, ...fields });
const paused = (): void => state.policy({ paused: true });

type Case = [when: string, ok: boolean, detail: string | RegExp, change: () => unknown];

function describeCheck(name: string, cases: Case[]): void {
  describe(`the health check "${name}"`, () => {
    it.each(cases)('if %s is ok: %s', async (_, ok, detail, change) => {
      change();
      const found = (await checks()).find((check) => check.name === name);
      expect(found?.detail).toMatch(detail);
      expect(found?.ok).toBe(ok);
    });
  });
}

it('a healthy cluster passes the checks of its shards, and has none that does not apply', async () => {
  expect((await checks()).map(({ name, ok, detail }) => ok && `${name}: ${detail}`)).toEqual([
    'leaders: every shard has a serving leader',
    'copies: every shard has all its in-sync copies',
    'brokers: no broker with copies is missing',
    'moves: no move keeps failing',
    'paused: placement is not paused',
    'placement: no shard waits for free capacity or for a broker',
  ]);
});

const waitsLong = () => (waits = [[S0, 12_000]]);

describeCheck('leaders', [
  [
    'a shard is being handed over',
    true,
    /^1 shard without .*; 1 of them moving to a leader$/,
    () => s0({ state: 'draining' }),
  ],
  [
    'a leader is down',
    false,
    '1 shard without a serving leader; stream:s/0 (on b1, for 1 m 0 s): its owner is down: start b1',
    gone,
  ],
  [
    'the lease of a leader has run out',
    false,
    /^1 shard without a serving leader; .*on b1, for 5.5 s.*its owner is not heard/,
    () => told({ unheard: [{ broker: 'b1', forMs: 5_500 }] }),
  ],
  ['two shards are not placed', false, /^2 shards without/, () => state.stream('t', 2)],
  [
    'a drain takes too long',
    false,
    'stream:s/0 (on b1, for 12 s): its owner does not finish the hand-over: check the log of b1',
    () => [s0({ state: 'draining' }), waitsLong()],
  ],
  [
    'a confirmation takes too long',
    false,
    'its owner does not confirm it',
    () => [s0({ state: 'assigning' }), waitsLong()],
  ],
]);

describeCheck('copies', [
  ['a copy is out of sync', false, /^1 shard with too few/, () => s0({ inSync: ['b1'] })],
]);

const unheard = (brokers: string[], forMs: number) =>
  told({ unheard: brokers.map((broker) => ({ broker, forMs })) });

describeCheck('brokers', [
  [
    'one without copies is gone',
    true,
    '; 1 that kept no records are gone',
    () => state.broker('b3', { lifecycle: 'left' }),
  ],
  ['one is down', false, 'b1 has been down for 1 m 0 s; its 2 copies are replaced in 4 m 0 s unless', gone],
  [
    'one went down after the time of the leader',
    false,
    'has been down for 0 s',
    () => gone({ downSinceMs: NOW_MS + 500 }),
  ],
  [
    'one is down for restoreAfterMs',
    false,
    /are replaced as soon as other brokers can take them$/,
    () => gone({ downSinceMs: NOW_MS - 300_000 }),
  ],
  ['one is down in maintenance', false, 'replaced in 10 m 0 s', () => gone({ maintenance: MODE })],
  [
    'one is down at the end of its maintenance',
    false,
    'replaced in 4 m 0 s',
    () => gone({ maintenance: { ...MODE, untilMs: NOW_MS } }),
  ],
  [
    'one is down in maintenance and drained',
    false,
    'replaced in 4 m 0 s',
    () => gone({ maintenance: MODE, drain: true }),
  ],
  ['one is down during a pause', false, 'replaced once placement resumes', () => [gone(), paused()]],
  [
    'one has left',
    false,
    'b1 left 1 m 0 s ago; its copy is replaced as soon as',
    () => [gone({ lifecycle: 'left' }), state.shard(S1, ['b2'])],
  ],
  [
    'one is not heard',
    false,
    'b1 has not been heard for 5 s and counts as down in 1.5 s',
    () => unheard(['b1'], 5_000),
  ],
  ['five are overdue', false, /x5 [^;]* down in 0 s$/, () => unheard(SIX.slice(0, 5), 9_000)],
  ['six are not heard', false, /x5 [^;]*; and 1 more$/, () => unheard(SIX, 5_000)],
]);

const failure = (to: string, times: number, atMs = NOW_MS) => ({ to, times, atMs });
const failedAtB2 = (count: number) => state.shards(count, ['b1'], { failures: [failure('b2', 1)] });

describeCheck('moves', [
  [
    'a move failed once',
    true,
    'no move keeps failing',
    () => s0({ failedMoves: 1, move: staged(), failures: [failure('b2', 1)] }),
  ],
  ['a shard with failures has nothing left to do', true, 'no move', () => s0({ failedMoves: 9 })],
  [
    'a move failed twice',
    false,
    'moves of 1 shard keep failing: stream:s/0 failed 2 times, now to b2;',
    () => s0({ failedMoves: 2, move: staged() }),
  ],
  ['a restore keeps failing', false, 'failed 2 times;', () => s0({ failedMoves: 2, inSync: ['b1'] })],
  [
    'a drain keeps failing',
    false,
    'moves of 2 shards keep failing: stream:s/1 failed 3 times',
    () => [
      b1({ lifecycle: 'draining' }),
      s0({ failedMoves: 2 }),
      state.shard(S1, ['b1'], { failedMoves: 3 }),
    ],
  ],
  [
    'a shard failed twice at one broker',
    false,
    /^1 shard avoids b2, where/,
    () => s0({ failures: [failure('b2', 2)] }),
  ],
  [
    'two shards did',
    false,
    /^2 shards avoid b2/,
    () => state.shards(2, ['b1'], { failures: [failure('b2', 2)] }),
  ],
  ['that was an hour ago', true, 'no move', () => s0({ failures: [failure('b2', 2, NOW_MS - 3_600_000)] })],
  ['three shards failed at one broker', false, /^no copies go to b2, where/, () => failedAtB2(3)],
  [
    'one leader failed at two brokers',
    false,
    /^moves from b1 failed at several brokers[^;]*$/,
    () => [state.broker('b3'), s0({ failures: [failure('b2', 2), failure('b3', 2)] })],
  ],
]);

describeCheck('paused', [
  ['no work waits', true, 'no work waits', () => [paused(), state.broker('b3', { lifecycle: 'down' })]],
  [
    'a drain waits',
    false,
    'resume to drain b1',
    () => [paused(), b1({ lifecycle: 'draining', drain: true })],
  ],
  ['a restore waits', false, 'resume to replace the copies of b1', () => [paused(), gone()]],
  [
    'the copies of a broker that left wait',
    false,
    'the copies of b1',
    () => [paused(), gone({ lifecycle: 'left' })],
  ],
  [
    'a resource is out of balance',
    false,
    /resume to balance 1 resource$/,
    () => [paused(), state.shard(S1, ['b1', 'b2'])],
  ],
]);

const unapproved = { layout: 4, moves: 7 };
const blocked = { reasons: { no_room: 2, zones: 1 }, example: 'stream:s/0: full' };

describeCheck('placement', [
  [
    'moves wait for approval',
    true,
    'optional moves (7) wait for evenkeel placement approve 4',
    () => told({ unapproved }),
  ],
  [
    'shards are blocked too',
    false,
    '2 without room, 1 zones; stream:s/0: full',
    () => told({ unapproved, blocked }),
  ],
  [
    'the planner is stuck',
    false,
    'has not answered for 1 m 1 s',
    () => told({ unapproved, planner: { forMs: 61_000, error: null } }),
  ],
]);

const stops = (...needed: number[]) =>
  told({
    stops: needed.map((count, n) => {
      return {
        kind: 'paused',
        scope: 'broker',
        name: `x${n + 1}`,
        untilMs: 1,
        reason: '',
        needed: count,
        optional: 3,
      };
    }),
  });

describeCheck('stops', [
  [
    'five hold back only optional moves',
    true,
    /^moves from and to x1 .*x5` lets them start$/,
    () => stops(0, 0, 0, 0, 0),
  ],
  [
    'the last of six holds back a drain',
    false,
    /^drains or re-replications \(1\) wait .* x6 .*x4[^;]*; and 1 more$/,
    () => stops(0, 0, 0, 0, 0, 1),
  ],
]);

const needsTwo = (): void => state.stream('s', 2, { minInSync: 2 });

describeCheck('appends', [
  [
    'a shard is below minInSync',
    false,
    /^stream:s\/0 .*: fewer copies are in sync/,
    () => [needsTwo(), s0({ inSync: ['b1'] })],
  ],
  ['two shards are', false, /^stream:s\/0 .*like 1 more: fewer/, () => [state.shards(2, ['b1']), needsTwo()]],
]);

const evicted = (agoMs: number) => gone({ evicted: 'unresponsive', downSinceMs: NOW_MS - agoMs });

describeCheck('evicted', [
  ['a broker may not return yet', false, 'as unresponsive: wait 540 s', () => evicted(60_000)],
  [
    'a broker may return',
    false,
    'b1 was evicted and has not returned: start it, or remove it',
    () => evicted(600_000),
  ],
]);

describeCheck('unresponsive', [
  [
    'a broker is spared',
    false,
    /^b1 does not confirm .*: it is alone$/,
    () => told({ spared: [{ broker: 'b1', why: 'it is alone' }] }),
  ],
]);

const each = (ids: string[], fields: Partial<BrokerRow>) =>
  ids.toReversed().map((id) => state.broker(id, fields));

describeCheck('storage', [
  [
    'five disks are slow',
    false,
    /^x1 reports a disk that is slow.*x5[^;]*$/,
    () => each(SIX.slice(0, 5), { disk: 'slow' }),
  ],
  [
    'six have failed',
    false,
    /^x1 reports a failed disk.*x5[^;]*; and 1 more$/,
    () => each(SIX, { disk: 'failed' }),
  ],
]);

describeCheck('stopping', [
  [
    'one broker stops and one has stopped',
    true,
    /^b1 hands [^;]*$/,
    () => [b1({ shutdown: 'stopping' }), state.broker('b3', { shutdown: 'stopped' })],
  ],
]);

describeCheck('modes', [
  [
    'a broker in maintenance can stop',
    true,
    /^b1 is in maintenance for 10 m 0 s more[^;]*$/,
    () => b1({ maintenance: MODE }),
  ],
  [
    'it leads a shard alone',
    false,
    /^b1 still leads stream:s\/0, because/,
    () => [b1({ maintenance: MODE }), s0({ inSync: ['b1'] })],
  ],
  ['it has stopped already', true, /^b1 is in/, () => [gone({ maintenance: MODE }), s0({ inSync: ['b1'] })]],
  [
    'a cordoned broker leads a shard alone',
    true,
    /^b1 is cordoned/,
    () => [b1({ cordon: MODE }), s0({ inSync: ['b1'] })],
  ],
  ['five brokers are cordoned', true, /^x1 .*x5[^;]*$/, () => each(SIX.slice(0, 5), { cordon: MODE })],
  ['six are', true, /^x1 .*x5[^;]*; and 1 more$/, () => each(SIX, { cordon: MODE })],
]);

describeCheck('settings', [
  [
    'a broker is at the cap of an operator',
    true,
    /^an operator has set maxShards, weight of b1$/,
    () => b1({ maxShards: 2, registered: { weight: 1, maxShards: 9 } }),
  ],
  ['a broker is above its cap', false, /^b1 has 2 of maxShards 1:/, () => b1({ maxShards: 1 })],
  ['a broker has copies and a cap of zero', false, /^b1 has 2 of maxShards 0:/, () => b1({ maxShards: 0 })],
]);

describe('planned maintenance', () => {
  it('is named by every check that fails because the broker is down', async () => {
    gone({ maintenance: { ...MODE, reason: 'new kernel' } });
    s0({ inSync: ['b1'] });
    state.shard(S1, ['b2', 'b1'], { inSync: ['b2'] });
    const failed = (await checks()).filter(({ ok }) => !ok);
    expect(failed.map(({ name }) => name)).toEqual(['leaders', 'copies', 'brokers']);
    for (const { detail } of failed) expect(detail).toContain('during planned maintenance (new kernel)');
  });

  it('fails the check of modes while minInSync needs the broker', async () => {
    state.stream('s', 2, { minInSync: 2 });
    b1({ maintenance: MODE });
    expect((await checks()).find(({ name }) => name === 'modes')).toMatchObject({
      ok: false,
      detail: expect.stringMatching(/^do not stop b1: .* minInSync/),
    });
  });
});

it('health promises no replacement of copies that no broker can take', async () => {
  const detail = async () => (await checks()).find(({ name }) => name === 'brokers').detail;
  gone();
  expect(await detail()).toContain('no broker could make a new copy now');
  state.broker('b3');
  expect(await detail()).toMatch(/unless it comes back$/);
});
