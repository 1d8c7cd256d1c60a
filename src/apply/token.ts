import { EXPIRED_TOKEN_KEPT_MS, MAX_TOKENS, type CommandOf } from '../command/index.ts';
import type { ClusterState, TokenRow } from '../state/index.ts';
import { done, refuse, type Outcome } from './outcome.ts';
import { noneNamed } from '../errors.ts';

/** Adds a token, and deletes those that expired long ago. It also works while the state is full. */
export function createToken(state: ClusterState, { token, keepsExpired }: CommandOf<'createToken'>): Outcome {
  const { id, name, bootstrap, createdAtMs } = token;
  // A repeated bootstrap token is accepted, since every node proposes it.
  if (bootstrap && state.tokens.has(id)) return done({ id });
  if (state.tokens.has(id) || tokenNamed(state, name) !== undefined) {
    return refuse('already_exists', `the token ${name} exists: choose another name, or revoke it first`);
  }
  const mayDelete = keepsExpired !== true || state.tokens.size >= MAX_TOKENS;
  const old = [...state.tokens.values()].filter(
    ({ expiresAtMs }) =>
      mayDelete && expiresAtMs !== null && expiresAtMs + EXPIRED_TOKEN_KEPT_MS < createdAtMs,
  );
  // The limit does not apply to a bootstrap token, which is how a locked-out operator gets back in.
  if (!bootstrap && state.tokens.size - old.length >= MAX_TOKENS) {
    return refuse('limit_exceeded', `the cluster has ${MAX_TOKENS} tokens, its limit: revoke some first`);
  }
  for (const row of old) state.tokenTable.delete(row.id);
  state.tokenTable.put(id, { ...token, lastUsedAtMs: null, revoked: false });
  return done({ id });
}

export function revokeToken(state: ClusterState, { name }: CommandOf<'revokeToken'>): Outcome {
  const row = tokenNamed(state, name);
  if (row === undefined) return refuse('not_found', noneNamed('token', name));
  if (row.bootstrap) state.tokenTable.put(row.id, { ...row, revoked: true });
  else state.tokenTable.delete(row.id);
  return done({ id: row.id });
}

export function useTokens(state: ClusterState, { ids, atMs }: CommandOf<'useTokens'>): Outcome {
  for (const id of ids) {
    const row = state.tokens.get(id);
    if (row !== undefined && atMs > (row.lastUsedAtMs ?? -1))
      state.tokenTable.put(id, { ...row, lastUsedAtMs: atMs });
  }
  return done({});
}

function tokenNamed(state: ClusterState, name: string): TokenRow | undefined {
  return state.tokens.values().find((row) => row.name === name && !row.revoked);
}
