import { expect, it } from 'vitest';
import type { Move } from '../../../placement/model/index.ts';
import { moveResult } from '../../../src/views/index.ts';
import { assignment } from '../../support/rows.ts';

const handOver: Move = {
  ...{ role: 'leader', from: 'b1', to: 'b2', step: 'staged', reason: 'balance' },
  ...{ copied: false, drops: null, startedAtMs: 0, progressAtMs: 0 },
};
const copy: Move = { ...handOver, role: 'follower', step: 'joining' };
const row = assignment('stream:s/0', ['b1', 'b2', 'b3']);

it.each([
  ['a fence', null, handOver, { move: { ...handOver, step: 'fenced' } }],
  ['a cut-over', 'finished', handOver, { leader: 'b2' }],
  ['a hand-over that is reverted', 'abandoned', handOver, {}],
  ['a failover to a third broker', 'abandoned', handOver, { leader: 'b3' }],
  ['a hand-over that a move of a copy replaces', 'abandoned', handOver, { move: copy }],
  ['a seated copy', 'finished', copy, {}],
  ['a dropped copy', 'abandoned', copy, { replicas: ['b1'], inSync: ['b1'] }],
  ['a failover without a move', null, null, { leader: 'b2' }],
] as const)('the result of %s is %s', (_, result, move, change) => {
  expect(moveResult({ ...row, move }, { ...row, ...change })).toBe(result);
});
