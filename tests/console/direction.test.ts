import { expect, it } from 'vitest';
import { splitByDirection } from '../../console/src/ui/direction.ts';

it('a number or mark after text from right to left stays with that text', () => {
  expect(splitByDirection('cordoned (צריך דיסק 2!): it waits')).toEqual([
    'cordoned (',
    'צריך דיסק 2!',
    '): it waits',
  ]);
});
