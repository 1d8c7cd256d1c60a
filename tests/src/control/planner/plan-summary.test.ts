import { describe, expect, it } from 'vitest';
import type { WaitingRow, Step } from '../../../../placement/model/index.ts';
import { summarizePass } from '../../../../src/control/planner/plan-summary.ts';

describe('the summary of a plan', () => {
  it('counts the rows of each list by reason, in order, with the first row of each', () => {
    const row = (shard: string, reason: string): WaitingRow => ({ shard, reason, detail: `${shard} waits` });
    const a = row('stream:s/0', 'no_room');
    const b = row('stream:s/1', 'settling');
    const steps = [{}, {}, {}] as Step[];
    const left = { leaderMoves: 4, copies: 0, optional: 4, needed: 0 };
    const rest = {
      decided: null,
      left,
      hold: null,
      pending: null,
      minimumLeaderMoves: 4,
      nextDeadlineMs: null,
    };
    const findings = {
      waiting: [a, b, row('stream:s/2', 'no_room')],
      unplaceable: [b],
      unspread: [],
      conflicts: [],
    };
    const result = { ...rest, steps, findings, waiting: [row('stream:s/3', 'no_room')] };
    const { waiting, unplaceable, ...figures } = summarizePass({ result, needsLayout: false });
    expect([...waiting]).toEqual([
      ['no_room', { count: 3, first: a }],
      ['settling', { count: 1, first: b }],
    ]);
    expect([...unplaceable]).toEqual([['settling', { count: 1, first: b }]]);
    expect(figures).toEqual({
      steps: 3,
      unspread: new Map(),
      ...rest,
    });
  });
});
