import { expect, it } from 'vitest';
import { describeThrown } from '../../../src/platform/thrown.ts';

it.each([
  [new Error('no database'), 'no database'],
  ['text', 'text'],
  [{ code: 42, message: 'plain' }, 'plain'],
  [new AggregateError([new Error('ECONNREFUSED')]), 'ECONNREFUSED'],
  [new TypeError('fetch failed', { cause: new Error('ENOTFOUND db') }), 'fetch failed: ENOTFOUND db'],
  [new Error('load: full', { cause: new Error('full') }), 'load: full'],
])('describes %o', (thrown, text) => {
  expect(describeThrown(thrown)).toBe(text);
});
