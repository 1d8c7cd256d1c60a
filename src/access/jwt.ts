import type * as joseModule from 'jose';
import type { JSONWebKeySet, JWTVerifyGetKey, JWTVerifyOptions, JWTVerifyResult } from 'jose';
import { EvenkeelError } from '../errors.ts';
import { IssuerKeys, type Surroundings } from './jwt-keys.ts';
import { deriveRights } from './jwt-roles.ts';
import type { JwtConfig } from './options.ts';
import { unauthenticated, type Principal } from './principal.ts';

/** By how much the clocks of the issuer and of a node may differ, for `exp` and `nbf`. */
export const JWT_CLOCK_SKEW_MS = 30_000;
const MAX_JWT_CHARS = 16 * 1024;
/** The accepted algorithms, which are all asymmetric signatures (RFC 8725, 3.1). */
const ALGORITHMS = 'RS256 RS384 RS512 PS256 PS384 PS512 ES256 ES384 ES512 EdDSA Ed25519'.split(' ');
/** The form of a valid subject (OpenID Connect Core 1.0, section 2). */
const SUBJECT = /^[ -~]{1,255}$/;
/**
 * The types of JWT that are not for logging in, although an issuer signs them with the same keys (RFC 8725,
 * 3.11).
 */
const NOT_FOR_LOGIN = /^(?:application\/)?(?:logout|secevent|token-introspection)\+jwt$/i;

type Jose = typeof joseModule;

/**
 * Verifies a JWT, and returns its principal. Rejects with `unauthenticated`, or with `unavailable` if the
 * issuer's keys cannot be read.
 */
export type JwtVerifier = (jwt: string) => Promise<Principal>;

/** @throws EvenkeelError `invalid_argument` if the file of keys cannot be read */
export async function createJwtVerifier(config: JwtConfig, around: Surroundings): Promise<JwtVerifier> {
  // `jose` is loaded only here, since most nodes and all other commands do not need it.
  const jose = await import('jose');
  const parse = (text: string): JWTVerifyGetKey => jose.createLocalJWKSet(parseJson(text));
  const keys = await IssuerKeys.open(config.keys, parse, around);
  return async (jwt) => {
    if (jwt.length > MAX_JWT_CHARS) throw unauthenticated(`the JWT has over ${MAX_JWT_CHARS} characters`);
    const checks = {
      issuer: config.issuer,
      audience: config.audience,
      algorithms: ALGORITHMS,
      requiredClaims: ['exp', 'sub'],
      clockTolerance: JWT_CLOCK_SKEW_MS / 1_000,
      currentDate: new Date(around.clock.wallNow()),
    };
    const { payload, protectedHeader } = await verify(jose, jwt, keys, checks).catch((error: unknown) => {
      if (error instanceof EvenkeelError) throw error;
      const why = error instanceof jose.errors.JOSEError ? error.message.slice(0, 120) : 'it is malformed';
      throw unauthenticated(`the JWT is not valid: ${why}`);
    });
    const { sub, exp = 0 } = payload;
    if (typeof sub !== 'string' || !SUBJECT.test(sub)) {
      throw unauthenticated('the subject of the JWT must have 1 to 255 printable ASCII characters');
    }
    if (NOT_FOR_LOGIN.test(String(protectedHeader.typ)))
      throw unauthenticated(`a JWT of the type ${protectedHeader.typ} is not meant for a login`);
    const { sharedRole, ...rights } = deriveRights(payload, config);
    // A shared role becomes part of the name, so that brokers with one service account do not share the
    // limits of one principal.
    const name = sharedRole === null ? `jwt:${sub}` : `jwt:${sub}/${sharedRole}`;
    return { name, ...rights, expiresAtMs: exp * 1_000 + JWT_CLOCK_SKEW_MS, tokenId: null };
  };
}

/** Verifies a JWT. One without `kid` may match several keys, which are then tried in turn. */
async function verify(
  jose: Jose,
  jwt: string,
  keys: IssuerKeys,
  checks: JWTVerifyOptions,
): Promise<JWTVerifyResult> {
  try {
    return await jose.jwtVerify(jwt, (header, token) => keys.find(header, token), checks);
  } catch (error) {
    if (!(error instanceof jose.errors.JWKSMultipleMatchingKeys)) throw error;
    for await (const key of error) {
      try {
        return await jose.jwtVerify(jwt, key, checks);
      } catch (failure) {
        if (!(failure instanceof jose.errors.JWSSignatureVerificationFailed)) throw failure;
      }
    }
    throw new jose.errors.JWSSignatureVerificationFailed();
  }
}

/**
 * Parses a key set. The parser's own error is replaced, since it would quote the text, which may be a secret
 * in the wrong file.
 */
function parseJson(text: string): JSONWebKeySet {
  try {
    return JSON.parse(text) as JSONWebKeySet;
  } catch {
    throw new Error('it is not valid JSON');
  }
}
