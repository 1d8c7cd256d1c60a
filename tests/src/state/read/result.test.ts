import { expect, it } from 'vitest';
import { Malformed } from '../../../../src/state/read/fields.ts';
import { errorOf, readResult } from '../../../../src/state/read/result.ts';

const refused = { ok: false, revision: 7, error: { code: 'not_found', message: 'no such broker' } } as const;

it('the result of a command is read as it was written, and a refusal becomes the error of its caller', () => {
  const accepted = { ok: true, revision: 7, value: { lifecycle: 'live' } };
  expect(readResult(accepted, 'result')).toEqual(accepted);
  expect(readResult(refused, 'result')).toEqual(refused);
  expect(errorOf(refused)).toMatchObject({ ...refused.error, data: { revision: 7 } });
});

it.each([
  [
    'an unknown error code',
    { ...refused, error: { ...refused.error, code: 'toString' } },
    'result.error.code',
  ],
  ['an unknown field', { ...refused, value: 1 }, 'result.value'],
  ['an unknown field in its error', { ...refused, error: { ...refused.error, retriable: 1 } }, 'retriable'],
  ['no value', { ok: true, revision: 7 }, 'result.value'],
])('the result of a command is malformed if it has %s', (_, value, field) => {
  expect(() => readResult(value, 'result')).toThrow(Malformed);
  expect(() => readResult(value, 'result')).toThrow(field);
});
