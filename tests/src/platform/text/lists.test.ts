import { expect, it } from 'vitest';
import { firstOf } from '../../../../src/platform/text/lists.ts';

it('a message names ten of a list, and counts the rest', () => {
  const names = 'abcdefghijk'.split('');
  expect(firstOf(names.slice(0, 10), 10)).toBe('a, b, c, d, e, f, g, h, i, j');
  expect(firstOf(names, 10)).toBe('a, b, c, d, e, f, g, h, i, j and 1 more');
});
