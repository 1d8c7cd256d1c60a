import { expect, it } from 'vitest';
import type { PlannedMove } from '../../../placement/index.ts';
import { MoveCount } from '../../../src/views/index.ts';

it('the moves of a plan add up by reason, and by resource and broker in the order of their names', () => {
  const count = new MoveCount();
  for (const move of [
    {
      shard: 'stream:t/0',
      role: 'leader',
      from: 'b3',
      to: 'b1',
      drops: null,
      reason: 'drain',
      copies: false,
    },
    { shard: 'stream:t/1', role: 'leader', from: 'b3', to: 'b2', drops: 'b3', reason: 'drain', copies: true },
    {
      shard: 'stream:s/0',
      role: 'follower',
      from: 'b1',
      to: 'b2',
      drops: 'b1',
      reason: 'balance',
      copies: true,
    },
    {
      shard: 'stream:s/1',
      role: 'follower',
      from: null,
      to: null,
      drops: 'b2',
      reason: 'drain',
      copies: false,
    },
  ])
    count.add(move as PlannedMove);
  const { byReason, byResource, byBroker } = count.totals();
  expect(byReason).toEqual({
    drain: { leaderMoves: 2, copies: 1, drops: 2 },
    balance: { leaderMoves: 0, copies: 1, drops: 1 },
  });
  expect(Object.entries(byResource)).toEqual([
    ['stream:s', { leaderMoves: 0, copies: 1, drops: 2 }],
    ['stream:t', { leaderMoves: 2, copies: 1, drops: 1 }],
  ]);
  expect(Object.entries(byBroker)).toEqual([
    ['b1', { leadersIn: 1, leadersOut: 0, copiesIn: 0, copiesOut: 1 }],
    ['b2', { leadersIn: 1, leadersOut: 0, copiesIn: 2, copiesOut: 1 }],
    ['b3', { leadersIn: 0, leadersOut: 2, copiesIn: 0, copiesOut: 1 }],
  ]);
});
