import { beforeEach, describe, expect, it } from 'vitest';
import type { Passes } from '../../../src/control/passes/passes.ts';
import { shardKeys } from '../../support/fakes/hand-state.ts';
import { decided, layoutHeader, staged } from '../../support/rows.ts';
import { outcomeOf } from '../../support/fakes/outcome.ts';
import { HandLeader, NOTHING_LEFT, resultsOf, stepOf, throwing, type HandPlan } from './hand-leader.ts';

let l: HandLeader;
let passes: Passes;

beforeEach(() => {
  l = new HandLeader();
  l.state.stream('s', 2_000);
  ({ passes } = l.term);
});

const steps = (count: number): HandPlan => ({ writes: shardKeys(count).map((shard) => stepOf(shard)) });

async function run(ms: number, ...plans: (HandPlan | Error)[]): Promise<void> {
  l.plans.push(...plans);
  passes.start();
  await l.advance(ms);
}

describe('the next pass', () => {
  it('does not run while nothing changes', async () => {
    await run(10_000);
    expect(l.plannedAtMs).toEqual([0]);
  });

  it('runs once for many changes, and leaves one timer', async () => {
    await run(100);
    for (let n = 0; n < 5; n++) l.state.policy({ settleMs: n });
    await l.advance(5_000);
    expect([l.plannedAtMs, l.clock.timers]).toEqual([[0, 100], 1]);
  });

  it('does not run for new labels of a resource, which leave the last plan current', async () => {
    await run(100);
    l.state.stream('s', 2_000, { labels: { team: 'web' }, protected: true });
    await l.advance(100);
    expect([l.plannedAtMs, passes.results.isCurrent, await passes.results.current()]).toEqual([
      [0],
      true,
      passes.results.last,
    ]);
  });

  it.each([{ minInSync: 1 }, { shards: 2_001 }, { leaderZones: ['a'] }])(
    'runs after a resource gets %j',
    async (fields) => {
      await run(100);
      l.state.stream('s', 2_000, fields);
      expect(passes.results.isCurrent).toBe(false);
      await l.advance(100);
      expect(l.plannedAtMs).toEqual([0, 100]);
    },
  );

  it('runs exactly at the deadline of the last plan', async () => {
    await run(10_000, { nextDeadlineMs: l.nowMs + 2_300 }, { nextDeadlineMs: l.nowMs + 2_350 });
    expect(l.plannedAtMs).toEqual([0, 2_300, 2_350]);
  });

  it('notices within an interval that cluster time has jumped past the deadline', async () => {
    await run(100, { nextDeadlineMs: l.nowMs + 50_000 });
    const laterMs = l.nowMs + 50_000;
    l.options.node.clusterTimeMs = () => laterMs;
    await l.advance(900);
    expect(l.plannedAtMs).toEqual([0, 1_000]);
  });

  it('lets a millisecond go by if the deadline has passed already', async () => {
    await run(100, { nextDeadlineMs: 1 }, { nextDeadlineMs: 1 });
    expect(l.plannedAtMs).toEqual([0, 1, 2]);
  });

  it('waits only briefly after a long layout', async () => {
    l.planningMs = 30_000;
    await run(30_100);
    passes.wake();
    await l.advance(5_000);
    expect(l.plannedAtMs).toEqual([0, 32_000]);
  });

  it('waits as long as a pass without steps took', async () => {
    l.planningMs = 300;
    await run(400);
    passes.wake();
    await l.advance(5_000);
    expect(l.plannedAtMs).toEqual([0, 600]);
  });

  it('takes up a change that came during a pass, but only after that pass', async () => {
    l.planningMs = 300;
    await run(100);
    passes.wake();
    await l.advance(5_000);
    expect(l.plannedAtMs).toEqual([0, 600]);
  });

  it('follows at once if a single row was accepted', async () => {
    l.planningMs = 300;
    l.onPropose = (command) => resultsOf(command, (shard) => (shard.endsWith('/1') ? 'accepted' : 'stale'));
    await run(5_000, steps(3));
    expect(l.plannedAtMs).toEqual([0, 300]);
  });

  it('waits one interval after a pass whose only row was refused, whatever changes', async () => {
    l.state.policy({ passIntervalMs: 700 });
    l.onPropose = (command) => resultsOf(command, () => 'stale');
    await run(100, steps(1));
    passes.wake();
    await l.advance(5_000);
    expect(l.plannedAtMs).toEqual([0, 700]);
  });

  it('waits one interval after each failed pass, and needs no change', async () => {
    await run(10_000, new Error('first'), new Error('second'));
    expect(l.plannedAtMs).toEqual([0, 1_000, 2_000]);
    expect(l.stats).toMatchObject({ passes: 1, failedPasses: 2 });
    expect(l.warnings).toEqual(Array(2).fill('a placement pass failed and will be retried'));
  });

  it('does not start before the last entry of the pass is applied', async () => {
    l.isSlow = true;
    await run(5_000, steps(101));
    l.open[1]!.apply();
    await l.advance(5_000);
    expect(l.plannedAtMs).toEqual([0]);
    l.open[0]!.apply();
    await l.advance();
    expect(l.plannedAtMs).toEqual([0, 10_000]);
  });
});

describe('passes that are closed', () => {
  it('leave no timer, and no change wakes them', async () => {
    await run(0);
    passes.close();
    passes.wake();
    expect(l.clock.timers).toBe(0);
  });

  it.each([
    ['is made', steps(1)],
    ['fails', new Error('the thread ended')],
  ])('keep, write and log nothing of a plan that %s afterwards', async (_, plan) => {
    l.planningMs = 300;
    await run(100, plan);
    passes.close();
    await l.advance(200);
    expect([passes.results.last, l.proposed, l.logged, l.clock.timers]).toEqual([null, [], [], 0]);
  });
});

describe('the trouble of the planner', () => {
  it('counts from the first of the failures in a row, and has the first line of the last error', async () => {
    l.planningMs = 100;
    await run(1_500, new Error('first'), new Error('second\n  at solve'), {}, new Error('third'));
    expect(passes.trouble).toEqual({ forMs: 1_500, error: 'second' });
    await l.advance(5_000);
    expect(passes.trouble).toBeUndefined();
    passes.wake();
    await l.advance(400);
    expect(passes.trouble).toEqual({ forMs: 400, error: 'third' });
  });

  it('begins when a plan has taken more than a minute', async () => {
    expect(passes.trouble).toBeUndefined();
    l.planningMs = 100_000;
    await run(60_000);
    expect(passes.trouble).toBeUndefined();
    await l.advance(1);
    expect(passes.trouble).toEqual({ forMs: 60_001, error: null });
  });

  it('does not include the time that the entries of a plan take', async () => {
    l.isSlow = true;
    await run(70_000, steps(1));
    expect(passes.trouble).toBeUndefined();
  });
});

describe('a caller that needs a current plan', () => {
  it('gets the last one at once if nothing has changed since', async () => {
    await run(0);
    expect(await passes.results.current()).toBe(passes.results.last);
  });

  it('does not get a plan that began before the last change', async () => {
    l.planningMs = 100;
    await run(50);
    l.state.policy({ paused: true });
    const current = outcomeOf(passes.results.current());
    await l.advance(100);
    expect(current).toEqual({});
    await l.advance(150);
    expect(current.value?.revision).toBe(l.state.view.revision);
  });

  it('gets a plan that was asked for earlier if the planner read the state after the change', async () => {
    const { planner } = l.options;
    const call = planner.call.bind(planner);
    planner.call = (name, input) => l.term.sleep(100).then(() => call(name, input));
    await run(50);
    l.state.write((state) => state.setLayout(layoutHeader({ id: 4 })));
    const current = outcomeOf(passes.results.current());
    await l.advance(50);
    expect(current.value).toMatchObject({ revision: l.state.view.revision, layout: { id: 4 } });
  });

  it.each([
    [5_000, false],
    [5_001, true],
  ])('gets an older plan while its %i steps are written: %s', async (count, gets) => {
    l.isSlow = true;
    await run(0, { ...steps(1), steps: count });
    l.state.policy({ paused: true });
    const current = outcomeOf(passes.results.current());
    await l.advance();
    expect('value' in current).toBe(gets);
  });

  it('is told of a pass that fails while it waits, but not of an earlier one', async () => {
    const first = outcomeOf(passes.results.current());
    await run(0, new Error('broken'));
    expect(first.error).toMatchObject({ code: 'unavailable' });
    const second = outcomeOf(passes.results.current());
    await l.advance(1_000);
    expect(second).toEqual({ value: passes.results.last });
  });

  it('is told when the leadership ends', async () => {
    const current = outcomeOf(passes.results.current());
    passes.close();
    await l.advance();
    expect(current.error).toMatchObject({ code: 'no_leader' });
  });
});

describe('a pass', () => {
  const layout = (fields: Parameters<typeof layoutHeader>[0]): HandPlan => ({
    decided: { header: layoutHeader(fields), answers: 0 },
  });

  it('counts its rows by step and reason, its refusals by code, and its duration', async () => {
    l.planningMs = 40;
    l.onPropose = (command) => resultsOf(command, (shard) => (shard.endsWith('/1') ? 'stale' : 'accepted'));
    await run(40, steps(3));
    expect(l.stats).toMatchObject({ passes: 1, lastPassMs: 40, failedPasses: 0 });
    expect([...l.stats.accepted]).toEqual([['stage/balance', 2]]);
    expect([...l.stats.refused]).toEqual([['stale', 1]]);
    expect(l.logged.map(({ message, fields }) => [message, fields])).toEqual([
      ['placement row refused', { shard: 'stream:s/1', step: 'stage', code: 'stale', detail: 'it is stale' }],
      ['placement pass written', { planned: 3, accepted: 2, refused: 1 }],
    ]);
  });

  it('logs one refusal and the total, however many there are', async () => {
    l.onPropose = (command) => resultsOf(command, () => 'stale');
    await run(40, steps(250));
    expect(l.warnings).toHaveLength(1);
    expect(l.logged.at(-1)?.fields).toMatchObject({ refused: 250 });
  });

  it('writes a layout that has no steps, walks to it, and plans again', async () => {
    l.planningMs = 10;
    await run(10, layout({ id: 4 }));
    expect([l.commands('layout').length, passes.results.last?.layout?.id]).toEqual([1, 4]);
    await l.advance(5_000);
    expect(l.plannedAtMs).toEqual([0, 20]);
    expect(l.logged.map(({ message }) => message)).toEqual(['layout written']);
  });

  it('writes no approval that was inherited before a discard, and plans again', async () => {
    l.state.policy({ approval: 'rebalance' });
    l.state.write((state) => state.setLayout(layoutHeader({ id: 4 })));
    l.planningMs = 100;
    await run(50, layout({ id: 5, approved: true }));
    l.state.write((state) => state.setLayout(layoutHeader({ id: 4, discarded: true })));
    await l.advance(1_000);
    expect([l.commands('layout'), l.logged, l.plannedAtMs.length]).toEqual([[], [], 2]);
  });

  it('counts a new layout by its first cause, and not one that only stays', async () => {
    l.state.write((state) => state.setLayout(layoutHeader({ id: 4 })));
    const because = [{ event: 'broker_drained' }, { event: 'broker_down' }] as const;
    await run(0, layout({ id: 4, because }), layout({ id: 5, because }), layout({ id: 6 }));
    expect(Object.fromEntries(l.stats.layouts)).toEqual({ broker_drained: 1, leader_needed: 1 });
  });

  it('fails, and proposes no further entry, once one of its entries has failed', async () => {
    l.onPropose = throwing(new Error('no quorum'));
    await run(0, steps(500));
    expect([l.proposed.length, passes.trouble?.error]).toEqual([1, 'no quorum']);
  });

  it('fails if an entry was applied without a result for each row', async () => {
    l.onPropose = () => [];
    await run(0, steps(1));
    expect(passes.trouble?.error).toBe('stream:s/0: the entry was applied without its result');
  });

  it('proposes another entry as soon as any of the four in flight is applied', async () => {
    l.isSlow = true;
    await run(0, steps(700));
    l.open[2]!.apply();
    await l.advance();
    expect(l.proposed).toHaveLength(5);
  });

  it.each([
    ['stage', true],
    ['join', true],
    ['fence', false],
  ] as const)('lets the deadlines of a %s count from its write', async (step, starts) => {
    const decidedAtMs = l.nowMs;
    const move = staged({ startedAtMs: decidedAtMs, progressAtMs: decidedAtMs });
    l.planningMs = 12_000;
    await run(12_000, { writes: [stepOf('stream:s/0', { step, next: { ...decided(['b1', 'b2']), move } })] });
    expect(l.commands('placement')[0]?.rows[0]?.next.move).toMatchObject({
      startedAtMs: starts ? l.nowMs : decidedAtMs,
      progressAtMs: l.nowMs,
    });
  });

  it('takes heartbeats for slow if they have waited a twelfth of a lease for the thread', () => {
    expect([333, 334].map((lateMs) => l.term.pace.areHeartbeatsSlow(lateMs))).toEqual([false, true]);
  });

  it('has one entry in flight while the node lacks CPU', async () => {
    l.isSlow = true;
    await run(0, steps(700));
    l.lacksCpu = true;
    for (const entry of l.open.slice(0, 3)) entry.apply();
    await l.advance();
    expect(l.proposed).toHaveLength(4);
    l.open[3]!.apply();
    await l.advance();
    expect(l.proposed).toHaveLength(5);
  });

  it.each([
    { lacksCpu: true, entries: [1, 2] },
    { lacksCpu: false, entries: [3, 3] },
  ])('waits for a slow quorum round, for a lease at most: %j', async ({ lacksCpu, entries }) => {
    l.lacksCpu = lacksCpu;
    l.onRound = () => new Promise(() => {});
    void l.term.leases.rounds.join();
    await l.advance(500);
    await run(3_900, steps(300));
    const before = l.proposed.length;
    await l.advance(600);
    expect([before, l.proposed.length]).toEqual(entries);
  });

  it.each([
    { step: 'place', broker: 'joins', waitMs: 3_000, entries: 4 },
    { step: 'place', broker: 'joins', waitMs: 2_900, entries: 7 },
    { step: 'place', broker: 'stays', waitMs: 3_000, entries: 7 },
    { step: 'place', broker: 'dies', waitMs: 3_000, entries: 4 },
    { step: 'promote', broker: 'joins', waitMs: 3_000, entries: 7 },
  ] as const)('plans a slow first placement again if a broker has come or gone: %j', async (scene) => {
    l.isSlow = true;
    const { writes = [] } = steps(700);
    await run(scene.waitMs, { writes: writes.map(({ shard }) => stepOf(shard, { step: scene.step })) });
    if (scene.broker === 'joins') l.state.broker('b4');
    if (scene.broker === 'dies') l.state.broker('b1', { lifecycle: 'down', downSinceMs: 0 });
    l.isSlow = false;
    for (const entry of l.open) entry.apply();
    await l.advance();
    expect([l.proposed.length, l.planned.length]).toEqual([scene.entries, 2]);
  });

  it('lets other work run between its entries', async () => {
    await run(0, steps(300));
    expect(l.clock.turns).toBeGreaterThanOrEqual(2);
  });
});

describe('the time until the layout is reached', () => {
  const left = (leaderMoves: number, copies: number, optional = 0): HandPlan => ({
    left: { ...NOTHING_LEFT, leaderMoves, copies, optional },
  });
  const stop = { kind: 'cancelled', scope: 'all', name: '', untilMs: null, reason: '' } as const;

  /** Ten moves of each kind are left at first, and the plan comes a second later. */
  async function after(plan: HandPlan, between = (): void => {}): Promise<number | null> {
    l.state.shard('stream:s/0', ['b1', 'b2'], { move: staged() });
    await l.pass(left(10, 10));
    await l.advance(1_000);
    between();
    await l.pass(plan);
    return passes.results.timeLeftMs;
  }

  it('is not known before the first plan', () => expect(passes.results.timeLeftMs).toBeNull());

  it.each<[string, number | null, HandPlan]>([
    ['copies are slower', 9_000, left(5, 9)],
    ['hand-overs are slower', 4_000, left(8, 5)],
    ['no copy has finished', null, left(5, 10)],
    ['hand-overs wait for the copies', 9_000, left(10, 9)],
    ['only hand-overs are left, and none has finished', null, left(10, 0)],
    ['nothing is left', 0, left(0, 0)],
    ['a new layout is about to come', null, { ...left(5, 5), pending: { because: [], atMs: 0 } }],
    ['optional moves wait for approval', null, { ...left(5, 5, 1), hold: 'awaits_approval' }],
    ['no move needs the missing approval', 1_000, { ...left(5, 5), hold: 'awaits_approval' }],
    ['optional moves are free to start', 1_000, left(5, 5, 1)],
    ['a needed move is stopped', null, { ...left(5, 5), stops: [{ ...stop, needed: 1, optional: 0 }] }],
    ['an optional move is stopped', null, { ...left(5, 5), stops: [{ ...stop, needed: 0, optional: 1 }] }],
    ['a stop concerns no move', 1_000, { ...left(5, 5), stops: [{ ...stop, needed: 0, optional: 0 }] }],
  ])('if %s is %s', async (_, ms, plan) => {
    expect(await after(plan)).toBe(ms);
  });

  it('follows the bytes where sizes are known, also when a shard grows meanwhile', async () => {
    l.state.shard('stream:s/0', ['b1', 'b2'], { move: staged() });
    await l.pass({ ...left(0, 3), bytesLeft: 1_000 });
    await l.advance(1_000);
    await l.pass({ ...left(0, 2), bytesLeft: 900 });
    expect(passes.results.timeLeftMs).toBe(9_000);
    await l.pass({ ...left(0, 2), bytesLeft: 1_500 });
    expect(passes.results.timeLeftMs).toBe(15_000);
  });

  it('is measured again for a new layout', async () => {
    const replace = (): void => l.state.write((state) => state.setLayout(layoutHeader({ id: 9 })));
    expect(await after(left(5, 5), replace)).toBeNull();
  });

  it('is measured again after a time without moves', async () => {
    expect(await after(left(5, 5), () => l.state.shard('stream:s/0', ['b1', 'b2']))).toBeNull();
  });

  it('counts a move that began and ended between two passes', async () => {
    l.planningMs = 500;
    await run(1_000, { ...left(2, 0), ...steps(1) }, left(1, 0));
    expect(passes.results.timeLeftMs).toBe(500);
  });
});

describe('a layout', () => {
  const delays = () => l.planned.map(({ atMs, layouts }) => [atMs, layouts.delay]);

  beforeEach(() => void Object.assign(l, { needsLayout: true, layoutMs: 10_000 }));

  it('keeps no pass waiting, and is late after two seconds', async () => {
    await l.pass();
    await l.advance(1_000);
    l.term.passes.wake();
    await l.advance(9_000);
    expect(l.laidOutAtMs).toEqual([0]);
    expect(delays()).toEqual([
      [0, undefined],
      [1_000, undefined],
      [2_000, 'late'],
      [10_000, undefined],
    ]);
  });

  it('is late two seconds after it was needed, also if it first has to rest', async () => {
    await l.pass();
    await l.advance(10_000);
    l.needsLayout = true;
    l.term.passes.wake();
    await l.advance(2_000);
    expect([l.laidOutAtMs, delays().at(-1)]).toEqual([
      [0, 12_000],
      [12_000, 'late'],
    ]);
  });
});
