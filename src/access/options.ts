/**
 * The values of `--auth`. `accept` checks credentials, but lets a caller without any do everything, as a step
 * in a rolling change.
 */
export const AUTH_MODES = ['off', 'accept', 'require'] as const;

/** Who may call a node, and how much (docs/guides/secure.md). */
export interface AccessConfig {
  readonly mode: (typeof AUTH_MODES)[number];
  /** The file with the salted hash of the first admin token. */
  readonly adminVerifierFile: string | null;
  readonly jwt: JwtConfig | null;
  /** Whether `/metrics` needs no credentials. */
  readonly openMetrics: boolean;
  /** The most requests a second that one principal may send to this node, or 0 for no limit. */
  readonly requestsPerSecond: number;
  /** The audit log, or `null` for none. `path` is a file, or `-` for standard output. */
  readonly auditLog: { readonly path: string; readonly maxBytes: number } | null;
}

/** Which JWTs a node trusts. */
export interface JwtConfig {
  readonly issuer: string;
  readonly audience: string;
  /** The file or URL of the issuer's JSON Web Key Set, or the URL of its discovery document. */
  readonly keys: string;
  /** The name of the claim with the roles, or a path to it such as `realm_access.roles`. */
  readonly rolesClaim: string;
  /** Rules that give further roles, for issuers whose JWTs cannot name roles themselves. */
  readonly roleMap?: readonly RoleRule[];
}

/** Gives a role to each JWT whose claim equals this value, or is a list that contains it. */
export interface RoleRule {
  /** A name or a path, like `rolesClaim`. */
  readonly claim: string;
  readonly value: string;
  /** A role, or `broker:{CLAIM}` for the broker whose id is the value of that claim. */
  readonly role: string;
}

/** The configuration without access control, in which everybody may do everything. */
export const OPEN_ACCESS: AccessConfig = {
  mode: 'off',
  adminVerifierFile: null,
  jwt: null,
  openMetrics: false,
  requestsPerSecond: 1_000,
  auditLog: null,
};
