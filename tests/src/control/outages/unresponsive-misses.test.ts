import { beforeEach, describe, expect, it } from 'vitest';
import type { AssignmentRow, BrokerRow } from '../../../../src/state/index.ts';
import { assignmentRow, staged } from '../../../support/rows.ts';
import { HandLeader, sessionOf } from '../hand-leader.ts';

const PERIOD_MS = 10_000;
const S0 = 'stream:s/0';
let l: HandLeader;

beforeEach(() => {
  l = new HandLeader();
  for (const id of ['b1', 'b2']) l.state.shard(`stream:${id}/0`, [id], { state: 'assigning' });
});

/** Returns the brokers to evict at a time at which these brokers are overdue with a confirmation. */
function dueAt(nowMs: number, ...late: string[]): string[] {
  const overdue = late.map((id) => `stream:${id}/0`);
  return l.term.outages.unresponsive.takeDue(overdue, nowMs).map(({ broker }) => broker);
}

/** b1 misses a confirmation at each time. Returns the times at which it is to be evicted. */
const evictedAt = (...timesMs: number[]): number[] => timesMs.filter((ms) => dueAt(ms, 'b1').length > 0);
const disconnect = (id: string): void => l.term.leases.liveness.disconnected(id, 1, sessionOf(id).session);

function giveUp(before: Partial<AssignmentRow>, after: Partial<AssignmentRow> = {}, nowMs = 0): void {
  const row = assignmentRow(S0, ['b1', 'b2'], { generation: 5, epoch: 5, ...before });
  l.term.outages.unresponsive.changed(row, { ...row, epoch: 6, failedMoves: 1, ...after }, nowMs);
}

describe('a leader that misses its deadlines', () => {
  it('misses one in each period, and is due once at the third and at each further miss', () => {
    expect(evictedAt(0, 9_999, 10_000, 19_999, 20_000, 20_001, 30_000)).toEqual([20_000, 30_000]);
  });

  it('has at least a lease between two misses, however short fenceTimeoutMs is', () => {
    l.state.policy({ fenceTimeoutMs: 100 });
    expect(evictedAt(0, 3_999, 4_000, 7_999, 8_000)).toEqual([8_000]);
  });

  it.each([
    ['failed', [0, 10_000]],
    ['slow', []],
  ] as const)('with a %s disk is due at the misses %j of its first two', (disk, timesMs) => {
    l.state.broker('b1', { disk });
    expect(evictedAt(0, 10_000)).toEqual(timesMs);
  });

  it.each([
    [0, 1],
    [1, 0],
  ])('and misses a third %i ms past 60 periods after its second is due %i times', (pastMs, times) => {
    expect(evictedAt(0, PERIOD_MS, 61 * PERIOD_MS + pastMs)).toHaveLength(times);
  });

  it.each<[string, Partial<BrokerRow>]>([
    ['has registered again', { incarnation: 2 }],
    ['was down', { lifecycle: 'down' }],
  ])('starts from zero if it %s', (_, fields) => {
    evictedAt(0, 10_000);
    l.state.broker('b1', fields);
    dueAt(10_001);
    l.state.broker('b1', { ...fields, lifecycle: 'live' });
    expect(evictedAt(20_000, 30_000, 40_000)).toEqual([40_000]);
  });

  it('adds up missed drains and confirmations, and a response clears only those of its kind', () => {
    giveUp({ state: 'draining' });
    evictedAt(10_000);
    l.term.outages.unresponsive.responded('b1', 'confirm');
    expect(evictedAt(20_000, 30_000)).toEqual([30_000]);
  });

  it('is no longer shown as spared once it has responded', () => {
    l.state.policy({ evictUnresponsive: false });
    evictedAt(0, 10_000);
    expect(l.term.outages.unresponsive.spared).toEqual([]);
    expect([evictedAt(20_000), l.term.outages.unresponsive.spared.length]).toEqual([[], 1]);
    l.term.outages.unresponsive.responded('b1', 'confirm');
    expect(l.term.outages.unresponsive.spared).toEqual([]);
  });

  it.each([
    [29_999, [{ broker: 'b1', why: 'b2 is late too, so the cause may lie elsewhere' }]],
    [30_000, []],
  ])('is spared for three periods after the miss of another broker: %i ms', (atMs, spared) => {
    dueAt(500, 'b2');
    expect(evictedAt(0, 10_000, 500 + atMs)).toHaveLength(1 - spared.length);
    expect(l.term.outages.unresponsive.spared).toEqual(spared);
  });
});

describe('a write that gives up on a shard', () => {
  beforeEach(() => void l.state.broker('b1', { disk: 'failed' }));

  it.each<[string, boolean, Partial<AssignmentRow>, Partial<AssignmentRow>]>([
    ['it was not confirmed', true, { state: 'assigning' }, {}],
    ['it was not drained', true, { state: 'draining' }, {}],
    ['it was drained', false, { state: 'draining', drained: true }, {}],
    ['it was active', false, {}, {}],
    ['no move failed', false, { state: 'assigning' }, { failedMoves: 0 }],
    ['the epoch stays', false, { state: 'assigning' }, { epoch: 5 }],
    ['its leader was not in sync', false, { state: 'assigning', inSync: ['b2'] }, {}],
  ])('if %s counts against its leader: %s', (_, counts, before, after) => {
    giveUp(before, after);
    expect(dueAt(0)).toEqual(counts ? ['b1'] : []);
  });

  it('does not count against a leader that is not connected', () => {
    disconnect('b1');
    giveUp({ state: 'assigning' });
    expect(dueAt(0)).toEqual([]);
  });

  it.each<[string, boolean, number, Record<string, number>, string[], 'ok' | 'failed']>([
    ['every copy had all records', true, 5, { b2: 9, b3: 9 }, [], 'ok'],
    ['a copy in sync was behind', false, 5, { b2: 8, b3: 9 }, [], 'ok'],
    ['a copy was behind a failed disk', true, 5, { b2: 8, b3: 9 }, [], 'failed'],
    ['the destination was behind', false, 5, { b2: 9, b3: 8 }, [], 'ok'],
    ['a copy was not heard', false, 5, { b2: 9, b3: 9 }, ['b2'], 'ok'],
    ['the last report is from before the fence', true, 4, { b2: 8, b3: 8 }, [], 'ok'],
  ])(
    'at a fence where %s counts against its leader: %s',
    (_, counts, generation, followers, unheard, disk) => {
      l.state.broker('b1', { disk });
      const fenced = { state: 'draining', replicas: ['b1', 'b2', 'b3'], move: staged({ to: 'b3' }) } as const;
      const options = { destination: undefined, nowMs: 0, policy: l.state.view.policy };
      const report = { shard: S0, generation, leaderOffset: 9, followers };
      l.term.reports.shards.note(report, assignmentRow(S0, fenced.replicas), options);
      unheard.forEach(disconnect);
      giveUp(fenced);
      // So that one miss shows.
      l.state.broker('b1', { disk: 'failed' });
      expect(dueAt(0)).toEqual(counts ? ['b1'] : []);
    },
  );
});
