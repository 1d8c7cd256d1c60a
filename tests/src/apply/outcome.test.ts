import { expect, it } from 'vitest';
import { someOf } from '../../../src/apply/outcome.ts';

it('a message names ten of a list, and counts the rest', () => {
  const names = 'abcdefghijk'.split('');
  expect(someOf(names.slice(0, 10))).toBe('a, b, c, d, e, f, g, h, i, j');
  expect(someOf(names)).toBe('a, b, c, d, e, f, g, h, i, j and 1 more');
});
