import { expect, it } from 'vitest';
import { minInSyncProblem, tooFewInSync } from '../../../../placement/model/index.ts';
import { replicated } from '../../../support/rows.ts';

it('a shard takes appends from minInSync copies in sync on, and never without one', () => {
  expect(tooFewInSync(['b1', 'b2'], { minInSync: 2 })).toBeNull();
  expect(tooFewInSync(['b1'], { minInSync: 2 })).toContain('1 of the 2 copies');
  expect(tooFewInSync([], {})).toContain('0 of the 1 copies');
});

it('minInSync is 1 to the replication factor', () => {
  const isValid = (minInSync: number) => minInSyncProblem(replicated('s', 1, { minInSync })) === null;
  expect([0, 1, 2, 3].map(isValid)).toEqual([false, true, true, false]);
});
