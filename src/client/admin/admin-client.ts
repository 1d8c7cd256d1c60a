import type { Clock } from '../../platform/clock.ts';
import { BAD_LINK, EvenkeelError, type ErrorCode } from '../../errors.ts';
import type { Net } from '../../platform/net/net.ts';
import { Backoff } from '../../platform/backoff.ts';
import { sleep } from '../../platform/waits.ts';
import { VERSION } from '../../version.ts';
import { joinFailures, RpcLink, type AdminAnswer } from './admin-link.ts';
import { isWrite, type AdminArguments, type AdminMethod, type AdminResult } from './admin-methods.ts';
import {
  checkedConnecting,
  CONNECTION_RULES,
  type ConnectionOptions,
} from '../connecting/connection-options.ts';
import { CHECK_MS, Endpoints } from '../connecting/endpoints.ts';
import { DURATION, type Rules } from '../connecting/option-checks.ts';
import { SingleFlight } from './single-flight.ts';
import { readTokenWithin, type TokenSource } from '../connecting/token-source.ts';

/** How long one node may take to accept a connection, ms. */
const CONNECT_TIMEOUT_MS = 2_000;
/** How long after the call's deadline the client still waits for the node's own answer, ms. */
const ANSWER_GRACE_MS = 500;
/**
 * The longest deadline that a node accepts, ms. A call with a longer time limit is split into several tries.
 */
const MAX_DEADLINE_MS = 60_000;
const BACKOFF = { firstMs: 50, maxMs: 500 };
/** How long a call may take with its retries unless the client is given another time, ms. */
export const DEFAULT_CALL_TIMEOUT_MS = 10_000;

/** The options of an `AdminClient`. */
export interface AdminClientOptions extends ConnectionOptions {
  /** How long one call may take with its retries, ms. 10,000 by default. */
  readonly timeoutMs?: number | undefined;
}

const RULES: Rules<AdminClientOptions> = { timeoutMs: DURATION, ...CONNECTION_RULES };

type Params = Readonly<Record<string, unknown>>;

interface Attempt {
  readonly method: AdminMethod;
  readonly params: Params;
  readonly expiresAt: number;
}

/** What the attempts of one call have shown so far. */
interface CallHistory {
  readonly write: boolean;
  /** Whether some attempt may have taken effect. */
  uncertain: boolean;
  /** Whether a node has said that it has no leader. A balancer may refuse connections for just as long. */
  lackedLeader: boolean;
  tries: number;
  readonly beganAtMs: number;
  /** The endpoints whose nodes do not know the method. */
  readonly withoutMethod: Set<string>;
}

/**
 * Calls the admin methods of a cluster through any of its nodes. If a node fails, the client calls another.
 * Writes belong to a session, so a write that is sent twice takes effect only once.
 *
 * All calls share one connection. A node closes a connection that sends a request while 64 MiB of answers are
 * unread, so give a larger `export` a client of its own.
 *
 * @example
 * const client = new AdminClient({ endpoints: ['127.0.0.1:7401'] });
 * await client.call('broker.drain', { id: 'b2' });
 * client.close();
 */
export class AdminClient {
  readonly #net: Net;
  readonly #clock: Clock;
  readonly #endpoints: Endpoints;
  readonly #givenCount: number;
  readonly #timeoutMs: number;
  readonly #token: TokenSource | undefined;
  readonly #dialing: SingleFlight<RpcLink>;
  readonly #opening: SingleFlight<number>;
  #link: RpcLink | null = null;
  #session: number | null = null;
  #lastRequest = 0;
  #calls = 0;
  /** Whether `close` was called, and no call has begun since. */
  #isClosed = false;

  /** @throws {EvenkeelError} `invalid_argument` for a wrong option or variable. */
  constructor(options: AdminClientOptions = {}) {
    const connecting = checkedConnecting('AdminClient', options, RULES);
    const { net, clock, endpoints, token } = connecting;
    this.#net = net;
    this.#token = token;
    this.#clock = clock;
    this.#endpoints = new Endpoints(connecting);
    this.#givenCount = endpoints.length;
    this.#timeoutMs = options.timeoutMs ?? DEFAULT_CALL_TIMEOUT_MS;
    this.#dialing = new SingleFlight(clock, (expiresAt) => this.#dial(expiresAt));
    this.#opening = new SingleFlight(clock, (expiresAt) => this.#openSession(expiresAt));
  }

  /**
   * Calls one admin method, and calls another node where the first cannot answer.
   *
   * @param method The method's name. Its params and its result are typed by the name.
   * @param params The method's params; they may be left out where the method needs none. A `deadlineMs` above the
   * client's `timeoutMs` gives this call that much time.
   * @returns The method's answer with `revision`, `term` and `leaderId`.
   * @throws {EvenkeelError} With the node's code; `unreachable` if no endpoint can be reached; `deadline_exceeded`
   * with `data.outcome === 'unknown'` if a write was sent and no node said in time whether it took effect.
   * @example
   * await client.call('broker.drain', { id: 'b2' });
   * const { items } = await client.call('shard.list', { leader: 'b2' });
   */
  async call<M extends AdminMethod>(method: M, ...[params]: AdminArguments<M>): Promise<AdminResult<M>> {
    const given: Record<string, unknown> = { ...params };
    const deadlineMs = typeof given['deadlineMs'] === 'number' ? given['deadlineMs'] : 0;
    const expiresAt = this.#clock.now() + Math.max(this.#timeoutMs, deadlineMs);
    this.#isClosed = false;
    this.#calls += 1;
    try {
      // The answer is not validated here. A test checks the nodes' answers against the schemas that these
      // types come from.
      if (method === 'cluster.health')
        return await this.#best({ method, params: given, expiresAt }, isBlindHealth);
      if (method === 'cluster.status')
        return await this.#best({ method, params: given, expiresAt }, isBlindStatus);
      return isWrite(method, given)
        ? await this.#write(method, given, expiresAt)
        : await this.#retry({ method, params: given, expiresAt });
    } finally {
      this.#calls -= 1;
      this.#closeIfDone();
    }
  }

  /**
   * Closes the connection. Calls under way are retried on a new connection, which closes after them. A later
   * call connects again.
   */
  close(): void {
    this.#isClosed = true;
    this.#disconnect();
  }

  #closeIfDone(): void {
    if (this.#isClosed && this.#calls === 0) this.#disconnect();
  }

  #disconnect(): void {
    this.#link?.close();
    this.#link = null;
  }

  /**
   * Asks for a node's own view of the cluster. A node that is cut from the others, or has lost its files, cannot judge the
   * cluster. So its answer is returned only if no other node gives a better one.
   */
  async #best(attempt: Attempt, isBlind: (answer: AdminAnswer) => boolean): Promise<AdminAnswer> {
    const first = await this.#retry(attempt);
    let answer = first;
    for (let left = this.#givenCount - 1; left > 0 && isBlind(answer); left -= 1) {
      if (this.#link !== null) this.#moveOn(this.#link);
      try {
        answer = await this.#retry(attempt);
      } catch (error) {
        if (!(error instanceof EvenkeelError)) throw error;
        break;
      }
    }
    return isBlind(answer) && !isFromNodeWithoutFiles(first) ? first : answer;
  }

  async #write(method: AdminMethod, params: Params, expiresAt: number): Promise<AdminAnswer> {
    for (let opened = 0; ; opened += 1) {
      const session = this.#session ?? (await this.#opening.join(expiresAt).catch(nullIfDenied));
      // A caller that may not open a session may not write either. The write is sent all the same, because
      // its denial names the missing role.
      if (session === null) return this.#retry({ method, params, expiresAt });
      const requestId = `${session}:${(this.#lastRequest += 1)}`;
      try {
        return await this.#retry({ method, params: { ...params, requestId }, expiresAt });
      } catch (error) {
        // After `session_expired` on the first try, the request has certainly not run. After a later try it
        // may have, and a new session would run it twice.
        const isExpired = error instanceof EvenkeelError && error.code === 'session_expired';
        if (!isExpired || error.data['tries'] !== 1 || opened > 0) throw error;
        if (this.#session === session) this.#session = null;
      }
    }
  }

  async #openSession(expiresAt: number): Promise<number> {
    const answer = await this.#retry({ method: 'session.open', params: {}, expiresAt });
    const { session } = answer as AdminResult<'session.open'>;
    if (typeof session !== 'number') {
      throw new EvenkeelError('protocol_error', 'the answer to session.open has no session number');
    }
    this.#lastRequest = 0;
    return (this.#session = session);
  }

  async #retry(attempt: Attempt): Promise<AdminAnswer> {
    const history: CallHistory = {
      write: 'requestId' in attempt.params,
      uncertain: false,
      lackedLeader: false,
      tries: 0,
      beganAtMs: this.#clock.now(),
      withoutMethod: new Set(),
    };
    const backoff = new Backoff(BACKOFF);
    for (;;) {
      history.tries += 1;
      const delayMs = backoff.next();
      let link: RpcLink | null = null;
      try {
        link = this.#link?.lost === false ? this.#link : await this.#dialing.join(attempt.expiresAt);
        const answer = await this.#send(link, attempt);
        this.#endpoints.accepted();
        return answer;
      } catch (error) {
        if (!(error instanceof EvenkeelError)) throw error;
        if (this.#handleFailure(error, link, history) === 'retryNow') continue;
        if (attempt.expiresAt - this.#clock.now() <= delayMs) throw conclude(error, history);
      }
      await sleep(this.#clock, delayMs);
    }
  }

  /**
   * Prepares the next attempt of a call, and says when to make it. Throws if another attempt cannot help.
   *
   * @param link The connection over which the call was sent, or `null` if none could be opened.
   */
  #handleFailure(
    error: EvenkeelError,
    link: RpcLink | null,
    history: CallHistory,
  ): 'retryNow' | 'retryLater' {
    if (link !== null) {
      if (UNCERTAIN.has(error.code)) history.uncertain = true;
      if (error.code === 'no_leader') history.lackedLeader = true;
      // A node that is only overloaded still serves, so it is no reason to leave the given endpoints.
      const isSpreadable = error.code === 'overloaded' && this.#givenCount > 1;
      if (isSpreadable || ELSEWHERE.has(error.code) || error.data['reason'] === BAD_LINK) this.#moveOn(link);
      if (error.code === 'unknown_method') {
        // During a rolling upgrade, another node may already know the method.
        if (history.withoutMethod.has(link.endpoint) || this.#givenCount === 1)
          throw conclude(olderNode(error, link.endpoint), history);
        history.withoutMethod.add(link.endpoint);
        this.#moveOn(link);
        return 'retryNow';
      }
    }
    // The node closes the connection after this error. The next connection reads the token again.
    if (error.code === 'unauthenticated') {
      this.#disconnect();
      if (history.tries === 1 && typeof this.#token === 'function') return 'retryNow';
    }
    // If no node listens, the call fails at once. But once a write has been sent, the client keeps trying
    // in order to learn its outcome.
    const isNobodyThere =
      error.code === 'unreachable' && link === null && !history.uncertain && !history.lackedLeader;
    const awaitsCheck = this.#endpoints.mayFindAnother && this.#clock.now() - history.beganAtMs < CHECK_MS;
    if (!error.retriable || (isNobodyThere && !awaitsCheck)) throw conclude(error, history);
    return 'retryLater';
  }

  #send(link: RpcLink, { method, params, expiresAt }: Attempt): Promise<AdminAnswer> {
    const deadlineMs = Math.min(MAX_DEADLINE_MS, Math.max(1, Math.floor(expiresAt - this.#clock.now())));
    return link.request(method, { deadlineMs, ...params }, deadlineMs + ANSWER_GRACE_MS);
  }

  /** Connects to the first endpoint that accepts. Rejects with `unreachable`. */
  async #dial(expiresAt: number): Promise<RpcLink> {
    const token = await this.#readToken(expiresAt);
    const failures: EvenkeelError[] = [];
    // A learned address that has passed its check gets one more dial.
    const count = (): number => this.#givenCount + (this.#endpoints.hasAnother ? 1 : 0);
    while (failures.length < count()) {
      const timeoutMs = Math.min(CONNECT_TIMEOUT_MS, expiresAt - this.#clock.now());
      if (timeoutMs <= 0) break;
      const open = (endpoint: string): Promise<RpcLink> =>
        RpcLink.open(this.#net, this.#clock, endpoint, timeoutMs, token);
      try {
        const link = await this.#endpoints.dial(open, (late) => late.close());
        link.onNodes = (list) => this.#endpoints.learn(list, link.endpoint);
        return (this.#link = link);
      } catch (error) {
        if (!(error instanceof EvenkeelError)) throw error;
        failures.push(error);
      }
    }
    throw joinFailures(failures);
  }

  async #readToken(expiresAt: number): Promise<string | undefined> {
    if (this.#token === undefined) return undefined;
    return await readTokenWithin(this.#token, this.#clock, expiresAt - this.#clock.now());
  }

  #moveOn(failed: RpcLink): void {
    // If the link has been replaced, a concurrent call has already switched to the next endpoint.
    if (failed !== this.#link) return;
    if (!failed.lost && this.#endpoints.count === 1) return;
    failed.retire();
    this.#link = null;
    this.#endpoints.skip();
  }
}

/** The errors after which a write that was sent may or may not have taken effect. */
const UNCERTAIN: ReadonlySet<ErrorCode> = new Set([
  'unreachable',
  'outcome_unknown',
  'deadline_exceeded',
  'unavailable',
]);
/** The errors after which the call is tried on another node. */
const ELSEWHERE: ReadonlySet<ErrorCode> = new Set(['unreachable', 'unavailable', 'no_leader']);

function isBlindHealth(health: AdminAnswer): boolean {
  const { checks, leaderId } = health as AdminResult<'cluster.health'>;
  const missesLeader = checks.some(({ findings }) =>
    findings?.some(({ code, fields }) => code === 'member_unreachable' && fields['member'] === leaderId),
  );
  return (
    missesLeader || isFromNodeWithoutFiles(health) || checks.some(({ name, ok }) => name === 'leader' && !ok)
  );
}

function isBlindStatus(status: AdminAnswer): boolean {
  const { leaderId, members = [] } = status as Partial<AdminResult<'cluster.status'>>;
  return leaderId === null || members.some(({ id, role }) => id === leaderId && role === 'unreachable');
}

function isFromNodeWithoutFiles(answer: AdminAnswer): boolean {
  const { checks = [] } = answer as Partial<AdminResult<'cluster.health'>>;
  return checks.some(
    ({ unknown, findings }) => unknown && findings?.some(({ code }) => code === 'files_lost'),
  );
}

function olderNode({ code, message, data }: EvenkeelError, endpoint: string): EvenkeelError {
  const text = `${message}: it needs nodes of release ${VERSION}, like this client (asked: ${endpoint})`;
  return new EvenkeelError(code, text, data);
}

function nullIfDenied(error: unknown): null {
  if (error instanceof EvenkeelError && error.code === 'permission_denied') return null;
  throw error;
}

function conclude(
  error: EvenkeelError,
  { write, uncertain, tries }: { write: boolean; uncertain: boolean; tries: number },
): EvenkeelError {
  if (write && uncertain && error.retriable) {
    const message = `no node confirmed the write in time, so it may or may not have taken effect: ${error.message}`;
    return new EvenkeelError('deadline_exceeded', message, { ...error.data, outcome: 'unknown', tries });
  }
  // The credentials expired between two tries, so the outcome of the first try cannot be learned.
  const open = write && uncertain && error.code === 'unauthenticated' && { outcome: 'unknown' };
  return new EvenkeelError(error.code, error.message, { ...error.data, ...open, tries });
}
