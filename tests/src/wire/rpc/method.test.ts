import { expect, it } from 'vitest';
import { z } from 'zod';
import { defineRead } from '../../../../src/wire/rpc/method.ts';

const method = defineRead({
  role: 'view',
  name: 'test',
  summary: '',
  answer: {},
  http: null,
  params: { n: z.int().min(1).max(9).optional(), inner: z.strictObject({}).optional() },
  handler: () => ({}),
});
const keys = (names: string) => Object.fromEntries(names.split('').map((name) => [name, 1]));

it.each([
  [{ n: 10 }, /^test: .n.: must be at most 9, not 10$/],
  [{ n: 0 }, /^test: .n.: must be at least 1, not 0$/],
  [{ deadlineMs: 60_001 }, /must be at most 60000, not 60001$/],
  [{ n: 0, inner: { a: 1 } }, /not 0; unknown parameter .inner\.a.$/],
  [keys('abcde'), /.d., .e.; this method takes n, inner, deadlineMs, consistency$/],
  [keys('abcdef'), /.e., and 1 more; this method takes/],
  [7, /^test: params: /],
])('the parameters %j are refused with a message like %s', (params, message) => {
  expect(() => method.parse(params)).toThrow(message);
});
