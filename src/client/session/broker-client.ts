import type { Timer } from '../../platform/clock.ts';
import type { DiskHealth, Lifecycle } from '../../../placement/model/index.ts';
import {
  BROKER_PATH,
  JSON_SUBPROTOCOL,
  MAX_BROKER_PUSH_BYTES,
  MSGPACK_SUBPROTOCOL,
  type BrokerAnswers,
  type BrokerPush,
  type CopyReportMessage,
  type HistoryPosition,
  type Inventory,
  type LoadReportMessage,
  type ShardReportMessage,
} from '../../protocol/index.ts';
import { EvenkeelError } from '../../errors.ts';
import { unawaited } from '../../platform/unawaited.ts';
import { createSystemRandom, type Random } from '../../platform/random.ts';
import { Backoff } from '../../platform/backoff.ts';
import { CLOSE } from '../../platform/net/close-codes.ts';
import { BrokerConnection } from './broker-connection.ts';
import { BROKER_CLIENT_RULES, type BrokerClientOptions } from './broker-client-options.ts';
import { checkedConnecting, type Connecting } from '../connecting/connection-options.ts';
import { BrokerView } from './broker-view.ts';
import { inventoryParts } from './inventory.ts';
import { Lease } from './lease.ts';
import { readToken } from '../connecting/token-source.ts';
import { UnansweredRegistrations } from './unanswered-registrations.ts';
import { Heartbeats } from './heartbeats.ts';
import { Shutdown, type Closed, type CloseOptions } from './shutdown.ts';

const CONNECT_TIMEOUT_MS = 2_000;
const REQUEST_TIMEOUT_MS = 12_000;
/** The waits between attempts to reach a node. */
const BACKOFF = { firstMs: 50, maxMs: 2_000 };
/** The most shards in one report or confirmation. */
const SHARDS_PER_REQUEST = 1_000;

/**
 * A broker's connection to the cluster, through any node. It registers the broker or resumes its registration, sends the
 * heartbeats that keep its lease, and watches its assignments. When a connection is lost it dials again until `stop`.
 */
export class BrokerClient {
  readonly view: BrokerView;
  readonly #options: Omit<BrokerClientOptions, keyof Connecting> & Connecting & { readonly random: Random };
  readonly #lease: Lease;
  #connection: BrokerConnection | null = null;
  #incarnation: number | null = null;
  #lineage: number | null = null;
  /** The newest position that a row came from, in this process or an earlier one with this store. */
  #seen: HistoryPosition | null;
  readonly #unanswered: UnansweredRegistrations;
  #hasRegistered = false;
  #lifecycle: Lifecycle = 'live';
  #heartbeatMs = 0;
  #endpoint: number;
  readonly #backoff = new Backoff(BACKOFF);
  #timer: Timer | null = null;
  #heartbeats: Heartbeats | null = null;
  #ready = false;
  #stopped = false;

  /** @throws {EvenkeelError} `invalid_argument` for a wrong option or variable. */
  constructor(given: BrokerClientOptions) {
    const connecting = checkedConnecting('BrokerClient', given, BROKER_CLIENT_RULES);
    const options = { ...given, ...connecting, random: given.random ?? createSystemRandom() };
    this.#options = options;
    this.view = new BrokerView(options.registration.id);
    this.#seen = options.store?.seen ?? null;
    this.#lease = new Lease(options.clock);
    this.#unanswered = new UnansweredRegistrations(options.clock);
    this.#endpoint = options.random.nextUint32() % options.endpoints.length;
  }

  /** Starts to connect. `onRegistered` reports success. */
  start(): void {
    unawaited(this.#dial());
  }

  /**
   * Shuts down for a restart: hands the leaderships over, ends the lease and disconnects. The copies stay assigned. Keep
   * serving, draining and copying until this resolves, which it does in time even if the cluster is out of reach.
   */
  async close(options: CloseOptions = {}): Promise<Closed> {
    const closed = await this.#depart('shutdown', { step: 'stopped' }, options);
    this.stop();
    return closed;
  }

  /** Disconnects without telling the cluster, which notices the silence later. Prefer `close`. */
  stop(): void {
    this.#stopped = true;
    this.#lease.end();
    this.#clearTimers();
    this.#connection?.close(CLOSE.normal, 'the broker stops');
    this.#connection = null;
    this.#ready = false;
  }

  /** The number of the current registration; `null` before the first. */
  get incarnation(): number | null {
    return this.#incarnation;
  }

  get lifecycle(): Lifecycle {
    return this.#lifecycle;
  }

  get heartbeatMs(): number {
    return this.#heartbeatMs;
  }

  /** Whether the broker is registered on an open connection. */
  get isReady(): boolean {
    return this.#ready;
  }

  /** Whether the lease allows this process to serve as leader right now. */
  hasLease(): boolean {
    return !this.#stopped && this.#lease.isValid();
  }

  /** How much longer the lease lasts unless it is renewed, ms; 0 without one. */
  get leaseLeftMs(): number {
    return this.#stopped ? 0 : this.#lease.leftMs();
  }

  /**
   * Reports the state of shards that this broker leads.
   *
   * @returns a result for each shard, in the order of the request.
   * @throws an `EvenkeelError` if the outcome is not known.
   */
  report(shards: readonly ShardReportMessage[]): Promise<BrokerAnswers['report']['results']> {
    return this.#inParts('report', shards);
  }

  /** Confirms that the broker serves the shards at these generations. Returns a result for each, in order. */
  confirm(
    shards: readonly { readonly shard: string; readonly generation: number }[],
  ): Promise<BrokerAnswers['confirm']['results']> {
    return this.#inParts('confirm', shards);
  }

  /** Registers again. A broker calls this when its store has a new id. */
  registerAgain(): void {
    this.#incarnation = null;
    // The cluster may still count the old session as connected, with the old store id.
    this.#hasRegistered = false;
    this.#lease.end();
    if (this.#connection !== null) this.#drop(this.#connection);
  }

  /**
   * Returns the leader of a shard and its addresses.
   *
   * @param resource - `kind:name`, such as `stream:orders`.
   * @param target - the number of the shard, or a key that belongs to it.
   * @param consistency - `local` returns what the node knows; `linearizable` includes every write acknowledged before.
   * @throws {EvenkeelError} `not_found` if the shard does not exist, `unreachable` while no node is connected.
   */
  resolve(
    resource: string,
    target: { readonly shard: number } | { readonly key: string },
    consistency: 'local' | 'linearizable' = 'local',
  ): Promise<BrokerAnswers['resolve']> {
    return this.#request('resolve', { resource, ...target, consistency });
  }

  /** Reports the health of the broker's disk, unless the view shows it already. Call it with every heartbeat. */
  async reportDisk(disk: DiskHealth): Promise<void> {
    if ((this.view.brokers.get(this.#options.registration.id)?.disk ?? 'ok') === disk) return;
    await this.#request('report', { incarnation: this.#incarnation, shards: [], disk });
  }

  /** Reports how many records this broker has of shards that no copy in sync serves, so that an operator can choose one. */
  reportCopies(copies: readonly CopyReportMessage[]): Promise<void> {
    return this.#reportList('copies', copies);
  }

  /**
   * Reports the traffic and size of shards that this broker leads. Call it every `loadReportMs` of the heartbeats.
   *
   * @throws {EvenkeelError} `invalid_argument` for a value out of range.
   */
  reportLoads(loads: readonly LoadReportMessage[]): Promise<void> {
    return this.#reportList('loads', loads);
  }

  /**
   * Leaves the cluster for good, after a hand-over as in `close`. Other brokers then replace its copies.
   *
   * @param drain - first moves its copies away too: call again until the result is `left`.
   * @returns the broker's lifecycle after the call.
   * @throws {EvenkeelError} `outcome_unknown` if the cluster did not answer.
   */
  async leave(drain: boolean, options: CloseOptions = {}): Promise<Lifecycle> {
    if (!drain && !(await this.#depart('leave', { leaseEnded: true }, options)).leaseEnded)
      throw new EvenkeelError('outcome_unknown', 'the cluster did not confirm that the broker has left');
    const fields = { incarnation: this.#incarnation, drain };
    this.#lifecycle = drain ? (await this.#request('leave', fields)).lifecycle : 'left';
    if (this.#lifecycle === 'left') this.#lease.end();
    return this.#lifecycle;
  }

  async #depart(type: 'shutdown' | 'leave', last: object, options: CloseOptions): Promise<Closed> {
    const shutdown = new Shutdown(this.#options.registration.id, this, this.#options.clock);
    const send = (name: typeof type, fields: object) => () =>
      this.#request(name, { incarnation: this.#incarnation, ...fields });
    const stillLed = await shutdown.handOver(send('shutdown', { step: 'stopping' }), options);
    const leaseEnded = await shutdown.endLease(this.#lease, send(type, last));
    const { gaveUp } = shutdown;
    return { stillLed, leaseEnded, ...(gaveUp.length > 0 && { gaveUp }) };
  }

  async #reportList(field: 'copies' | 'loads', items: readonly object[]): Promise<void> {
    const incarnation = this.#incarnation;
    for (let at = 0; at < items.length; at += SHARDS_PER_REQUEST) {
      const part = items.slice(at, at + SHARDS_PER_REQUEST);
      await this.#request('report', { incarnation, shards: [], [field]: part });
    }
  }

  async #inParts(
    type: 'report' | 'confirm',
    shards: readonly object[],
  ): Promise<BrokerAnswers['report']['results']> {
    const results: BrokerAnswers['report']['results'][number][] = [];
    const incarnation = this.#incarnation;
    for (let at = 0; at < shards.length; at += SHARDS_PER_REQUEST) {
      const part = shards.slice(at, at + SHARDS_PER_REQUEST);
      const answer = await this.#request(type, { incarnation, shards: part });
      results.push(...answer.results);
    }
    return results;
  }

  #request<T extends keyof BrokerAnswers>(
    type: T,
    fields: Readonly<Record<string, unknown>>,
  ): Promise<BrokerAnswers[T]> {
    if (this.#connection === null || !this.#ready) {
      return Promise.reject(
        new EvenkeelError('unreachable', `cannot send ${type}: the broker is not connected to any node now`),
      );
    }
    return this.#connection.request(type, fields, REQUEST_TIMEOUT_MS);
  }

  async #dial(): Promise<void> {
    this.#timer = null;
    const { net, clock, endpoints, encoding } = this.#options;
    const endpoint = endpoints[this.#endpoint++ % endpoints.length] ?? '';
    let connection: BrokerConnection;
    try {
      const socket = await net.connect(endpoint, {
        path: BROKER_PATH,
        subprotocol: encoding === 'json' ? JSON_SUBPROTOCOL : MSGPACK_SUBPROTOCOL,
        maxPayloadBytes: MAX_BROKER_PUSH_BYTES,
        timeoutMs: CONNECT_TIMEOUT_MS,
      });
      connection = new BrokerConnection(socket, clock, {
        onPush: (push) => {
          if (this.#connection === connection) this.#take(push);
        },
        onClose: (code) => {
          if (this.#connection === connection) this.#lost(code);
        },
      });
    } catch (error) {
      if (error instanceof EvenkeelError && 'handshake' in error.data)
        this.#options.handlers.onRefused?.(error);
      else this.#options.handlers.onRetry?.(dialError(endpoint, error));
      this.#scheduleDial();
      return;
    }
    if (this.#stopped) {
      connection.close(CLOSE.normal, 'the broker stops');
      return;
    }
    this.#connection = connection;
    try {
      await this.#join(connection);
    } catch (error) {
      if (this.#connection !== connection) return;
      if (error instanceof EvenkeelError)
        this.#options.handlers[error.retriable ? 'onRetry' : 'onRefused']?.(error);
      this.#drop(connection);
    }
  }

  async #join(connection: BrokerConnection): Promise<void> {
    if (this.#options.token !== undefined) connection.token = await readToken(this.#options.token);
    const registered = await this.#register(connection);
    if (this.#connection !== connection || registered === undefined) return;
    this.#ready = true;
    this.#backoff.reset();
    const { clock, handlers, store } = this.#options;
    const onAnswer = (answer: BrokerAnswers['heartbeat']): void => {
      this.#lifecycle = answer.lifecycle;
      handlers.onHeartbeat?.(answer);
    };
    const onUseless = (): void => this.#drop(connection);
    this.#heartbeats = new Heartbeats({
      connection,
      clock,
      lease: this.#lease,
      registered,
      onAnswer,
      onUseless,
    });
    this.#heartbeats.start();
    if (this.#lineage !== null && this.#lineage !== store?.lineage) await store?.join(this.#lineage);
    const { revision } = this.view;
    const filter = { broker: this.#options.registration.id };
    const from = revision > 0 ? { fromRevision: revision } : {};
    await connection.request('watch', { filter, ...from }, REQUEST_TIMEOUT_MS);
  }

  /** @param inventoryFor the lineage of the restored cluster that has just got the whole inventory */
  async #register(
    connection: BrokerConnection,
    inventoryFor?: number,
  ): Promise<BrokerAnswers['register'] | undefined> {
    const { clusterId, registration, store, handlers } = this.#options;
    const resumes = this.#incarnation;
    if (resumes === null && this.#lease.isGivenUp) throw new Error('a closing broker does not register');
    const counted = resumes === null ? await this.#countStart(connection) : {};
    if (this.#connection !== connection) return;
    const broker = { ...registration, ...counted };
    const lineage = this.#lineage ?? store?.lineage ?? null;
    const fields = {
      ...(clusterId !== undefined && { clusterId }),
      lineage,
      broker,
      ...(resumes !== null && { incarnation: resumes }),
      ...(this.#seen !== null && { seen: this.#seen }),
      ...(inventoryFor !== undefined && { inventoryFor }),
      ...(lineage === null && store?.hasRecords !== undefined && { hasRecords: store.hasRecords }),
    };
    const sentAtMs = resumes === null ? this.#unanswered.sent() : null;
    let answer: BrokerAnswers['register'];
    try {
      answer = await connection.request('register', fields, REQUEST_TIMEOUT_MS);
    } catch (error) {
      const code = error instanceof EvenkeelError ? error.code : null;
      const isRefused = error instanceof EvenkeelError && !error.retriable;
      if (sentAtMs !== null && isRefused) this.#unanswered.answered(sentAtMs);
      if (resumes === null && (code === 'evicted' || code === 'wrong_cluster')) await store?.takeBack();
      const restored = inventoryFor === undefined ? restoredLineage(error) : null;
      if (restored !== null && store?.inventory !== undefined && this.#connection === connection) {
        this.#incarnation = null;
        this.#lease.end();
        await this.#sendInventory(connection, await store.inventory(), lineage);
        return this.#register(connection, restored);
      }
      if (resumes === null && code === 'broker_connected') {
        await store?.takeBack();
        // Before the first registration, the id may belong to the previous process. Without a store id, the other
        // registration may be an earlier one of this process.
        const isReplaced = this.#hasRegistered && broker.storeId !== undefined;
        if (isReplaced && this.#connection === connection) this.#replaced();
      }
      if (resumes === null || this.#connection !== connection) throw error;
      if (code === 'stale_incarnation' && !this.#unanswered.explainOne()) {
        this.#replaced();
        throw error;
      }
      if (code !== 'must_register' && code !== 'stale_incarnation') throw error;
      this.#incarnation = null;
      this.#lease.end();
      return this.#register(connection);
    }
    if (this.#connection !== connection) return;
    if ((answer.lineage ?? lineage) !== lineage) this.#startOver();
    else if (resumes === null) this.#checkNotBehind(answer.revision);
    if (sentAtMs !== null) {
      this.#lease.end();
      this.#unanswered.answered(sentAtMs);
    }
    this.#incarnation = answer.incarnation;
    this.#lineage = answer.lineage;
    this.#hasRegistered = true;
    this.#lifecycle = answer.lifecycle;
    this.#heartbeatMs = answer.heartbeatMs;
    handlers.onRegistered?.(answer.incarnation, resumes !== null, answer.revision);
    return answer;
  }

  async #sendInventory(
    connection: BrokerConnection,
    inventory: Inventory,
    lineage: number | null,
  ): Promise<void> {
    const { registration, store } = this.#options;
    const whose = { broker: registration.id, storeId: store?.storeId, lineage };
    for (const part of inventoryParts(inventory)) {
      const { keep } = await connection.request('inventory', { ...whose, ...part }, REQUEST_TIMEOUT_MS);
      if (keep.length > 0) await store?.keep?.(keep);
    }
  }

  /** A recovery has taken the store over, and its revisions have nothing to do with those seen before. */
  #startOver(): void {
    this.#seen = null;
    this.view.startOver();
  }

  /**
   * Stops for good if a new registration has an older revision than one seen before. A node of a release that ignores
   * `seen` has accepted it, and each further attempt would bring its revision closer to passing for current.
   */
  #checkNotBehind(revision: number): void {
    if (this.#seen === null || revision >= this.#seen.revision) return;
    const { registration, handlers } = this.#options;
    const error = new EvenkeelError(
      'wrong_cluster',
      `broker ${registration.id} has seen revision ${this.#seen.revision}, but this cluster is at revision ${revision}: ` +
        'the cluster went back in time, so the broker keeps its records and stops (docs/guides/backup.md)',
    );
    this.stop();
    handlers.onRefused?.(error);
    throw error;
  }

  async #countStart(connection: BrokerConnection): Promise<{ storeId?: string; starts?: number }> {
    const { registration, store } = this.#options;
    if (store === undefined) return {};
    const fields = { broker: registration.id, storeId: store.storeId };
    try {
      const { starts } = await connection.request('lastStart', fields, REQUEST_TIMEOUT_MS);
      return await store.count(starts);
    } catch (error) {
      if (!(error instanceof EvenkeelError) || error.code !== 'unknown_method') throw error;
      // Such nodes never share a cluster with newer ones, so another endpoint does not help.
      const refusal = new EvenkeelError(
        'upgrade_required',
        'the nodes run release 3a7cf9e, and this broker needs 5ce08ca or later: upgrade the nodes first (docs/guides/upgrade.md)',
      );
      this.stop();
      this.#options.handlers.onRefused?.(refusal);
      throw refusal;
    }
  }

  #take(push: BrokerPush): void {
    const update = this.view.take(push);
    if (update === null) return;
    if ('revision' in push && push.revision > (this.#seen?.revision ?? 0)) {
      const { revision, stamp } = push;
      this.#seen = { revision, ...(stamp !== undefined && { stamp }) };
      this.#options.store?.see?.(this.#seen);
    }
    this.#options.handlers.onView?.(update);
  }

  #lost(code: number): void {
    if (code === CLOSE.replaced) {
      if (!this.#unanswered.explainOne()) {
        this.#replaced();
        return;
      }
      this.#incarnation = null;
      this.#lease.end();
    }
    this.#disconnected();
    this.#scheduleDial();
  }

  #drop(connection: BrokerConnection): void {
    this.#disconnected();
    connection.terminate();
    this.#scheduleDial();
  }

  #disconnected(): void {
    this.#connection = null;
    this.#ready = false;
    this.view.interrupt();
    this.#clearTimers();
  }

  #replaced(): void {
    const connection = this.#connection;
    this.#disconnected();
    this.#stopped = true;
    this.#lease.end();
    connection?.terminate();
    this.#options.handlers.onReplaced?.();
  }

  #scheduleDial(): void {
    if (this.#stopped || this.#timer !== null) return;
    const { clock, random } = this.#options;
    this.#timer = clock.setTimeout(() => unawaited(this.#dial()), this.#backoff.next(random));
  }

  #clearTimers(): void {
    if (this.#timer !== null) this.#options.clock.clearTimeout(this.#timer);
    this.#timer = null;
    this.#heartbeats?.stop();
  }
}

/** Returns the lineage of the cluster if it refuses a registration because it was restored, and wants an inventory. */
function restoredLineage(error: unknown): number | null {
  if (!(error instanceof EvenkeelError) || error.data['reason'] !== 'restored') return null;
  return Number(error.data['lineage']);
}

function dialError(endpoint: string, error: unknown): EvenkeelError {
  if (error instanceof EvenkeelError) return error;
  return new EvenkeelError('unreachable', `cannot connect to ${endpoint}: ${String(error)}`);
}
