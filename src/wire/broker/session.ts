import { hasWorkerLabel } from '../../../placement/model/broker/workers.ts';
import type { Clock } from '../../platform/clock.ts';
import type { Guard, Authorization } from '../../access/index.ts';
import {
  ALL_RESOURCES,
  brokerCodec,
  DEFAULT_FAILOVER_MS,
  type BrokerAnswers,
  type BrokerCodec,
  type BrokerErrorBody,
} from '../../protocol/index.ts';
import {
  reported,
  type AnswerOf,
  type BrokerServices,
  type ControlNode,
  type HeartbeatAnswer,
  type ParamsOf,
  type SessionParams,
} from '../../node/index.ts';
import { quote } from '../../command/index.ts';
import { EvenkeelError } from '../../errors.ts';
import type { Connection } from '../../platform/net/net.ts';
import type { BrokerRow } from '../../state/index.ts';
import { withoutSecrets } from '../../platform/text/secrets.ts';
import { inSeries, type Gate } from '../../platform/semaphore.ts';
import type { FanOut, WatchFilter } from '../../watch/index.ts';
import { sendNodeLists, type NodeLists } from '../follow-nodes.ts';
import { GuardedConnection } from '../guarded-connection.ts';
import { checkWatchStart } from '../watch-start.ts';
import { CLOSE } from '../../platform/net/close-codes.ts';
import { fieldOf, messageOf } from '../../platform/thrown.ts';
import { isAudited, runGuarded } from './guarded.ts';
import type { HeartbeatGatherer } from './heartbeats.ts';
import { readEnvelope, ProtocolFault, type BrokerRequest } from './requests.ts';
import { resolve } from './resolve.ts';
import type { SharedPushes } from './shared-pushes.ts';
import { BrokerWatch } from './watch.ts';
import { checkWorker, isNeeded } from './workers.ts';

/** A node whose log stands still closes a broker's connection at this heartbeat. */
const BEATS_BEFORE_SENT_AWAY = 3;

/** The most requests of one connection without a response. Heartbeats have a limit of their own. */
export const MAX_REQUESTS_IN_FLIGHT = 64;
export const MAX_HEARTBEATS_IN_FLIGHT = 8;
export const MAX_WATCHES = 16;
/** A connection that keeps sending requests but leaves more bytes than this unread is closed. */
export const MAX_UNREAD_ANSWER_BYTES = 64 * 1024 * 1024;
/** How long the Raft leader may take to respond, ms. */
export const LEADER_DEADLINE_MS = 10_000;
/** How long this node may take to reach the revision from which a watch continues, ms. */
const CATCH_UP_MS = 5_000;

export interface SessionHost {
  /**
   * Limit how many snapshots are sent at once. Brokers have a queue of their own, so that a broker, whose
   * lease may depend on its few rows, does not wait behind routers.
   */
  readonly gates: { readonly brokers: Gate; readonly routers: Gate };
  readonly guard: Guard;
  readonly nodeLists?: NodeLists | undefined;
  readonly node: ControlNode;
  readonly clock: Clock;
  readonly fanOut: FanOut;
  readonly shared: SharedPushes;
  readonly heartbeats: HeartbeatGatherer;
  readonly failoverMs: () => number;
  /** Called whenever the connection has registered its broker. */
  registered(session: BrokerSession, broker: string): void;
  /** Called once, when the connection has closed. */
  ended(session: BrokerSession): void;
}

type Request<T extends BrokerRequest['type']> = Extract<BrokerRequest, { type: T }>;

/**
 * One broker's connection, on any node. It checks every field, responds from this node's state where it can, and passes
 * the rest to the Raft leader.
 */
export class BrokerSession {
  readonly #host: SessionHost;
  readonly #connection: Connection;
  readonly #guarded: GuardedConnection;
  readonly #codec: BrokerCodec;
  readonly #watches = new Map<number, Pick<BrokerWatch, 'extend' | 'end'>>();
  #unfollowNodes: (() => void) | undefined;
  #lastWatchId = 0;
  #inFlight = 0;
  #heartbeatsInFlight = 0;
  #beatsLeftBehind = 0;
  /** The broker's identity, once it has registered. */
  #self: SessionParams | null = null;
  #heartbeatMs = 0;
  /** Whether a heartbeat has followed the last `register`. */
  #hasBeaten = false;
  #registering = false;
  /**
   * The position in the cluster's history that the broker gave in its last `register`. It is kept for the
   * inventory that follows a refused registration.
   */
  #seen: Request<'register'>['seen'];
  #closed = false;
  #isClosedByNode = false;
  /**
   * The broker's notice that it is dying. It takes effect only when the broker's side closes the connection,
   * which happens after its exit handlers have run.
   */
  #dying: Request<'dying'> | null = null;

  constructor(host: SessionHost, connection: Connection) {
    this.#host = host;
    this.#connection = connection;
    this.#codec = brokerCodec(connection.subprotocol);
    this.#guarded = new GuardedConnection(connection, host, {
      tokenIn: (frame) => textIn(frame, this.#codec, ({ token }) => token),
      brokerIn: (frame) => textIn(frame, this.#codec, ({ broker }) => fieldOf(broker, 'id') ?? broker),
      onMessage: (frame, authorization) => this.#take(frame, authorization),
      unreadBytes: () => connection.bufferedBytes,
      onEnd: () => this.#ended(),
    });
  }

  /**
   * Closes the connection if its broker has registered again elsewhere. While a registration of this connection is under
   * way it does nothing: the new row may be its own. Importing a row ends no session; the next request gets
   * `must_register`.
   */
  endIfReplaced({ id, incarnation, imported }: BrokerRow): void {
    const self = this.#self;
    if (self?.broker !== id || this.#registering || imported || self.incarnation >= incarnation) return;
    this.close(CLOSE.replaced, `broker ${id} has registered again, as incarnation ${incarnation}`);
  }

  close(code: number, reason: string): void {
    this.#isClosedByNode = true;
    this.#guarded.close(code, withoutSecrets(reason));
  }

  async #take(frame: string | Uint8Array, authorization: Authorization): Promise<void> {
    if (this.#connection.bufferedBytes > MAX_UNREAD_ANSWER_BYTES) {
      this.close(CLOSE.tryLater, 'the broker does not read its responses: connect again');
      return;
    }
    this.#unfollowNodes ??= sendNodeLists(this.#host.nodeLists, this.#connection, authorization, (list) =>
      this.#send({ type: 'nodes', ...list }),
    );
    let envelope: ReturnType<typeof readEnvelope>;
    try {
      envelope = readEnvelope(this.#codec.decode(frame));
    } catch (error) {
      const isNamed = error instanceof ProtocolFault || error instanceof EvenkeelError;
      const why = isNamed ? error.message : 'malformed frame';
      this.close(CLOSE.protocol, why);
      return;
    }
    const { id, type } = envelope;
    const isHeartbeat = type === 'heartbeat';
    const limit = isHeartbeat ? MAX_HEARTBEATS_IN_FLIGHT : MAX_REQUESTS_IN_FLIGHT;
    if ((isHeartbeat ? this.#heartbeatsInFlight : this.#inFlight) >= limit) {
      const message = `${limit} requests of this connection already wait for a response; retry after the next one`;
      if (isAudited(type)) authorization.record({ method: `broker/${type}` }, 'overloaded');
      this.#sendError(id, new EvenkeelError('overloaded', message));
      return;
    }
    await this.#handle(envelope, authorization, isHeartbeat);
  }

  async #handle(
    envelope: ReturnType<typeof readEnvelope>,
    authorization: Authorization,
    isHeartbeat: boolean,
  ): Promise<void> {
    const { id, type } = envelope;
    const { guard, node } = this.#host;
    if (isHeartbeat) this.#heartbeatsInFlight++;
    else this.#inFlight++;
    try {
      const result = await runGuarded(envelope, { guard, node, authorization }, (request) =>
        this.#run(request, authorization),
      );
      this.#send({ id, type: `${type}.ok`, ...result });
    } catch (error) {
      this.#sendError(id, error);
      // The incarnation still belongs to this process, so only a newer connection of the same broker has
      // replaced this one. The close code lets the broker connect again.
      if (isReplaced(error)) this.close(CLOSE.tryLater, 'this broker has opened a newer connection');
    } finally {
      if (isHeartbeat) this.#heartbeatsInFlight--;
      else this.#inFlight--;
    }
  }

  async #run(
    request: BrokerRequest,
    authorization: Authorization,
  ): Promise<NonNullable<BrokerAnswers[keyof BrokerAnswers]>> {
    const { node } = this.#host;
    switch (request.type) {
      case 'register':
        return this.#register({ ...request, ...(isLimited(authorization) && { isLimited: true }) });
      case 'heartbeat':
        return reported(
          this.#heartbeat(request).then((answer) => this.#heed(answer)),
          (ending) => node.activity.emit('heartbeat', ending),
        );
      case 'report':
      case 'confirm':
      case 'leave': {
        const { type, ...fields } = request;
        return this.#ask(`broker.${type}`, { ...fields, ...this.#requireSession(request.incarnation) });
      }
      case 'shutdown':
        return this.#shutdown(request);
      case 'dying':
        this.#requireSession(request.incarnation);
        this.#dying = request;
        return {};
      case 'lastStart':
        return lastStart(node, request);
      case 'inventory': {
        const { type: _type, ...params } = request;
        return this.#ask('broker.inventory', { ...params, ...(this.#seen && { seen: this.#seen }) });
      }
      case 'replaced': {
        const { type: _type, ...params } = request;
        return this.#ask('broker.replaced', params);
      }
      case 'resolve':
        return resolve(node, request);
      case 'watch':
        return this.#watch(request, authorization);
      case 'extendWatch':
        return this.#extendWatch(request, authorization);
      case 'unwatch':
        return this.#unwatch(request.watchId);
    }
  }

  async #register(request: Request<'register'> & { isLimited?: true }): Promise<BrokerAnswers['register']> {
    const { node } = this.#host;
    const { type: _type, clusterId, ...params } = request;
    const { broker } = params;
    if (clusterId !== null && clusterId !== node.clusterId) {
      const message = `this is cluster ${node.clusterId}, not ${quote(clusterId)}: check the endpoints of the broker, and its cluster id`;
      throw new EvenkeelError('wrong_cluster', message);
    }
    if (this.#registering || (this.#self !== null && this.#self.broker !== broker.id)) {
      const message = 'this connection belongs to another broker: open one for each broker';
      throw new EvenkeelError('protocol_error', message);
    }
    this.#registering = true;
    this.#seen = params.seen;
    try {
      if (params.incarnation === null) await checkWorker(node, broker);
      const { session, ...result } = await this.#ask('broker.register', params);
      this.#self = { broker: broker.id, incarnation: result.incarnation, session };
      this.#heartbeatMs = result.heartbeatMs;
      this.#hasBeaten = false;
      if (this.#closed) this.#tellDisconnected();
      else this.#host.registered(this, broker.id);
      return result;
    } finally {
      this.#registering = false;
      const row = node.state.brokers.get(broker.id);
      if (row !== undefined) this.endIfReplaced(row);
    }
  }

  /**
   * Sends the broker to another node if this one's log stands still, because its watch would show no failover. A broker
   * that knows no other node keeps its lease, since it comes back at once and is sent away only now and then.
   */
  #heed({ leftBehind, ...answer }: HeartbeatAnswer): BrokerAnswers['heartbeat'] {
    this.#beatsLeftBehind =
      leftBehind?.includes(this.#host.node.nodeId) === true ? this.#beatsLeftBehind + 1 : 0;
    if (this.#beatsLeftBehind >= BEATS_BEFORE_SENT_AWAY)
      this.close(CLOSE.tryLater, "this node's log stands still: connect to another");
    return answer;
  }

  /**
   * Forwards a heartbeat to the Raft leader. A broker's first heartbeat is not batched, because the broker
   * may have no lease until it is answered. Neither is one that reports trouble.
   */
  #heartbeat({ type: _type, ...fields }: Request<'heartbeat'>): Promise<HeartbeatAnswer> {
    const params = Object.assign(fields, this.#requireSession(fields.incarnation));
    const isFirst = !this.#hasBeaten;
    this.#hasBeaten = true;
    // An earlier heartbeat that still waits for its batch would arrive after this one, and undo its news.
    if (fields.unsaved?.later) this.#host.heartbeats.flush();
    if (isFirst || fields.unserved || fields.unsaved || fields.requests?.failedHops)
      return this.#ask('broker.heartbeat', params);
    const answer = this.#host.heartbeats.send({
      params,
      heartbeatMs: this.#heartbeatMs,
      isConnected: () => !this.#closed,
    });
    if (fields.urgent || fields.copyStates?.[0]?.state === 'failed') this.#host.heartbeats.flush();
    return answer;
  }

  async #shutdown({ step, incarnation, timeoutMs }: Request<'shutdown'>): Promise<BrokerAnswers['shutdown']> {
    const self = this.#requireSession(incarnation);
    const answer = await this.#ask('broker.shutdown', {
      step,
      ...(timeoutMs !== null && { timeoutMs }),
      ...self,
    });
    const { state } = this.#host.node;
    const row = state.brokers.get(self.broker);
    if (step !== 'stopping' || !hasWorkerLabel(row?.labels)) return answer;
    // This node may not have applied the shutdown yet. It cannot tell then whether the broker is needed, and
    // says that it is.
    const knows = row?.incarnation === incarnation && row.shutdown === 'stopping';
    return { ...answer, needed: !knows || isNeeded(state, self.broker) };
  }

  /**
   * Returns the identity with which requests are forwarded to the Raft leader. Throws unless the request
   * names the incarnation that this connection registered.
   */
  #requireSession(incarnation: number): SessionParams {
    if (this.#self === null) {
      throw new EvenkeelError(
        'must_register',
        'this connection has no registered broker: send register first',
      );
    }
    if (incarnation < this.#self.incarnation) {
      const message = `incarnation ${incarnation} is out of date: this connection registered as ${this.#self.incarnation}`;
      throw new EvenkeelError('stale_incarnation', message);
    }
    if (incarnation > this.#self.incarnation) {
      const message = `this connection registered as incarnation ${this.#self.incarnation}, not ${incarnation}`;
      throw new EvenkeelError('invalid_argument', message);
    }
    return this.#self;
  }

  async #watch(request: Request<'watch'>, authorization: Authorization): Promise<BrokerAnswers['watch']> {
    const { node, clock, fanOut, shared, gates } = this.#host;
    const { quota } = authorization;
    if (this.#watches.size >= MAX_WATCHES) {
      const message = `this connection already has ${MAX_WATCHES} watches: end one with unwatch`;
      throw new EvenkeelError('limit_exceeded', message);
    }
    const release = quota.take('watches');
    quota.throttle?.chargeReplay(node.state.revision - (request.fromRevision ?? 0));
    const watchId = ++this.#lastWatchId;
    const failover = (): { failoverMs?: number } => {
      const failoverMs = this.#host.failoverMs();
      return request.resources !== undefined && failoverMs > DEFAULT_FAILOVER_MS ? { failoverMs } : {};
    };
    const filter = { ...filterOf(request), ...(isLimited(authorization) && { otherWorkers: false }) };
    const watch = new BrokerWatch(
      {
        node,
        clock,
        fanOut,
        shared,
        failover,
        gate: inSeries(quota.turns, request.broker === null ? gates.routers : gates.brokers),
        push: (message) => this.#sendFrame(shared.frame(message, this.#codec)),
        unreadBytes: () => this.#connection.bufferedBytes,
        tooSlow: () => this.close(CLOSE.tryLater, 'the broker does not read its watch: connect again'),
      },
      watchId,
      filter,
    );
    // The watch is entered before the wait, so that waiting watches count towards the limit.
    this.#watches.set(watchId, {
      extend: (resources) => watch.extend(resources),
      end() {
        release();
        watch.end();
      },
    });
    try {
      const { fromRevision: revision, stamp } = request;
      if (revision !== null) await checkWatchStart(node, { revision, stamp }, CATCH_UP_MS);
    } catch (error) {
      release();
      this.#watches.delete(watchId);
      throw error;
    }
    if (this.#closed) throw new EvenkeelError('unavailable', 'the connection has closed');
    return {
      watchId,
      revision: watch.start(request.fromRevision),
      ...failover(),
      ...(filter.ownBrokers && { ownBrokers: true }),
    };
  }

  #extendWatch(
    { watchId, resources }: Request<'extendWatch'>,
    { quota }: Authorization,
  ): BrokerAnswers['extendWatch'] {
    const { state } = this.#host.node;
    this.#requireWatch(watchId).extend(resources);
    // For the rate limit, each shard that the node must send counts as one past revision.
    quota.throttle?.chargeReplay(
      resources.reduce((sum, key) => sum + (state.resources.get(key)?.shards ?? 0), 0),
    );
    return {};
  }

  #unwatch(watchId: number): BrokerAnswers['unwatch'] {
    const watch = this.#requireWatch(watchId);
    this.#watches.delete(watchId);
    watch.end();
    return {};
  }

  #requireWatch(watchId: number): Pick<BrokerWatch, 'extend' | 'end'> {
    const watch = this.#watches.get(watchId);
    if (watch === undefined) throw new EvenkeelError('not_found', `this connection has no watch ${watchId}`);
    return watch;
  }

  #ask<K extends keyof BrokerServices>(service: K, params: ParamsOf<K>): Promise<AnswerOf<K>> {
    return this.#host.node.askLeader(service, params, LEADER_DEADLINE_MS);
  }

  #send(message: object): void {
    this.#sendFrame(this.#codec.encode(message));
  }

  #sendFrame(frame: string | Uint8Array): void {
    if (!this.#closed) this.#connection.send(frame);
  }

  #sendError(id: number, error: unknown): void {
    this.#send({ id, type: 'error', error: errorBody(error) });
  }

  #ended(): void {
    this.#closed = true;
    this.#unfollowNodes?.();
    for (const watch of this.#watches.values()) watch.end();
    this.#watches.clear();
    this.#tellDisconnected();
    this.#host.ended(this);
  }

  /**
   * Tells the Raft leader that the connection has closed, so that another process can register the id at
   * once. If the message is lost, the leader notices the silence later.
   */
  #tellDisconnected(): void {
    if (this.#self === null) return;
    const hasDied = this.#dying?.incarnation === this.#self.incarnation;
    this.#ask('broker.disconnected', {
      ...this.#self,
      ...(!this.#isClosedByNode && { byBroker: true, ...(hasDied && { diedOf: this.#dying?.error ?? '' }) }),
    }).catch(() => {});
  }
}

function isLimited({ principal }: Authorization): boolean {
  return principal?.limited !== undefined && principal.role === null;
}

function filterOf({ broker, resources, otherBrokers, ownBrokers, runs }: Request<'watch'>): WatchFilter {
  const hasKeys = resources?.includes(ALL_RESOURCES) === false;
  return {
    ...(broker !== null && { broker }),
    ...(resources && { resources: resources.includes(ALL_RESOURCES) ? 'all' : new Set(resources) }),
    ...(hasKeys && ownBrokers && otherBrokers !== false && { ownBrokers }),
    ...(otherBrokers === false && { otherBrokers }),
    ...(resources && runs && { runs }),
  };
}

/** Returns a text in a frame. A malformed frame yields `null` here, and is refused when it is handled. */
function textIn(
  frame: string | Uint8Array,
  codec: BrokerCodec,
  pick: (fields: Readonly<Record<string, unknown>>) => unknown,
): string | null {
  try {
    const text = pick(readEnvelope(codec.decode(frame)).fields);
    return typeof text === 'string' ? text : null;
  } catch {
    return null;
  }
}

function isReplaced(error: unknown): boolean {
  return error instanceof EvenkeelError && error.data['replaced'] === true;
}

function errorBody(error: unknown): BrokerErrorBody {
  if (!(error instanceof EvenkeelError)) {
    const message = messageOf(error);
    return { code: 'internal', message, retriable: false };
  }
  const { code, message, retriable, data } = error;
  return {
    code,
    message: withoutSecrets(message),
    retriable,
    ...(Object.keys(data).length === 0 ? {} : { data }),
  };
}

/** How long the linearizable read may take, ms. */
const WAIT_MS = 5_000;

/**
 * Returns the number of starts that a broker's store had when it last registered. A store with a lower number
 * is an outdated copy.
 */
async function lastStart(
  node: ControlNode,
  { broker, storeId }: Extract<BrokerRequest, { type: 'lastStart' }>,
): Promise<BrokerAnswers['lastStart']> {
  await node.readBarrier(WAIT_MS);
  const row = node.state.brokers.get(broker);
  return { starts: row?.storeId === storeId ? (row.starts ?? 0) : 0 };
}
