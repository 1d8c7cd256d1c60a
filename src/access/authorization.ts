import type { Clock } from '../platform/clock.ts';
import { quote } from '../command/index.ts';
import { EvenkeelError } from '../errors.ts';
import type { ControlNode } from '../node/index.ts';
import { withoutSecrets } from '../platform/text/secrets.ts';
import type { AuditedRequest, AuditLog } from './audit.ts';
import type { FailedLogin } from './failed-logins.ts';
import { covers, limitedFor, type Reach } from './limited-role.ts';
import { ANONYMOUS, grants, unauthenticated, type Need, type Principal } from './principal.ts';
import { noQuota, type Quota } from './quota.ts';
import type { TokenKeeper } from './token-keeper.ts';

/**
 * A denial is charged to the rate limit as this many requests, since it writes to the audit log whatever the
 * role.
 */
const DENIAL_COST = 20;

/** The outcome of a login, for one WebSocket or one HTTP request. Every request goes through `require`. */
export interface Authorization {
  /** The caller, or `null` if the login failed. */
  readonly principal: Principal | null;
  readonly quota: Quota;
  /** Returns the error that refuses all of the caller's requests now, or `null`. */
  refusal(): EvenkeelError | null;
  /**
   * Lets a request through, or records its denial and throws.
   * @param reach Returns the resources that the request touches. It is called only for a limited role.
   * Without it, the request concerns the whole cluster.
   * @throws EvenkeelError The refusal, or `permission_denied` with the missing role in `data.role`
   */
  require(need: Need, request: AuditedRequest, reach?: () => Reach): void;
  /**
   * Whether this node is behind the log, and so may not know of a revocation. If so, a write must first pass
   * `readBarrier`.
   */
  mayBeRevoked(): boolean;
  /** Waits like `ControlNode.readBarrier`, and rejects if the credentials have lapsed by then. */
  readBarrier(deadlineMs: number): Promise<void>;
  /** Records a write in the audit log. `result` is `ok`, or the code of its error. */
  record(request: AuditedRequest, result: string, revision?: number): void;
  /** Call this once, when the connection or the request has ended. */
  close(): void;
}

/** What the authorizations of one node share. */
export interface AuthorizationHost {
  readonly node: ControlNode;
  readonly clock: Clock;
  readonly tokens: TokenKeeper;
  readonly audit: AuditLog;
  onDenied(code: string): void;
}

/** Returns the error for a principal whose credentials were revoked or have expired, or `null`. */
export function checkLapse(
  { tokenId, expiresAtMs }: Principal,
  host: AuthorizationHost,
): EvenkeelError | null {
  if (tokenId !== null && host.tokens.isRevoked(tokenId)) return unauthenticated('the token was revoked');
  if (expiresAtMs === null || host.clock.wallNow() < expiresAtMs) return null;
  return unauthenticated(`the credentials expired at ${new Date(expiresAtMs).toISOString()}: get new ones`);
}

export function grantedAuthorization(
  host: AuthorizationHost,
  {
    principal,
    address,
    quota,
    close,
  }: { principal: Principal; address: string; quota: Quota; close: () => void },
): Authorization {
  const { node, tokens, audit } = host;
  const record: Authorization['record'] = (request, result, revision = node.state.revision) =>
    audit.record({
      method: request.method,
      params: request.params,
      principal: principal.name,
      address,
      result,
      revision,
      tokenId: principal.tokenId ?? undefined,
    });
  return {
    principal,
    quota,
    record,
    close,
    refusal: () => checkLapse(principal, host),
    require(need, request, reach) {
      if (principal === ANONYMOUS) return;
      if (principal.tokenId !== null) tokens.noteUse(principal.tokenId);
      const error = checkLapse(principal, host) ?? findDenial(principal, need, request, reach);
      if (error === null) return;
      quota.throttle?.charge(DENIAL_COST);
      host.onDenied(error.code);
      record(request, error.code);
      throw error;
    },
    mayBeRevoked: () => principal.tokenId !== null && !node.raftStatus().ready,
    async readBarrier(deadlineMs) {
      await node.readBarrier(deadlineMs);
      const lapse = checkLapse(principal, host);
      if (lapse !== null) throw lapse;
    },
  };
}

/**
 * Returns an authorization that refuses everything. It audits only its first request, or `connect` if it
 * closes without one.
 */
export function refusedAuthorization(
  { node, audit }: AuthorizationHost,
  {
    error,
    isAudited,
    ...caller
  }: { error: EvenkeelError; principal: string | null; address: string } & FailedLogin,
): Authorization {
  let isDue = isAudited;
  const record = ({ method }: AuditedRequest): void => {
    if (isDue) audit.record({ method, result: error.code, revision: node.state.revision, ...caller });
    isDue = false;
  };
  return {
    principal: null,
    quota: noQuota(),
    record,
    close: () => record({ method: 'connect' }),
    refusal: () => error,
    require(_need, request) {
      record(request);
      throw error;
    },
    mayBeRevoked: () => true,
    readBarrier: () => Promise.reject(error),
  };
}

function findDenial(
  principal: Principal,
  need: Need,
  { method }: AuditedRequest,
  reach: () => Reach = () => null,
): EvenkeelError | null {
  if (grants(principal.role, need)) return null;
  const needed = need === 'any' ? 'a role' : `the role ${need}`;
  const denial = (scope: string): EvenkeelError =>
    new EvenkeelError(
      'permission_denied',
      `${method} needs ${needed}${scope}, but ${rightsText(principal)}`,
      {
        role: withoutSecrets(need),
      },
    );
  const limited = limitedFor(principal, need);
  if (limited.length === 0) return denial('');
  const resources = reach();
  if (resources === null) return denial(' for the whole cluster');
  const other = resources.find((key) => !limited.some((each) => covers(each, key)));
  return other === undefined ? null : denial(` for ${quote(other)}`);
}

function rightsText({ name, role, limited = [] }: Principal): string {
  const all = [
    ...(role === null ? [] : [role]),
    ...limited.map((each) => `${each.role} only for ${each.resources.join(', ')}`),
  ];
  return `${name} has ${all.length === 0 ? 'none' : all.join(' and ')}`;
}
