import type { Clock } from '../platform/clock.ts';
import { ResettableTimer } from '../platform/resettable-timer.ts';
import type { Random } from '../platform/random.ts';
import { EvenkeelError } from '../errors.ts';
import type { ControlNode } from '../node/index.ts';
import type { Logger } from '../platform/logging/logger.ts';
import type { Handshake } from '../platform/net/net.ts';
import { AuditLog, type AuditSink } from './audit.ts';
import { readCredentials, type Credentials } from './credentials.ts';
import { FailedLogins } from './failed-logins.ts';
import { MAX_IDS, principalFor } from './id-prefix.ts';
import type { JwtVerifier } from './jwt.ts';
import type { AccessConfig } from './options.ts';
import {
  grantedAuthorization,
  checkLapse,
  refusedAuthorization,
  type Authorization,
  type AuthorizationHost,
} from './authorization.ts';
import { ANONYMOUS, unauthenticated, type Principal } from './principal.ts';
import { noQuota, PrincipalQuota } from './quota.ts';
import { TokenKeeper } from './token-keeper.ts';
import { mintToken } from './token.ts';

/** How often open connections are checked for credentials that were revoked or have expired. */
const CHECK_MS = 250;
/** Every this many checks, the guard also writes the tokens' last uses, and forgets idle quotas. */
const CHECKS_PER_UPKEEP = 20;

export interface GuardOptions {
  readonly config: AccessConfig;
  readonly node: ControlNode;
  readonly clock: Clock;
  readonly random: Random;
  readonly logger: Logger;
  /** Returns the present hash of the first admin token. */
  readonly adminVerifier?: () => string;
  readonly verifyJwt?: JwtVerifier;
  readonly auditSink?: AuditSink;
  /** The principal for callers that need no login. By default such a caller may do everything. */
  readonly anonymous?: Principal;
}

/** Decides who a caller is, for all surfaces of one node, and ends connections whose credentials lapse. */
export class Guard {
  readonly config: AccessConfig;
  readonly audit: AuditLog;
  /** Totals for metrics: logins by kind, denials by code, requests by the limit that they met, brokers' requests by type. */
  readonly counts = {
    logins: new Map<string, number>(),
    denied: new Map<string, number>(),
    routine: new Map<string, number>(),
    limited: new Map<string, number>(),
  };
  readonly #options: GuardOptions;
  readonly #host: AuthorizationHost;
  readonly #failed: FailedLogins;
  readonly #quotas = new Map<string, PrincipalQuota>();
  /** For each credential with a prefix of ids, the names of its workers that have a quota. */
  readonly #ids = new Map<string, Set<string>>();
  readonly #open = new Map<Authorization, (lapse: EvenkeelError) => void>();
  readonly #timer: ResettableTimer;

  constructor(options: GuardOptions) {
    const { config, node, clock, logger, adminVerifier = null, auditSink: sink = null } = options;
    this.#options = options;
    this.#timer = new ResettableTimer(options.clock);
    this.config = config;
    this.audit = new AuditLog({ nodeId: node.nodeId, clock, logger, sink });
    this.#failed = new FailedLogins(clock);
    const tokens = new TokenKeeper(node, clock, adminVerifier);
    this.#host = { node, clock, tokens, audit: this.audit, onDenied: (code) => this.count('denied', code) };
  }

  start(): void {
    this.#options.node.serve('node.audit', async (params) => ({ lines: this.audit.tail(params) }));
    if (this.config.mode !== 'off') this.#check(0);
  }

  stop(): void {
    this.#timer.clear();
  }

  count(total: keyof Guard['counts'], key: string): void {
    this.counts[total].set(key, (this.counts[total].get(key) ?? 0) + 1);
  }

  mintToken(): ReturnType<typeof mintToken> {
    return mintToken(this.#options.random);
  }

  /**
   * Reads a caller's credentials.
   * @param from The handshake, or only the address if the connection has none.
   */
  credentialsOf(from: Handshake | string): Credentials {
    if (typeof from === 'string') return { address: from, token: null, certified: null };
    return readCredentials(from, this.#options.node.clusterId);
  }

  needsLogin({ token, certified }: Credentials): boolean {
    const { mode } = this.config;
    return mode === 'require' || (mode === 'accept' && (token ?? certified) !== null);
  }

  /** Returns the authorization of a caller that needs no login. */
  waive({ address }: Credentials): Authorization {
    this.count('logins', ANONYMOUS.name);
    const { anonymous: principal = ANONYMOUS } = this.#options;
    return grantedAuthorization(this.#host, { principal, address, quota: noQuota(), close() {} });
  }

  /**
   * Checks credentials. After a failure it resolves with a delay, and with an authorization that refuses
   * everything.
   * @param onLapse Is called if the credentials are revoked or expire before the authorization is closed.
   */
  async login(credentials: Credentials, onLapse: (lapse: EvenkeelError) => void): Promise<Authorization> {
    const { address } = credentials;
    let principal: Principal | null = null;
    try {
      principal = await this.#identify(credentials);
      const authorization = this.#grant(principal, address);
      this.#open.set(authorization, onLapse);
      this.count('logins', principal.name.slice(0, principal.name.indexOf(':')));
      return authorization;
    } catch (error) {
      if (!(error instanceof EvenkeelError)) throw error;
      if (error.code === 'unauthenticated') this.count('denied', error.code);
      const failure = await this.#failed.add(address);
      return refusedAuthorization(this.#host, {
        error,
        principal: principal?.name ?? null,
        address,
        ...failure,
      });
    }
  }

  /**
   * Exchanges the authorization of a credential with a prefix of ids for that of one id. It stays as it is if its prefix does
   * not have that id.
   */
  narrow(shared: Authorization, id: string, address: string): Authorization {
    const onLapse = this.#open.get(shared);
    const principal = shared.principal && principalFor(shared.principal, id);
    if (principal === null || onLapse === undefined) return shared;
    const { name: credential } = shared.principal!;
    const ids = this.#ids.getOrInsert(credential, new Set());
    shared.close();
    try {
      if (ids.size >= MAX_IDS && !ids.has(principal.name)) {
        this.count('limited', 'ids');
        const message = `${credential} already serves ${MAX_IDS} ids on this node: give further workers another token`;
        throw new EvenkeelError('overloaded', message, { limit: 'ids' });
      }
      const authorization = this.#grant(principal, address);
      ids.add(principal.name);
      this.#open.set(authorization, onLapse);
      return authorization;
    } catch (error) {
      if (!(error instanceof EvenkeelError)) throw error;
      return refusedAuthorization(this.#host, {
        error,
        principal: principal.name,
        address,
        failures: 0,
        isAudited: false,
      });
    }
  }

  async #identify({ token, certified }: Credentials): Promise<Principal> {
    const { verifyJwt } = this.#options;
    if (token !== null) {
      return verifyJwt !== undefined && token.includes('.')
        ? verifyJwt(token)
        : this.#host.tokens.identify(token);
    }
    if (certified !== null) return certified;
    throw unauthenticated(
      'this cluster needs credentials: send a token, or a client certificate with a role',
    );
  }

  #grant(principal: Principal, address: string): Authorization {
    const lapse = checkLapse(principal, this.#host);
    if (lapse !== null) throw lapse;
    const { name } = principal;
    const quota =
      this.#quotas.get(name) ??
      new PrincipalQuota(name, {
        clock: this.#options.clock,
        perSecond: this.config.requestsPerSecond,
        onLimit: (limit) => this.count('limited', limit),
      });
    this.#quotas.set(name, quota);
    const release = quota.take('connections');
    const close = (): void => {
      release();
      this.#open.delete(authorization);
    };
    const authorization = grantedAuthorization(this.#host, { principal, address, quota, close });
    return authorization;
  }

  #check(round: number): void {
    const { logger } = this.#options;
    this.#timer.set(() => this.#check(round + 1), CHECK_MS);
    for (const [authorization, onLapse] of this.#open) {
      const lapse = authorization.refusal();
      if (lapse === null) continue;
      this.#open.delete(authorization);
      onLapse(lapse);
    }
    for (const quota of this.#quotas.values()) quota.dropSlowReaders();
    if (round % CHECKS_PER_UPKEEP !== 0) return;
    for (const [name, quota] of this.#quotas) if (quota.isIdle) this.#quotas.delete(name);
    for (const [credential, ids] of this.#ids) {
      for (const name of ids) if (!this.#quotas.has(name)) ids.delete(name);
      if (ids.size === 0) this.#ids.delete(credential);
    }
    this.#host.tokens.flush().catch((error: unknown) => {
      logger.debug({ error: String(error) }, 'could not update the tokens; the node tries again');
    });
  }
}
