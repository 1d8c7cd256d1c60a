import type { StateView, TokenRow } from '../../state/index.ts';

/** A token counts as ending in this last part of its lifetime. */
const LAST_PART = 0.1;
const MAX_NAMED = 5;

/** A broker whose token expires loses its shards. Returns no check if no broker has a token. */
export function tokenChecks(
  state: StateView,
  wallNowMs: number,
): { name: string; ok: boolean; detail: string }[] {
  const ofBrokers = [...state.tokens.values()].filter(({ role }) => role.startsWith('broker:'));
  if (ofBrokers.length === 0) return [];
  const isEnding = ({ createdAtMs, expiresAtMs, lastUsedAtMs }: TokenRow): boolean =>
    expiresAtMs !== null &&
    lastUsedAtMs !== null &&
    expiresAtMs - wallNowMs < LAST_PART * (expiresAtMs - createdAtMs);
  const names = ofBrokers
    .filter(isEnding)
    .map(({ name }) => name)
    .sort();
  const more = names.length > MAX_NAMED ? ` and ${names.length - MAX_NAMED} more` : '';
  const detail =
    names.length === 0
      ? "no broker's token is about to expire"
      : `tokens of brokers expire soon or have expired (${names.slice(0, MAX_NAMED).join(', ')}${more}): replace and revoke them`;
  return [{ name: 'tokens', ok: names.length === 0, detail }];
}
