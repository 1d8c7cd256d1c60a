import type { Clock } from '../../platform/clock.ts';
import { EvenkeelError } from '../../errors.ts';
import { within } from '../../platform/waits.ts';
import { messageOf } from '../../platform/thrown.ts';

/** A bearer token, or a function that returns the current one. */
export type TokenSource = string | (() => string | Promise<string>);

/**
 * Returns the current token, without surrounding white space.
 * @throws EvenkeelError `unauthenticated` if the function fails, or the text cannot be a token
 */
export async function readToken(source: TokenSource): Promise<string> {
  let token: string;
  try {
    token = (typeof source === 'string' ? source : await source()).trim();
  } catch (error) {
    throw new EvenkeelError('unauthenticated', `the token cannot be read: ${messageOf(error)}`);
  }
  if (/^[!-~]+$/.test(token)) return token;
  throw new EvenkeelError('unauthenticated', 'the token is empty, or has characters that no token has');
}

/** Like `readToken`, and rejects with `unreachable` if the function takes longer than `limitMs`. */
export function readTokenWithin(source: TokenSource, clock: Clock, limitMs: number): Promise<string> {
  return within(clock, limitMs, readToken(source), () =>
    Promise.reject(
      new EvenkeelError('unreachable', 'the time limit passed before the token function returned'),
    ),
  );
}
