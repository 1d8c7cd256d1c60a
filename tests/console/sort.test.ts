import { expect, it } from 'vitest';
import { firstDirection, sortRows } from '../../console/src/ui/sort.ts';

it.each([
  [['b10', null, 'b2'], 'ascending', ['b2', 'b10', null]],
  [['b10', null, 'b2'], 'descending', ['b10', 'b2', null]],
  [[undefined, 0.5, 0, 12], 'descending', [12, 0.5, 0, undefined]],
] as const)('%j sorts %s with missing values last', (values, direction, sorted) => {
  expect(sortRows<(typeof values)[number]>(values, (value) => value, direction)).toEqual(sorted);
});

it('the first click puts the largest number or the first name on top', () => {
  expect([firstDirection([null, 3]), firstDirection(['a'])]).toEqual(['descending', 'ascending']);
});
