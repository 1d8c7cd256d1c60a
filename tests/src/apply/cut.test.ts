import { expect, it } from 'vitest';
import { cut } from '../../../src/apply/outcome.ts';

it.each([
  ['abc', 'abc'],
  ['abcd', 'abc'],
  ['a😀b', 'a😀'],
  ['ab\u{10000}', 'ab'],
  ['ab\u{10ffff}', 'ab'],
])('%s is cut to three units without splitting a character', (text, short) => {
  expect(cut(text, 3)).toBe(short);
});
