import { createHash, timingSafeEqual } from 'node:crypto';
import type { Random } from '../platform/random.ts';

/**
 * Matches a token, `evk_<id>_<secret>`. The prefix lets secret scanners find tokens, and the id is public.
 */
const TOKEN = /^evk_([0-9a-f]{16})_[0-9a-f]{64}$/;
/**
 * Matches a verifier, `sha256:<id>:<salt>:<hash>`. A fast hash is enough, since a secret of 256 random bits
 * cannot be guessed.
 */
const VERIFIER = /^sha256:([0-9a-f]{16}):([0-9a-f]{32}):([0-9a-f]{64})$/;

/**
 * Makes a new token.
 * @param random must be fit for secrets, as `createSystemRandom` is
 * @returns the token for its owner, its public id, and the salted hash by which nodes recognise it
 */
export function mintToken(random: Random): { id: string; token: string; verifier: string } {
  const hex = (words: number): string =>
    Array.from({ length: words }, () => random.nextUint32().toString(16).padStart(8, '0')).join('');
  const id = hex(2);
  const token = `evk_${id}_${hex(8)}`;
  const salt = hex(4);
  return { id, token, verifier: `sha256:${id}:${salt}:${digest(salt, token).toString('hex')}` };
}

/** Returns the id in a token, or `null` if the text is not a token. */
export function idOfToken(token: string): string | null {
  return TOKEN.exec(token)?.[1] ?? null;
}

/** Returns the id of a verifier's token, or `null` if the text is not a verifier. */
export function idOfVerifier(verifier: string): string | null {
  return VERIFIER.exec(verifier)?.[1] ?? null;
}

/** Whether the verifier was made for this token. Compares in constant time. */
export function verifies(verifier: string, token: string): boolean {
  const [, , salt, hash] = VERIFIER.exec(verifier) ?? [];
  if (salt === undefined || hash === undefined) return false;
  return timingSafeEqual(digest(salt, token), Buffer.from(hash, 'hex'));
}

function digest(salt: string, token: string): Buffer {
  return createHash('sha256').update(salt).update(token).digest();
}
