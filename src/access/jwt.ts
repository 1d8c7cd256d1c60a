import type * as joseModule from 'jose';
import type { JSONWebKeySet, JWTPayload, JWTVerifyGetKey } from 'jose';
import type { Clock } from '../../raft/index.ts';
import { EvenkeelError } from '../errors.ts';
import type { Disk } from '../platform/disk.ts';
import type { Logger } from '../platform/logger.ts';
import { OPERATOR_ROLES, type Role } from '../protocol/index.ts';
import type { JwtConfig } from './options.ts';
import { isRole, unauthenticated, type Principal } from './principal.ts';

/** By how much the clocks of the issuer and of a node may differ, for `exp` and `nbf`. */
export const JWT_CLOCK_SKEW_MS = 30_000;
/** A file of keys is read again after this time, so that keys change without a restart. */
export const KEY_FILE_MAX_AGE_MS = 10_000;
const MAX_JWT_CHARS = 16 * 1024;
/** Signatures by a private key only (RFC 8725, 3.1). */
const ALGORITHMS = 'RS256 RS384 RS512 PS256 PS384 PS512 ES256 ES384 ES512 EdDSA Ed25519'.split(' ');
/** OpenID Connect Core 1.0, section 2. */
const SUBJECT = /^[ -~]{1,255}$/;

type Jose = typeof joseModule;

interface Surroundings {
  readonly clock: Clock;
  readonly disk: Pick<Disk, 'readFile'>;
  readonly logger: Logger;
}

/** Rejects with `unauthenticated`, or with `unavailable` if the issuer's keys cannot be read. */
export type JwtVerifier = (jwt: string) => Promise<Principal>;

/** @throws EvenkeelError `invalid_argument` if the file of keys cannot be read */
export async function createJwtVerifier(config: JwtConfig, around: Surroundings): Promise<JwtVerifier> {
  // Most nodes, and all other commands, never load it.
  const jose = await import('jose');
  const keys = /^https?:\/\//.test(config.keys)
    ? jose.createRemoteJWKSet(new URL(config.keys))
    : await keysOfFile(jose, config.keys, around);
  const keyOf = reportingOutages(jose, keys, around.logger);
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
    const { payload } = await jose.jwtVerify(jwt, keyOf, checks).catch((error: unknown) => {
      if (error instanceof EvenkeelError) throw error;
      const why = error instanceof jose.errors.JOSEError ? error.message.slice(0, 120) : 'it is malformed';
      throw unauthenticated(`the JWT is not valid: ${why}`);
    });
    const { sub, exp = 0 } = payload;
    if (typeof sub !== 'string' || !SUBJECT.test(sub)) {
      throw unauthenticated('the subject of the JWT must have 1 to 255 printable ASCII characters');
    }
    const role = roleIn(payload, config.rolesClaim);
    return { name: `jwt:${sub}`, role, expiresAtMs: exp * 1_000 + JWT_CLOCK_SKEW_MS, tokenId: null };
  };
}

async function keysOfFile(jose: Jose, path: string, { clock, disk }: Surroundings): Promise<JWTVerifyGetKey> {
  const read = async (): Promise<JWTVerifyGetKey> => {
    try {
      const text = Buffer.from((await disk.readFile(path)) ?? []).toString();
      return jose.createLocalJWKSet(JSON.parse(text) as JSONWebKeySet);
    } catch {
      throw new EvenkeelError('invalid_argument', `--jwt-keys: ${path} is not a readable JSON Web Key Set`);
    }
  };
  let last = { keys: read(), atMs: clock.now() };
  await last.keys;
  return async (header, token) => {
    if (clock.now() - last.atMs >= KEY_FILE_MAX_AGE_MS) last = { keys: read(), atMs: clock.now() };
    return (await last.keys)(header, token);
  };
}

/** Keys that cannot be read are not the caller's fault: it may retry. The log gets one line for each outage. */
function reportingOutages({ errors }: Jose, keys: JWTVerifyGetKey, logger: Logger): JWTVerifyGetKey {
  let isOut = false;
  return async (header, token) => {
    try {
      const key = await keys(header, token);
      isOut = false;
      return key;
    } catch (error) {
      if (error instanceof errors.JWKSNoMatchingKey || error instanceof errors.JWKSMultipleMatchingKeys)
        throw error;
      if (!isOut) logger.warn({ error: String(error) }, 'the keys of the JWT issuer cannot be read');
      isOut = true;
      throw new EvenkeelError('unavailable', 'this node cannot read the keys of the JWT issuer; retry later');
    }
  };
}

/** Returns the strongest operator's role in the claim, or else its first broker's role. */
function roleIn(payload: JWTPayload, claim: string): Role | null {
  const inside = (value: unknown, key: string): unknown => (Object(value) as Record<string, unknown>)[key];
  const value = payload[claim] ?? claim.split('.').reduce(inside, payload);
  const named: unknown[] = typeof value === 'string' ? value.split(' ') : Array.isArray(value) ? value : [];
  const roles = named.filter((each) => typeof each === 'string').filter(isRole);
  return OPERATOR_ROLES.findLast((role) => roles.includes(role)) ?? roles[0] ?? null;
}
