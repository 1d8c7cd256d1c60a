import { describe, expect, it } from 'vitest';
import { plan } from '../../../placement/plan/index.ts';
import type { Move, ShardReport, Assignment, Broker, Plan, Policy } from '../../../placement/model/index.ts';
import { assignment, broker, brokers, NO_REPORTS, resource, snapshot } from '../support/rows.ts';

const MOVE: Move = {
  role: 'leader',
  from: 'b1',
  to: 'b3',
  step: 'staged',
  reason: 'operator',
  copied: true,
  drops: 'b1',
  startedAtMs: 0,
  progressAtMs: 0,
};
const FENCED: Move = { ...MOVE, step: 'fenced' };
const JOIN: Move = { ...MOVE, role: 'follower', from: 'b2', drops: 'b2', step: 'joining' };

/** Plans for one shard with copies on b1 (leader) and b2 that is moving to b3. */
function pass(options: {
  move: Move;
  inSync?: string[];
  eligible?: string[];
  state?: Assignment['state'];
  rows?: Broker[];
  report?: Partial<ShardReport>;
  nowMs?: number;
  policy?: Partial<Policy>;
  leasedUntilMs?: [string, number][];
  unheard?: string[];
  patience?: number;
}): Plan {
  const row = assignment('stream:s/0', ['b1', 'b2', 'b3'], {
    inSync: options.inSync ?? ['b1', 'b2'],
    state: options.state ?? (options.move.step === 'fenced' ? 'draining' : 'active'),
    generation: 7,
    move: options.move,
    ...(options.eligible && { lapsed: options.eligible, eligible: options.eligible }),
  });
  const report = {
    generation: 7,
    lagRecords: null,
    copiedPerSecond: null,
    drained: false,
    progressAtMs: null,
    ...options.report,
  };
  return plan(
    snapshot({
      nowMs: options.nowMs ?? 0,
      brokers: options.rows ?? brokers('b1', 'b2', 'b3'),
      resources: [resource('s', 1, { replicationFactor: 2 })],
      assignments: [row],
      ...(options.policy === undefined ? {} : { policy: options.policy }),
    }),
    {
      shards: options.report === undefined ? new Map() : new Map([['stream:s/0', report]]),
      leasedUntilMs: new Map(options.leasedUntilMs ?? []),
      unheard: new Set(options.unheard ?? []),
      unconfirmed: new Map(),
      patience: options.patience ?? 1,
    },
  );
}

function shown({ steps }: Plan): unknown[] {
  return steps.map(({ step, to, drops, opensEpoch, why }) => [step, to, drops, opensEpoch, why.rule]);
}

describe('the last complete copy', () => {
  const fallen = [broker('b1'), broker('b2'), broker('b3', { lifecycle: 'down', downSinceMs: 0 })];

  it('stays when the move to it is abandoned, because its broker may be the only one to return', () => {
    // The leader registered again after its copy had left the in-sync set. The destination died before its
    // promotion.
    const { steps } = pass({ move: MOVE, inSync: ['b3'], state: 'assigning', rows: fallen });
    expect(steps.map(({ step, drops }) => [step, drops])).toEqual([['abandon', null]]);
    expect(steps[0]?.next).toMatchObject({ replicas: ['b1', 'b2', 'b3'], inSync: ['b3'], move: null });
  });

  it('leads once its broker is back', () => {
    const rows = brokers('b1', 'b2', 'b3');
    const row = assignment('stream:s/0', ['b1', 'b2', 'b3'], { inSync: ['b3'], state: 'assigning' });
    const resources = [resource('s', 1, { replicationFactor: 2 })];
    const { steps } = plan(snapshot({ nowMs: 0, brokers: rows, resources, assignments: [row] }), NO_REPORTS);
    expect(steps.map(({ step, next }) => [step, next.leader])).toEqual([['promote', 'b3']]);
  });
});

describe('a leader move', () => {
  it('waits while the destination is far behind', () => {
    expect(shown(pass({ move: MOVE, report: { lagRecords: 1_001, copiedPerSecond: 5_000 } }))).toEqual([]);
  });

  it('waits while catching up would take more than half of fenceTimeoutMs, or an unknown time', () => {
    const lags = (lagRecords: number, copiedPerSecond: number | null) =>
      shown(pass({ move: MOVE, report: { lagRecords, copiedPerSecond } }));
    expect(lags(900, 50)).toEqual([]);
    expect(lags(251, 50)).toEqual([]);
    expect(lags(250, 50)).toHaveLength(1);
    expect(lags(1, null)).toEqual([]);
    expect(lags(1, 0)).toEqual([]);
    expect(lags(0, null)).toHaveLength(1);
  });

  it('fences the leader once the destination is within fenceMaxLagRecords, or in sync', () => {
    const near = pass({ move: MOVE, report: { lagRecords: 1_000, copiedPerSecond: 5_000 } });
    expect(shown(near)).toEqual([['fence', 'b3', null, true, 'caught_up']]);
    expect(near.steps[0]?.next).toMatchObject({ state: 'draining', leader: 'b1', move: { step: 'fenced' } });
    expect(shown(pass({ move: MOVE, inSync: ['b1', 'b2', 'b3'] }))).toHaveLength(1);
  });

  it('ignores a report about another generation', () => {
    expect(shown(pass({ move: MOVE, report: { generation: 6, lagRecords: 0 } }))).toEqual([]);
  });

  it('does not fence a leader that has not confirmed', () => {
    expect(shown(pass({ move: MOVE, inSync: ['b1', 'b2', 'b3'], state: 'assigning' }))).toEqual([]);
  });

  it('cuts over when the fenced leader has drained, and drops the recorded copy', () => {
    const done = pass({ move: FENCED, inSync: ['b1', 'b2', 'b3'], report: { drained: true } });
    expect(shown(done)).toEqual([['cutOver', 'b3', 'b1', true, 'drained']]);
    expect(done.steps[0]?.next).toMatchObject({
      leader: 'b3',
      replicas: ['b2', 'b3'],
      state: 'assigning',
      move: null,
    });
    expect(done.steps[0]?.requires).toEqual([{ broker: 'b3', incarnation: 1, allowDraining: false }]);
  });

  it('is abandoned at once if the destination registers again after the fence, drained or not', () => {
    for (const drained of [false, true]) {
      const report = { drained, destinationRenewed: true };
      const given = pass({ move: FENCED, inSync: ['b1', 'b2', 'b3'], report });
      expect(shown(given)).toEqual([['abandon', 'b3', 'b3', true, 'destination_renewed']]);
      expect(given.steps[0]?.next).toMatchObject({ leader: 'b1', state: 'assigning', failedMoves: 0 });
    }
  });

  it('does not cut over to a destination that is out of sync', () => {
    expect(shown(pass({ move: FENCED, report: { drained: true } }))).toEqual([]);
  });

  it('chooses another copy to drop if one is in worse condition', () => {
    const rows = [broker('b1'), broker('b2', { lifecycle: 'down', downSinceMs: 0 }), broker('b3')];
    const done = pass({ move: FENCED, rows, inSync: ['b1', 'b3'], report: { drained: true } });
    expect(done.steps[0]?.drops).toBe('b2');
  });

  it('drops the copy of a leader that has begun to drain, in place of a live one', () => {
    const rows = [broker('b1', { lifecycle: 'draining', drain: true }), broker('b2'), broker('b3')];
    const move = { ...FENCED, drops: 'b2' };
    expect(pass({ move, rows, inSync: ['b1', 'b2', 'b3'], report: { drained: true } }).steps[0]?.drops).toBe(
      'b1',
    );
  });

  it('keeps every copy if the replication factor was raised meanwhile', () => {
    const raised = plan(
      snapshot({
        brokers: brokers('b1', 'b2', 'b3'),
        resources: [resource('s', 1, { replicationFactor: 3 })],
        assignments: [
          assignment('stream:s/0', ['b1', 'b2', 'b3'], { state: 'draining', generation: 7, move: FENCED }),
        ],
      }),
      {
        shards: new Map([
          [
            'stream:s/0',
            { generation: 7, lagRecords: 0, copiedPerSecond: null, drained: true, progressAtMs: null },
          ],
        ]),
        leasedUntilMs: new Map(),
        unheard: new Set(),
        unconfirmed: new Map(),
      },
    );
    expect(raised.steps[0]).toMatchObject({ step: 'cutOver', drops: null });
  });

  it('is abandoned after moveStallMs without progress, and the shard goes to the back of the queue', () => {
    const policy = { moveStallMs: 100 };
    expect(pass({ move: MOVE, nowMs: 99, policy }).nextDeadlineMs).toBe(100);
    const given = pass({ move: MOVE, nowMs: 100, policy });
    expect(shown(given)).toEqual([['abandon', 'b3', 'b3', false, 'stall']]);
    expect(given.steps[0]?.next).toMatchObject({ replicas: ['b1', 'b2'], failedMoves: 1, move: null });
    expect(shown(pass({ move: MOVE, nowMs: 100, policy, report: { progressAtMs: 50 } }))).toEqual([]);
  });

  it('is abandoned after moveTimeoutMs, with or without progress', () => {
    const policy = { moveTimeoutMs: 1_000, moveStallMs: 100 };
    const given = pass({ move: MOVE, nowMs: 1_000, policy, report: { progressAtMs: 999 } });
    expect(shown(given)).toEqual([['abandon', 'b3', 'b3', false, 'timeout']]);
  });

  it('keeps a copy that existed before when it is abandoned', () => {
    const given = pass({ move: { ...MOVE, copied: false }, nowMs: 120_000 });
    expect(given.steps[0]).toMatchObject({
      step: 'abandon',
      drops: null,
      next: { replicas: ['b1', 'b2', 'b3'] },
    });
  });

  it('is abandoned fenceTimeoutMs after the fence, and the old leader serves at a new epoch', () => {
    const policy = { moveTimeoutMs: 1, moveStallMs: 1, fenceTimeoutMs: 10_000 };
    const move = { ...FENCED, progressAtMs: 5_000 };
    expect(pass({ move, nowMs: 14_999, policy })).toMatchObject({ steps: [], nextDeadlineMs: 15_000 });
    const given = pass({ move, nowMs: 15_000, policy });
    expect(shown(given)).toEqual([['abandon', 'b3', 'b3', true, 'fence_timeout']]);
    expect(given.steps[0]?.next).toMatchObject({ leader: 'b1', state: 'assigning', failedMoves: 1 });
  });

  it('gets more time after the fence while the nodes are slow', () => {
    const slow = { move: FENCED, policy: { fenceTimeoutMs: 10_000 }, patience: 4 };
    expect(pass({ ...slow, nowMs: 39_999 })).toMatchObject({ steps: [], nextDeadlineMs: 40_000 });
    expect(shown(pass({ ...slow, nowMs: 40_000 }))).toEqual([['abandon', 'b3', 'b3', true, 'fence_timeout']]);
  });

  it('is not abandoned while the fenced leader is silent: the destination leads once the lease is over', () => {
    const late = { move: FENCED, inSync: ['b1', 'b2', 'b3'], nowMs: 60_000 };
    const waits = pass({ ...late, unheard: ['b1'] });
    expect(waits).toMatchObject({ steps: [], waiting: [{ reason: 'leader_unheard' }] });
    // The destination fell silent too. Its copy may be the last one.
    const rows = [broker('b1'), broker('b2'), broker('b3', { lifecycle: 'down', downSinceMs: 0 })];
    expect(pass({ ...late, rows, unheard: ['b1'] }).steps).toEqual([]);
    const dead = [broker('b1', { lifecycle: 'down', downSinceMs: 0 }), broker('b2'), broker('b3')];
    const promoted = pass({ ...late, rows: dead });
    expect(promoted.steps[0]).toMatchObject({ step: 'promote' });
    expect(promoted.steps[0]?.next.inSync).toEqual(['b1', 'b2', 'b3']);
  });

  it('keeps a copy that is in sync, or nearly, when the fence times out', () => {
    const late = { move: FENCED, nowMs: 60_000 };
    const kept = [pass({ ...late, inSync: ['b1', 'b3'] }), pass({ ...late, report: { lagRecords: 1_000 } })];
    for (const { steps } of kept) {
      expect(steps[0]).toMatchObject({
        step: 'abandon',
        drops: null,
        next: { replicas: ['b1', 'b2', 'b3'], leader: 'b1', state: 'assigning', failedMoves: 1 },
      });
      // The old leader must still be up when it gets the shard back.
      expect(steps[0]?.requires).toEqual([{ broker: 'b1', incarnation: 1, allowDraining: true }]);
    }
    expect(pass({ ...late, report: { lagRecords: 1_001 } }).steps[0]?.drops).toBe('b3');
  });

  it('does not cut over to a destination that was not heard within its lease', () => {
    const drained = { move: FENCED, inSync: ['b1', 'b2', 'b3'], report: { drained: true } };
    expect(pass({ ...drained, unheard: ['b3'] }).steps).toEqual([]);
  });

  it('keeps an eligible copy while only the leader has every record too', () => {
    const rows = [broker('b1'), broker('b2'), broker('b3', { lifecycle: 'down', downSinceMs: 0 })];
    const { steps } = pass({ move: MOVE, rows, inSync: ['b1'], eligible: ['b3'] });
    expect(steps[0]).toMatchObject({ step: 'abandon', drops: null });
  });

  it('drops no copy unless another broker that was heard has an in-sync one', () => {
    const fallen = { inSync: ['b1'], nowMs: 120_000, unheard: ['b1'] };
    expect(pass({ move: MOVE, ...fallen }).steps[0]).toMatchObject({ step: 'abandon', drops: null });
    const seat = { move: JOIN, inSync: ['b1', 'b2', 'b3'] };
    expect(pass({ ...seat, unheard: ['b1', 'b3'] }).steps).toEqual([]);
    expect(pass({ ...seat, unheard: ['b1'] }).steps).toHaveLength(1);
  });

  it.each(['down', 'draining', 'left'] as const)('drops a destination that is %s', (lifecycle) => {
    const rows = [broker('b1'), broker('b2'), broker('b3', { lifecycle, downSinceMs: 0 })];
    expect(shown(pass({ move: MOVE, rows }))).toEqual([['abandon', 'b3', 'b3', false, 'destination_gone']]);
    expect(shown(pass({ move: FENCED, rows }))).toEqual([['abandon', 'b3', 'b3', true, 'destination_gone']]);
  });

  it('waits for the lease of a fenced leader that died, then another copy is promoted', () => {
    const rows = [broker('b1', { lifecycle: 'left', downSinceMs: 0 }), broker('b2'), broker('b3')];
    const early = pass({ move: FENCED, rows, inSync: ['b1', 'b2'], leasedUntilMs: [['b1', 500]] });
    expect(early).toMatchObject({ steps: [], waiting: [{ reason: 'leased' }], nextDeadlineMs: 500 });
    const late = pass({ move: FENCED, rows, nowMs: 500, inSync: ['b1', 'b2'], leasedUntilMs: [['b1', 500]] });
    expect(late.steps[0]).toMatchObject({
      step: 'promote',
      to: 'b2',
      next: { move: null, replicas: ['b1', 'b2'] },
    });
  });

  it('cuts over at once if the leader drained before it died', () => {
    const rows = [broker('b1', { lifecycle: 'down', downSinceMs: 0 }), broker('b2'), broker('b3')];
    const report = { drained: true };
    const done = pass({ move: FENCED, rows, inSync: ['b2', 'b3'], report, leasedUntilMs: [['b1', 500]] });
    expect(done.steps[0]?.next.leader).toBe('b3');
  });

  it('does not wait for the lease of a dead leader that had drained, even if the destination is gone too', () => {
    const gone = { lifecycle: 'down', downSinceMs: 0 } as const;
    const rows = [broker('b1', gone), broker('b2'), broker('b3', gone)];
    const fallen = (report: Partial<ShardReport>): Plan =>
      pass({ move: FENCED, rows, inSync: ['b1', 'b2'], report, leasedUntilMs: [['b1', 500]] });
    expect(fallen({})).toMatchObject({ steps: [], waiting: [{ reason: 'leased' }] });
    const done = fallen({ drained: true });
    expect(done.steps[0]).toMatchObject({ step: 'promote', to: 'b2' });
  });

  it('continues while placement is paused', () => {
    const policy = { paused: true };
    expect(shown(pass({ move: MOVE, policy, inSync: ['b1', 'b2', 'b3'] }))).toHaveLength(1);
  });
});

describe('a copy move', () => {
  it('seats a copy that has caught up, and drops the old one in the same write', () => {
    const done = pass({ move: JOIN, inSync: ['b1', 'b2', 'b3'] });
    expect(shown(done)).toEqual([['seat', 'b3', 'b2', false, 'caught_up']]);
    expect(done.steps[0]?.next).toMatchObject({ replicas: ['b1', 'b3'], inSync: ['b1', 'b3'], move: null });
  });

  it('continues although another copy is out of sync', () => {
    expect(shown(pass({ move: JOIN, inSync: ['b1', 'b3'] }))).toHaveLength(1);
  });

  it('is not seated while the shard has no serving leader', () => {
    const rows = [broker('b1', { lifecycle: 'down', downSinceMs: 0 }), broker('b2'), broker('b3')];
    const made = pass({ move: JOIN, rows, inSync: ['b1', 'b2', 'b3'], leasedUntilMs: [['b1', 500]] });
    expect(made).toMatchObject({ steps: [], waiting: [{ reason: 'leased' }] });
  });

  it('is abandoned if the copy that it replaces comes back first', () => {
    const restore: Move = { ...JOIN, reason: 'restore' };
    expect(shown(pass({ move: restore, inSync: ['b1', 'b2'] }))).toEqual([
      ['abandon', 'b3', 'b3', false, 'copy_returned'],
    ]);
  });

  it('ends if the copy that it replaces is promoted', () => {
    const rows = [broker('b1', { lifecycle: 'down', downSinceMs: 0 }), broker('b2'), broker('b3')];
    expect(pass({ move: JOIN, rows }).steps).toMatchObject([
      { step: 'promote', to: 'b2', next: { move: null } },
    ]);
  });

  it('continues under a promoted leader that it does not involve', () => {
    const rows = [
      broker('b1', { lifecycle: 'down', downSinceMs: 0 }),
      broker('b2'),
      broker('b3'),
      broker('b4'),
    ];
    const row = assignment('stream:s/0', ['b1', 'b2', 'b4', 'b3'], {
      inSync: ['b2', 'b4'],
      move: { ...JOIN, from: 'b4', drops: 'b4' },
    });
    const made = plan(
      snapshot({
        brokers: rows,
        resources: [resource('s', 1, { replicationFactor: 3 })],
        assignments: [row],
      }),
      NO_REPORTS,
    );
    const promoted = made.steps.find((step) => step.step === 'promote');
    expect(promoted?.next.move === null).toBe(promoted?.to === 'b4');
  });
});

describe('the queue', () => {
  it('lets shards whose moves keep failing take turns', () => {
    const rows = brokers('b1', 'b2');
    const resources = [resource('s', 4)];
    const first = (failed: readonly number[]): string | undefined => {
      const assignments = failed.map((failedMoves, i) =>
        assignment(`stream:s/${i}`, ['b1'], { failedMoves }),
      );
      return plan(snapshot({ brokers: rows, resources, assignments }), NO_REPORTS).steps[0]?.shard;
    };
    const failed = [0, 0, 0, 0];
    const order: (string | undefined)[] = [];
    for (let i = 0; i < 8; i++) {
      const shard = first(failed);
      order.push(shard);
      failed[Number(shard?.split('/')[1])]!++;
    }
    // The layout moves two of the four.
    expect(order[1]).not.toBe(order[0]);
    expect(order.slice(2)).toEqual(order.slice(0, -2));
  });
});
