import * as z from 'zod';
import { MAX_STATE_BYTES } from '../command/index.ts';
import { EvenkeelError } from '../errors.ts';
import { parseBytes } from '../platform/text/byte-sizes.ts';
import { DISCOVERY_PATH, isSafeUrl } from './jwt-keys.ts';
import { parseRoleMap } from './jwt-roles.ts';
import { AUTH_MODES, OPEN_ACCESS, type AccessConfig, type JwtConfig } from './options.ts';

const MIB = 1024 * 1024;

/** Options of `serve`: name, placeholder, description and default. */
export const ACCESS_FLAGS: readonly (readonly [string, string | null, string, string | number | null])[] = [
  [
    'auth',
    'off|accept|require',
    'off, require, or accept to allow clients without credentials; require if TLS, a verifier or JWTs are set up',
    '',
  ],
  ['admin-verifier-file', 'path', 'the hash of the first admin token, from `security init`', ''],
  ['jwt-issuer', 'name', 'accept JWTs with this iss', ''],
  ['jwt-audience', 'name', 'the aud that JWTs must have', ''],
  [
    'jwt-keys',
    'path-or-url',
    "the issuer's JSON Web Key Set; by default the one that the issuer publishes",
    '',
  ],
  ['jwt-roles-claim', 'name', 'the claim with the roles', 'roles'],
  ['jwt-role-map', 'list', 'roles for JWTs by the value of a claim: claim=value=role,...', ''],
  ['open-metrics', null, 'serve /metrics without credentials', null],
  ['audit-log', 'path', 'file for a line on each write and each denial; -: standard output', ''],
  ['audit-log-size', 'size', 'size at which the audit log is rotated', '100MiB'],
  [
    'max-requests-per-second',
    'n',
    'requests a second that this node takes from one principal; 0: no limit',
    OPEN_ACCESS.requestsPerSecond,
  ],
  [
    'max-state-bytes',
    'size',
    'size above which the cluster refuses writes that enlarge the state',
    `${MAX_STATE_BYTES / MIB}MiB`,
  ],
];

const sizeUpTo = (maxBytes: number): z.ZodType<number, string> =>
  z
    .string()
    .transform((text) => parseBytes(text) ?? 0)
    .refine(
      (bytes) => bytes >= MIB && bytes <= maxBytes,
      `it must be a size from 1MiB to ${maxBytes / MIB}MiB`,
    );

export const accessFlags = z.object({
  auth: z.enum(['', ...AUTH_MODES], 'it must be off, accept or require'),
  adminVerifierFile: z.string(),
  jwtIssuer: z.string(),
  jwtAudience: z.string(),
  jwtKeys: z
    .string()
    .refine(
      (text) => !text.includes('://') || isSafeUrl(text),
      'it must be a file, or a URL with https (http only on loopback) and no password',
    ),
  jwtRolesClaim: z.string().min(1, 'it must name a claim'),
  jwtRoleMap: z.string().transform((text, context) => {
    const rules = parseRoleMap(text);
    if (typeof rules !== 'string') return rules;
    context.addIssue({ code: 'custom', message: rules });
    return z.NEVER;
  }),
  openMetrics: z.enum(['true', 'false', '1', '0', '']).transform((text) => text === 'true' || text === '1'),
  auditLog: z.string(),
  auditLogSize: sizeUpTo(100_000 * MIB),
  maxRequestsPerSecond: z
    .string()
    .regex(/^(?:0|[1-9]\d{1,6})$/, 'it must be 0, or a whole number from 10')
    .transform(Number),
  maxStateBytes: sizeUpTo(MAX_STATE_BYTES),
});
type AccessFlags = z.output<typeof accessFlags>;

/**
 * Builds the access configuration from the flags of `serve`.
 * @throws EvenkeelError `invalid_argument` if the options contradict each other
 */
export function buildAccessConfig(flags: AccessFlags, hasTls: boolean): AccessConfig {
  const jwt = jwtOf(flags);
  const hasLogins = jwt !== null || flags.adminVerifierFile !== '';
  if (flags.auth === 'off' && hasLogins) {
    throw new EvenkeelError(
      'invalid_argument',
      '--auth off checks no tokens: use --auth accept, or leave out --admin-verifier-file and --jwt-*',
    );
  }
  return {
    mode: flags.auth || (hasLogins || hasTls ? 'require' : 'off'),
    adminVerifierFile: flags.adminVerifierFile || null,
    jwt,
    openMetrics: flags.openMetrics,
    requestsPerSecond: flags.maxRequestsPerSecond,
    auditLog: flags.auditLog === '' ? null : { path: flags.auditLog, maxBytes: flags.auditLogSize },
  };
}

function jwtOf({
  jwtIssuer: issuer,
  jwtAudience: audience,
  jwtKeys: keys,
  jwtRolesClaim,
  jwtRoleMap: roleMap,
}: AccessFlags): JwtConfig | null {
  if (issuer + audience + keys === '' && roleMap.length === 0) return null;
  const source = keys || (isSafeUrl(issuer) ? issuer.replace(/\/$/, '') + DISCOVERY_PATH : '');
  if (![issuer, audience, source].includes(''))
    return { issuer, audience, keys: source, rolesClaim: jwtRolesClaim, roleMap };
  throw new EvenkeelError(
    'invalid_argument',
    'JWTs need all of --jwt-issuer, --jwt-audience and, unless the issuer is a URL with https, --jwt-keys',
  );
}
