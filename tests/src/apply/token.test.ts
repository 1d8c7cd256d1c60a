import { expect, it } from 'vitest';
import { createToken } from '../../../src/apply/token.ts';
import { EXPIRED_TOKEN_KEPT_MS, MAX_TOKENS } from '../../../src/command/index.ts';
import { ClusterState } from '../../../src/state/index.ts';
import { tokenChecks } from '../../../src/health/tokens.ts';
import { Harness, importOf } from './harness.ts';

function create(name: string, change: object = {}) {
  const token = {
    id: name,
    name,
    role: 'view',
    verifier: 'v',
    bootstrap: false,
    createdBy: 'ann',
    createdAtMs: 0,
    expiresAtMs: null,
  };
  return { type: 'createToken', token: { ...token, ...change } } as const;
}

it('tokens survive an import and a snapshot, and a revoked bootstrap token does not come back', () => {
  const [h, copy] = [new Harness(), new Harness()];
  const first = create('first', { bootstrap: true });
  for (const command of [
    first,
    create('ci'),
    { type: 'revokeToken', name: 'first' } as const,
    first,
    ...importOf({}),
  ])
    h.ok(command);
  for (const atMs of [9, 5]) h.ok({ type: 'useTokens', ids: ['ci', 'gone'], atMs });
  copy.machine.restore(h.machine.snapshot(), h.state.appliedIndex);
  expect([...copy.state.tokens.values()]).toMatchObject([
    { name: 'ci', lastUsedAtMs: 9 },
    { name: 'first', revoked: true },
  ]);
  expect(copy.state.stateHash).toBe(h.state.stateHash);
});

it('the name of a token is free again once it is revoked', () => {
  const h = new Harness();
  h.ok(create('ci'));
  expect(h.do(create('ci', { id: 'other' }))).toMatchObject({ error: { code: 'already_exists' } });
  h.ok({ type: 'revokeToken', name: 'ci' });
  expect(h.do({ type: 'revokeToken', name: 'ci' })).toMatchObject({ error: { code: 'not_found' } });
  h.ok(create('ci', { id: 'other' }));
});

it('a full table of tokens takes only a bootstrap token, until others have long expired', () => {
  const state = new ClusterState();
  for (let n = 0; n < MAX_TOKENS; n++)
    state.tokenTable.put(`t${n}`, {
      ...create(`t${n}`).token,
      expiresAtMs: 0,
      lastUsedAtMs: null,
      revoked: false,
    });
  expect(createToken(state, create('ci', { createdAtMs: EXPIRED_TOKEN_KEPT_MS }))).toMatchObject({
    code: 'limit_exceeded',
  });
  createToken(state, create('first', { bootstrap: true }));
  createToken(state, create('ci', { createdAtMs: EXPIRED_TOKEN_KEPT_MS + 1 }));
  expect([...state.tokens.keys()]).toEqual(['first', 'ci']);
});

it("health names a broker's token in use in the last tenth of its life", () => {
  const h = new Harness();
  for (const [name, role] of [
    ['b1', 'broker:b1'],
    ['unused', 'broker:b2'],
    ['ann', 'view'],
  ] as const)
    h.ok(create(name, { role, expiresAtMs: 1_000 }));
  h.ok({ type: 'useTokens', ids: ['b1', 'ann'], atMs: 1 });
  expect(tokenChecks(h.state, 900)).toMatchObject([{ ok: true }]);
  expect(tokenChecks(h.state, 901)).toMatchObject([{ ok: false, detail: expect.stringContaining('(b1)') }]);
});

it('health names an admin token that ends only if it is the last', () => {
  const h = new Harness();
  h.ok(create('first', { role: 'admin', bootstrap: true }));
  h.ok(create('ann', { role: 'admin', expiresAtMs: 1_000 }));
  expect(tokenChecks(h.state, 901)).toEqual([]);
  h.ok({ type: 'revokeToken', name: 'first' });
  expect(tokenChecks(h.state, 901)).toMatchObject([{ ok: false, detail: expect.stringContaining('(ann)') }]);
});

it('a token with the id of another is refused, and a revoked bootstrap token frees its name', () => {
  const h = new Harness();
  h.ok(create('first', { bootstrap: true }));
  expect(h.refused(create('ci', { id: 'first' })).code).toBe('already_exists');
  h.ok({ type: 'revokeToken', name: 'first' });
  expect(h.refused({ type: 'revokeToken', name: 'first' }).code).toBe('not_found');
  h.ok(create('first', { id: 'second', bootstrap: true }));
  expect([...h.state.tokens.values()].map(({ revoked }) => revoked)).toEqual([true, false]);
});

it('a token that never expires is never swept, counts in the size of the state, and makes no revision', () => {
  const h = new Harness();
  const { bytes } = h.state;
  h.ok(create('old'));
  h.ok(create('new', { createdAtMs: 2 * EXPIRED_TOKEN_KEPT_MS }));
  h.ok({ type: 'useTokens', ids: ['gone', 'old'], atMs: 0 });
  expect([h.state.tokens.get('old')?.lastUsedAtMs, h.state.revision]).toEqual([0, 0]);
  expect(h.state.bytes).toBeGreaterThan(bytes);
});
