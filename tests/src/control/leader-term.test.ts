import { beforeEach, describe, expect, it } from 'vitest';
import { EvenkeelError } from '../../../src/errors.ts';
import type { AssignmentRow } from '../../../src/state/index.ts';
import { HandState } from '../../support/fakes/hand-state.ts';
import { staged } from '../../support/rows.ts';
import { outcomeOf } from '../../support/fakes/outcome.ts';
import { HandLeader, sessionOf, TERM, throwing, UNKNOWN_OUTCOME } from './hand-leader.ts';

const [S0, S1] = ['stream:s/0', 'stream:s/1'];
let l: HandLeader;

beforeEach(() => {
  l = new HandLeader();
  l.state.policy({ dampAfterDowns: 1 });
});

const disconnect = (id: string): void => l.term.leases.liveness.disconnected(id, 1, sessionOf(id).session);

describe('a leader term', () => {
  it.each<[string, () => unknown]>([
    ['it is closed', () => l.term.close()],
    ['the node no longer leads', () => (l.leadership.established = false)],
    ['the node leads a later term', () => l.leadership.term++],
  ])('is over when %s', (_, end) => {
    l.term.assertLeading();
    end();
    expect(l.term.isOver).toBe(true);
    expect(() => l.term.assertLeading()).toThrow(expect.objectContaining({ code: 'no_leader' }));
  });

  it('proposes in its own term only, with a deadline, and with the request and name of the caller', async () => {
    await l.term.propose({ type: 'rebalance' });
    await l.term.propose({ type: 'rebalance' }, { session: 4, n: 5 }, 'ann');
    expect(l.proposed.map(({ options }) => options)).toStrictEqual([
      { deadlineMs: 10_000, inTerm: TERM },
      { deadlineMs: 10_000, inTerm: TERM, request: { session: 4, n: 5 }, by: 'ann' },
    ]);
  });

  it('gives each session a higher number than the last', () => {
    expect([l.term.nextSession(), l.term.nextSession()]).toEqual([1, 2].map((n) => ({ term: TERM, n })));
  });

  it('waits for a promise no longer than asked, and leaves no timer if it comes in time', async () => {
    expect([await l.term.within(Promise.resolve(), 100), l.clock.timers]).toEqual([true, 0]);
    const late = outcomeOf(l.term.within(new Promise(() => {}), 100));
    await l.advance(99);
    expect(late).toEqual({});
    await l.advance(1);
    expect(late).toEqual({ value: false });
  });

  it('stops its passes and follows the state no more once it is closed', async () => {
    await l.pass();
    l.term.close();
    l.state.shard(S0, ['b1', 'b2'], { state: 'assigning' });
    expect([l.term.outages.unserved.get(S0), l.clock.timers]).toEqual([undefined, 0]);
  });

  it('tells the planner of old leases, unheard brokers, overdue leaders and the moves in flight', async () => {
    const beganAtMs = l.nowMs;
    l.state.policy({ fenceTimeoutMs: 500 });
    l.state.broker('b3', { registeredAtMs: beganAtMs });
    l.state.shard(S0, ['b1'], { state: 'assigning', served: 'before' });
    l.state.shard(S1, ['b1', 'b2'], { move: staged() });
    disconnect('b2');
    await l.advance(500);
    await l.pass();
    expect(l.planned[0]?.nowMs).toBe(beganAtMs + 500);
    expect(l.planned[0]?.reports).toEqual({
      leasedUntilMs: new Map([['b3', beganAtMs + 6_500]]),
      leaderLeasedUntilMs: new Map(),
      awaitedUntilMs: new Map(),
      backsOffUntilMs: new Map(),
      cannotLoad: new Map(),
      confirmsReads: new Set(),
      loading: new Map(),
      mayLeave: new Set(),
      suspects: new Map(),
      patience: 1,
      freeBytes: new Map(['b1', 'b2', 'b3'].map((id) => [id, null])),
      nonExclusive: new Set(),
      unheard: new Set(['b2']),
      unconfirmed: new Map([[S0, 'before']]),
      late: new Set(['b1']),
      shards: new Map([[S1, expect.objectContaining({ progressAtMs: beganAtMs })]]),
    });
  });
});

describe('what a leader term knows of the shards', () => {
  const waiting = { state: 'assigning', move: staged() } as const;

  async function known() {
    await l.advance(10_000);
    return [
      [...l.term.outages.unserved.list()].map(({ shard }) => shard),
      [...l.term.outages.overdue().keys()],
    ];
  }

  function report(row: AssignmentRow): void {
    const options = { destination: undefined, nowMs: l.nowMs, policy: l.state.view.policy };
    l.term.reports.shards.note(
      { shard: row.shard, generation: 1, leaderOffset: 9, followers: {} },
      row,
      options,
    );
  }

  it('includes the rows from before its election', async () => {
    const state = new HandState('b1', 'b2');
    state.shard(S0, ['b1', 'b2'], waiting);
    l = new HandLeader(state);
    expect(await known()).toEqual([[S0], [S0]]);
  });

  it('follows each change of a row', async () => {
    l.state.shard(S0, ['b1', 'b2'], waiting);
    expect(await known()).toEqual([[S0], [S0]]);
    l.state.shard(S0, ['b1', 'b2']);
    expect(await known()).toEqual([[], []]);
  });

  it('ends when a shard is removed, so that a new shard of that name starts from zero', async () => {
    report(l.state.shard(S0, ['b1', 'b2'], waiting));
    l.state.write((state) => state.deleteAssignment(S0));
    expect([await known(), l.term.reports.shards.offsets(S0)]).toEqual([[[], []], null]);
    l.state.shard(S0, ['b1', 'b2'], waiting);
    expect(l.term.outages.overdue().size).toBe(0);
  });

  it('keeps the offsets of a renamed shard under its new name', () => {
    const row = l.state.shard(S0, ['b1', 'b2'], waiting);
    report(row);
    l.state.write((state) => state.putAssignment({ ...row, shard: 'stream:t/0' }, row));
    expect([S0, 'stream:t/0'].map((shard) => l.term.reports.shards.offsets(shard)?.leaderOffset)).toEqual([
      undefined,
      9,
    ]);
  });

  it('is read again, with a new pass, each time that changes were missed', async () => {
    l.state.shard(S0, ['b1', 'b2'], { move: staged() });
    await l.pass();
    l.state.install(() => {
      l.state.shard(S0, ['b1', 'b2']);
      l.state.shard(S1, ['b1', 'b2'], waiting);
    });
    expect([await known(), l.planned.length]).toEqual([[[S1], [S1]], 2]);
    l.state.install(() => l.state.shard(S1, ['b1', 'b2']));
    expect([await known(), l.planned.length]).toEqual([[[], []], 3]);
  });
});

it('a removed broker is no longer leaving, and one that takes its id is heard at any incarnation', () => {
  l.term.leases.liveness.heard('b1', 5, sessionOf('b1').session);
  l.term.registrations.leaving.set('b1', 5);
  l.state.write((state) => state.deleteBroker('b1'));
  expect([
    l.term.registrations.leaving.size,
    l.term.leases.liveness.heard('b1', 1, sessionOf('b1').session),
  ]).toEqual([0, true]);
});

describe('the entry that declares a broker gone', () => {
  it.each([
    ['down', false, 3_000, { unplanned: true }],
    ['down', true, 3_000, { leaseEnded: true }],
    ['left', false, 0, {}],
    ['left', true, 0, { leaseEnded: true }],
  ] as const)(
    'as %s (lease ended: %s) dates its last lease %i ms back',
    async (lifecycle, leaseEnded, ms, rest) => {
      l.term.leases.liveness.heard('b1', 1, sessionOf('b1').session);
      await l.advance(3_000);
      await l.term.declare('b1', 1, lifecycle, { leaseEnded });
      expect(l.commands()).toStrictEqual([
        {
          type: 'setLifecycle',
          broker: 'b1',
          incarnation: 1,
          lifecycle,
          silentSinceMs: l.nowMs - ms,
          ...rest,
        },
      ]);
    },
  );

  it('rounds the last sign of life up, so that a lease never seems to end early', async () => {
    l.term.leases.liveness.heard('b1', 1, sessionOf('b1').session);
    const heardAtMs = l.nowMs;
    await l.advance(0.75);
    await l.term.declare('b1', 1, 'down');
    expect(l.commands('setLifecycle')[0]?.silentSinceMs).toBe(heardAtMs + 1);
  });

  it('names the other brokers that are not heard, as an eviction does', async () => {
    ['b1', 'b3'].forEach(disconnect);
    await l.term.declare('b1', 1, 'down');
    await l.term.evict({ broker: 'b1', unresponsive: null, force: false });
    expect(l.commands()).toMatchObject([{ unheard: ['b3'] }, { type: 'evictBroker', unheard: ['b3'] }]);
  });
});

describe.each<[string, () => Promise<unknown>]>([
  ['declared down', () => l.term.declare('b1', 1, 'down')],
  ['evicted', () => l.term.evict({ broker: 'b1', unresponsive: null, force: false })],
])('a broker that is being %s', (_, end) => {
  const mayLease = (): boolean => l.term.leases.liveness.mayLease('b1');

  it.each([
    ['applied', () => l.open[0]!.apply()],
    ['refused', () => l.open[0]!.fail(new EvenkeelError('refused', 'no'))],
  ])('gets no lease until the entry is %s', async (_how, finish) => {
    l.isSlow = true;
    outcomeOf(end());
    expect([mayLease(), l.term.leases.liveness.mayLease('b2')]).toEqual([false, true]);
    finish();
    await l.advance();
    expect([mayLease(), l.proposed.length]).toEqual([true, 1]);
  });

  it('gets no lease after an unknown outcome until a later entry is applied, tried every second', async () => {
    l.onPropose = throwing(UNKNOWN_OUTCOME);
    await expect(end()).rejects.toBe(UNKNOWN_OUTCOME);
    await l.advance(2_999);
    expect([mayLease(), l.commands('placement').length]).toEqual([false, 3]);
    l.onPropose = () => undefined;
    await l.advance(5_000);
    expect([mayLease(), l.commands('placement').length]).toEqual([true, 4]);
  });
});

it('a leader stops asking for the outcome of its entries when its term is over', async () => {
  l.onPropose = throwing(UNKNOWN_OUTCOME);
  const resolved = outcomeOf(l.term.proposalsResolved());
  l.term.close();
  await l.advance(5_000);
  expect([Object.keys(resolved), l.proposed.length]).toEqual([['value'], 1]);
});
