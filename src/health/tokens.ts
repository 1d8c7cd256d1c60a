import type { StateView, TokenRow } from '../state/index.ts';
import { firstOf } from '../platform/text/lists.ts';
import { fact } from './facts.ts';
import type { Finding } from './check.ts';

/** A token counts as expiring during this last fraction of its lifetime. */
const LAST_PART = 0.1;

/**
 * Returns a check that fails while important tokens are about to expire. A broker whose token expires loses
 * its shards, and after the last admin token has expired nobody can make another.
 */
export function tokenChecks(state: StateView, wallNowMs: number): Finding[] {
  const tokens = [...state.tokens.values()].filter(({ revoked }) => !revoked);
  const isEnding = ({ createdAtMs, expiresAtMs }: TokenRow): boolean =>
    expiresAtMs !== null && expiresAtMs - wallNowMs < LAST_PART * (expiresAtMs - createdAtMs);
  const ofBrokers = tokens.filter(({ role }) => role.startsWith('broker:'));
  const ofAdmins = tokens.filter(({ role }) => role === 'admin');
  const ending = [
    ...ofBrokers.filter((row) => row.lastUsedAtMs !== null && isEnding(row)),
    ...(ofAdmins.every(isEnding) ? ofAdmins : []),
  ];
  if (ofBrokers.length + ending.length === 0) return [];
  const names = ending.map(({ name }) => name).sort();
  const detail =
    names.length === 0
      ? "no broker's token is about to expire"
      : `tokens of brokers, or the last admin tokens, expire soon or have expired (${firstOf(names)}): replace and revoke them`;
  return [
    {
      name: 'tokens',
      ok: names.length === 0,
      detail,
      facts: names.map((token) => fact('token_ending', { token })),
    },
  ];
}
