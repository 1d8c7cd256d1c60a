// The library's OAUTHBEARER takes a refused token for success, and sends no extensions.
import { API, type SASLProvider } from 'kafka-ts';
import type { Clock } from '../../../../platform/clock.ts';
import { NoResponse } from '../outcomes.ts';

const SEPARATOR = '\u0001';
/** A token is used for this share of its lifetime, as in Kafka's clients. */
const USABLE_SHARE = 0.8;
/** A missing ACL causes a denial at every listing, so denials cause at most one new token in this time, ms. */
const DOUBT_EVERY_MS = 60_000;

export interface Token {
  readonly value: string;
  /** It is 0 if the endpoint has not told it. */
  readonly lifetimeMs: number;
}

export interface Sasl extends SASLProvider {
  /** Makes the next login ask for a new token, since a broker has denied a request. The old one serves if that fails. */
  readonly doubtToken?: () => void;
}

/** A login has failed. Its message has the cause and the advice, so no guess about the broker should follow it. */
export class LoginFailure extends NoResponse {}

/**
 * Logs in as RFC 7628 describes. All connections share one token, and the first login near its end gets the next.
 * @param extensions Pairs like `logicalCluster=lkc-1`.
 */
export function oauthBearer(
  requestToken: () => Promise<Token>,
  extensions: readonly string[],
  clock: Pick<Clock, 'wallNow'>,
): Sasl {
  let kept: { readonly value: string; readonly untilMs: number } | null = null;
  let pending: Promise<string> | null = null;
  let isDoubted = false;
  let doubtedMs = -Infinity;
  const renew = async (): Promise<string> => {
    // A token also ages while the machine sleeps, which only the wall clock shows.
    const askedMs = clock.wallNow();
    const { value, lifetimeMs } = await requestToken();
    kept = { value, untilMs: askedMs + lifetimeMs * USABLE_SHARE };
    return value;
  };
  const shareRenewal = (): Promise<string> =>
    (pending ??= renew().finally(() => {
      pending = null;
      isDoubted = false;
    }));
  return {
    mechanism: 'OAUTHBEARER',
    doubtToken() {
      if (clock.wallNow() - doubtedMs < DOUBT_EVERY_MS) return;
      doubtedMs = clock.wallNow();
      isDoubted = true;
    },
    async authenticate({ sendRequest }) {
      const ask = async (text: string): Promise<string> =>
        String((await sendRequest(API.SASL_AUTHENTICATE, { authBytes: Buffer.from(text) })).authBytes ?? '');
      const old = kept !== null && clock.wallNow() < kept.untilMs ? kept.value : null;
      let token = old ?? (await shareRenewal());
      if (token === old && isDoubted) token = await shareRenewal().catch(() => old);
      // A broker refuses a token with a challenge, and sends an error code only after the client has acknowledged that.
      const challenge = await ask(['n,,', `auth=Bearer ${token}`, ...extensions, '', ''].join(SEPARATOR));
      if (challenge === '') return;
      if (kept?.value === token) kept = null;
      await ask(SEPARATOR).catch(() => {});
      const [, status = 'no reason'] = /"status"\s*:\s*"([a-z_]{1,40})"/.exec(challenge) ?? [];
      // A token from earlier may have been revoked, so only the refusal of a new one is final.
      if (token === old) throw new LoginFailure('connection', `it no longer accepts the token (${status})`);
      throw new LoginFailure(
        'login',
        `it has refused a new token (${status}). Check that the broker expects the token's issuer, audience and scope. Its log has the reason`,
      );
    },
  };
}
