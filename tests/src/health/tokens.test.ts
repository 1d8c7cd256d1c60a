import { expect, it } from 'vitest';
import type { StateView, TokenRow } from '../../../src/state/index.ts';
import { tokenChecks } from '../../../src/health/tokens.ts';

/** Checks used tokens that last from 1,000 to 2,000 unless they say otherwise. They are named t1, t2, … */
function checked(tokens: Partial<TokenRow>[], nowMs = 1_901) {
  const usual = {
    role: 'broker:b1',
    createdAtMs: 1_000,
    expiresAtMs: 2_000,
    lastUsedAtMs: 1,
    revoked: false,
  };
  const rows = tokens.map((token, n) => [n, { ...usual, name: `t${n + 1}`, ...token }] as const);
  return tokenChecks({ tokens: new Map(rows.reverse()) } as unknown as StateView, nowMs)[0];
}

it('the token of a broker fails the health check in the last tenth of its life, and after it', () => {
  expect([1_900, 1_901, 5_000].map((nowMs) => checked([{}], nowMs)?.ok)).toEqual([true, false, false]);
});

it.each<[string, boolean | undefined, Partial<TokenRow>[]]>([
  ['a revoked token', undefined, [{ revoked: true }]],
  ['a token that no broker has used', true, [{ lastUsedAtMs: null }]],
  ['a token that never expires', true, [{ expiresAtMs: null }]],
  ['the token of a viewer', undefined, [{ role: 'view' }]],
  ['the last admin token', false, [{ role: 'admin', lastUsedAtMs: null }]],
  ['one of two admin tokens', undefined, [{ role: 'admin' }, { role: 'admin', expiresAtMs: null }]],
  [
    'the last admin token that is not revoked',
    false,
    [{ role: 'admin' }, { role: 'admin', expiresAtMs: null, revoked: true }],
  ],
])('near the end of %s, the health check of tokens is ok: %s', (_, ok, tokens) => {
  expect(checked(tokens)?.ok).toBe(ok);
});

it.each([
  [5, '(t1, t2, t3, t4, t5)'],
  [6, '(t1, t2, t3, t4, t5 and 1 more)'],
])('of %i tokens that end, the health check names %s', (count, names) => {
  expect(checked(Array.from({ length: count }, () => ({})))?.detail).toContain(names);
});
