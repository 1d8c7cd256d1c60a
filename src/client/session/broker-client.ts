import { stopWaitMsOf } from '../../../placement/model/broker/traits.ts';
import type { DiskHealth, Lifecycle } from '../../../placement/model/index.ts';
import { EvenkeelError } from '../../errors.ts';
import type { Clock } from '../../platform/clock.ts';
import { CLOSE } from '../../platform/net/close-codes.ts';
import { createSystemRandom } from '../../platform/random.ts';
import {
  DEFAULT_FAILOVER_MS,
  JSON_SUBPROTOCOL,
  MSGPACK_SUBPROTOCOL,
  type BrokerAnswers,
  type BrokerPush,
  type CopyAddressMessage,
  type CopyReportMessage,
  type DiscardMessage,
  type KeptMessage,
  type LoadReportMessage,
  type ShardReportMessage,
} from '../../protocol/index.ts';
import { checkedConnecting } from '../connecting/connection-options.ts';
import {
  BROKER_CLIENT_RULES,
  type BrokerClientHandlers,
  type BrokerClientOptions,
} from './broker-client-options.ts';
import { REQUEST_TIMEOUT_MS, SHARDS_PER_REQUEST, type BrokerConnection } from './broker-connection.ts';
import { BrokerView } from './broker-view.ts';
import { copyStateFields } from './copy-states.ts';
import { DeathReporter } from './death-reporter.ts';
import { Heartbeats } from './heartbeats.ts';
import { Lease } from './lease.ts';
import { ReconnectingConnection, type ConnectionFailure } from './reconnecting-connection.ts';
import { LeaseWait } from './lease-wait.ts';
import { Registrar } from './registrar.ts';
import { Shutdown, type Closed, type CloseOptions } from './shutdown.ts';
import { unservedFields } from './unserved-report.ts';

/**
 * A broker's connection to the cluster, through any node. It registers the broker or resumes its
 * registration, sends the heartbeats that keep its lease, and watches its assignments. It redials a lost
 * connection until `stop` is called.
 */
export class BrokerClient {
  readonly view: BrokerView;
  readonly #id: string;
  readonly #seesOtherBrokers: boolean;
  readonly #stopWaitMs: number;
  readonly #isRevivable: boolean;
  readonly #clock: Clock;
  readonly #handlers: BrokerClientHandlers;
  readonly #heartbeatFields: () => object;
  readonly #lease: Lease;
  readonly #link: ReconnectingConnection;
  readonly #registrar: Registrar;
  readonly #leaseWait: LeaseWait;
  readonly #newDeathReporter: () => DeathReporter | undefined;
  #deathReporter: DeathReporter | undefined;
  /** The length of a process stall that cost the lease. It is kept until a heartbeat has reported it. */
  #stall: { stalledMs?: number } = {};
  #failoverMs = DEFAULT_FAILOVER_MS;
  /**
   * The heartbeats of the current connection. It is set exactly while the broker is registered on that
   * connection.
   */
  #heartbeats: Heartbeats | null = null;
  #lifecycle: Lifecycle = 'live';
  #heartbeatMs = 0;

  /** @throws {EvenkeelError} `invalid_argument` for a wrong option or variable. */
  constructor(given: BrokerClientOptions) {
    const connecting = checkedConnecting('BrokerClient', given, BROKER_CLIENT_RULES);
    const { registration, handlers, random = createSystemRandom() } = given;
    const subprotocol = given.encoding === 'json' ? JSON_SUBPROTOCOL : MSGPACK_SUBPROTOCOL;
    this.#id = registration.id;
    this.#stopWaitMs = stopWaitMsOf(registration);
    this.#seesOtherBrokers = given.otherBrokers ?? true;
    this.#isRevivable = given.revivable === true;
    this.#clock = connecting.clock;
    this.#handlers = handlers;
    this.#heartbeatFields = () => ({
      ...unservedFields(given.unserved?.() ?? []),
      ...(given.copyStates && copyStateFields(given.copyStates(), this.isViewCurrent ? this.view : null)),
      ...spaceFields(given.freeBytes?.()),
      ...vitalFields(given),
      ...keyFields(given),
      ...(given.links && { links: given.links() }),
      ...lostFields(given.lostLeaders?.() ?? []),
      ...(given.requests && { requests: given.requests() }),
      ...this.#stall,
    });
    // A worker thread cannot prove its death: its `exit` event, connections and locks end with the thread,
    // while the work of its process may go on.
    const canProveDeath = given.reportDeath === true && connecting.net.lifetime?.isThread !== true;
    const lifetime = canProveDeath ? connecting.net.lifetime : undefined;
    const lockName = [this.#id, ...connecting.endpoints.toSorted()].join();
    this.#newDeathReporter = () =>
      lifetime &&
      new DeathReporter(lifetime, lockName, {
        clock: this.#clock,
        lease: this.#lease,
        link: this.#link,
        registrar: this.#registrar,
        onSurvived: (error) => {
          handlers.onRefused?.(error);
          this.stop();
        },
      });
    this.view = new BrokerView(this.#id);
    this.#lease = new Lease(this.#clock);
    this.#link = new ReconnectingConnection(
      { ...connecting, random, subprotocol },
      {
        onOpen: (connection) => this.#join(connection),
        onPush: (push) => this.#take(push),
        onEnd: () => this.#disconnected(),
        onFailure: (failure) => this.#failed(failure),
      },
    );
    this.#leaseWait = new LeaseWait(this.#clock);
    this.#registrar = new Registrar({
      ...given,
      clock: this.#clock,
      lease: this.#lease,
      leaseWait: this.#leaseWait,
      view: this.view,
      proofs: () => this.#deathReporter?.fields(),
      isCurrent: (connection) => this.#link.current === connection,
      onRegistered: ({ incarnation, revision, lifecycle, heartbeatMs, sharesAddressWith }, resumed) => {
        this.#lifecycle = lifecycle;
        this.#heartbeatMs = heartbeatMs;
        handlers.onRegistered?.(incarnation, resumed, revision);
        if (sharesAddressWith !== undefined) handlers.onSharedAddress?.(sharesAddressWith);
      },
      onEnding: () => handlers.onEnding?.(),
      onReplaced: () => {
        this.stop();
        handlers.onReplaced?.();
      },
      onFatal: (error) => {
        this.stop();
        handlers.onRefused?.(error);
      },
    });
  }

  /** Starts to connect. `onRegistered` reports success. */
  start(): void {
    if (!this.#link.isClosed) this.#deathReporter ??= this.#newDeathReporter();
    this.#link.start();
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
    this.#lease.end();
    this.#link.close('the broker stops');
    this.#deathReporter?.close();
  }

  /** The number of the current registration; `null` before the first. */
  get incarnation(): number | null {
    return this.#registrar.incarnation;
  }

  /**
   * Whether the view has reached the current registration. Until then its rows may be meant for an earlier incarnation, so
   * the broker must neither serve nor confirm them.
   */
  get isViewCurrent(): boolean {
    return this.#registrar.isViewCurrent;
  }

  get lifecycle(): Lifecycle {
    return this.#lifecycle;
  }

  get heartbeatMs(): number {
    return this.#heartbeatMs;
  }

  /** How long the shards of a silent broker wait before they move, under the current lease terms, ms. */
  get failoverMs(): number {
    return this.#failoverMs;
  }

  /** Whether the broker is registered on an open connection. */
  get isReady(): boolean {
    return this.#heartbeats !== null;
  }

  /** Whether the lease allows this process to serve as leader right now. */
  hasLease(): boolean {
    return !this.#link.isClosed && this.#lease.isValid();
  }

  /**
   * Whether the broker may serve the rows with `exclusive: false` right now, with or without a lease. That ends when the
   * cluster ends or refuses its registration, and when the broker stops. It needs the option `nonExclusive`.
   */
  get mayServeWithoutLease(): boolean {
    return this.#registrar.mayServeWithoutLease && !this.#link.isClosed && !this.#lease.isGivenUp;
  }

  /** How much longer the lease lasts unless it is renewed, ms; 0 without one. */
  get leaseLeftMs(): number {
    return this.#link.isClosed ? 0 : this.#lease.leftMs();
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

  /**
   * Reports that this broker is ready to take over shards whose moves to it are staged. It takes at most
   * 1,000 shards.
   */
  async reportPrepared(
    prepared: readonly { readonly shard: string; readonly generation: number }[],
  ): Promise<void> {
    await this.#request('report', { incarnation: this.incarnation, shards: [], prepared });
  }

  /** Registers again. A broker calls this when its store has a new id. */
  registerAgain(): void {
    this.#registrar.startOver();
    this.#link.drop();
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
    if ((this.view.brokers.get(this.#id)?.disk ?? 'ok') === disk) return;
    await this.#request('report', { incarnation: this.incarnation, shards: [], disk });
  }

  /**
   * Asks the cluster about at most 1,000 copies that this broker is about to cut or drop.
   *
   * @returns The shards whose copies the broker must set aside until an operator deletes them.
   */
  async reportDiscards(discards: readonly DiscardMessage[]): Promise<ReadonlySet<string>> {
    const { keep } = await this.#request('report', { incarnation: this.incarnation, shards: [], discards });
    return new Set(keep);
  }

  /** Reports the copies that the broker keeps aside, unless the view shows them already. Call it with every heartbeat. */
  async reportKept(kept: KeptMessage): Promise<void> {
    const textOf = (each?: KeptMessage): string =>
      each?.copies ? [each.copies, each.records, each.unlisted, ...each.shards].join() : '';
    if (textOf(this.view.brokers.get(this.#id)?.kept) === textOf(kept)) return;
    await this.#request('report', { incarnation: this.incarnation, shards: [], kept });
  }

  /**
   * Reports how many records this broker has of shards that no in-sync copy serves, so that an operator can
   * choose a copy to adopt.
   */
  reportCopies(copies: readonly CopyReportMessage[]): Promise<void> {
    return this.#reportList('copies', copies);
  }

  /**
   * Reports where this broker's own copies are reached. Watchers find each address in `copyAddresses` of the shard's row.
   * An unchanged address writes nothing, and a shard without a copy on this broker is skipped.
   *
   * @throws {EvenkeelError} `invalid_argument` for an address of more than 256 bytes, or with control characters.
   */
  reportAddresses(addresses: readonly CopyAddressMessage[]): Promise<void> {
    return this.#reportList('addresses', addresses);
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
    const fields = { incarnation: this.incarnation, drain };
    this.#lifecycle = drain ? (await this.#request('leave', fields)).lifecycle : 'left';
    if (this.#lifecycle === 'left') this.#lease.end();
    return this.#lifecycle;
  }

  /** Sends the next heartbeat at once, because the cluster should not wait for what it says. */
  beatNow(): void {
    this.#heartbeats?.beatNow();
  }

  /**
   * Sends a heartbeat within 50 ms, which all callers share. If the cluster accepts it, `onAnswer` is called: this broker had then
   * not been declared down at some moment after this call.
   */
  beatSoon(onAnswer?: () => void): void {
    this.#heartbeats?.beatSoon(onAnswer);
  }

  /** Tells the cluster whether the shards whose moves wait for running work are idle. */
  async reportWork(
    work: readonly { readonly shard: string; readonly generation: number; readonly isIdle: boolean }[],
  ): Promise<void> {
    await this.#reportList('work', work);
  }

  async #depart(type: 'shutdown' | 'leave', last: object, options: CloseOptions): Promise<Closed> {
    const shutdown = new Shutdown(this.#id, this, this.#clock, {
      seesOtherBrokers: this.#seesOtherBrokers,
      stopWaitMs: this.#stopWaitMs,
    });
    const send =
      <Name extends typeof type>(name: Name, fields: object) =>
      () =>
        this.#request(name, { incarnation: this.incarnation, ...fields });
    const stillLed = await shutdown.handOver(
      (timeoutMs) => send('shutdown', { step: 'stopping', timeoutMs })(),
      options,
    );
    const leaseEnded = await shutdown.endLease(this.#lease, send(type, last));
    const { gaveUp } = shutdown;
    return { stillLed, leaseEnded, ...(gaveUp.length > 0 && { gaveUp }) };
  }

  async #reportList(
    field: 'addresses' | 'copies' | 'loads' | 'work',
    items: readonly object[],
  ): Promise<void> {
    const incarnation = this.incarnation;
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
    const incarnation = this.incarnation;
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
    const connection = this.#link.current;
    if (connection === null || !this.isReady) {
      return Promise.reject(
        new EvenkeelError('unreachable', `cannot send ${type}: the broker is not connected to any node now`),
      );
    }
    return connection.request(type, fields, REQUEST_TIMEOUT_MS);
  }

  async #join(connection: BrokerConnection): Promise<void> {
    const askedAtMs = this.#clock.now();
    const registered = await this.#registrar.register(connection);
    if (this.#link.current !== connection || registered === null) return;
    this.#link.accepted();
    let answers = 0;
    this.#heartbeats = new Heartbeats({
      connection,
      clock: this.#clock,
      lease: this.#lease,
      registered,
      registerMs: this.#clock.now() - askedAtMs,
      fields: () => {
        const fields = { ...this.#heartbeatFields(), ...this.#leaseWait.fields() };
        this.#leaseWait.asked(registered.leaseMs);
        this.#stall = {};
        return fields;
      },
      onStall: (stalledMs) => (this.#stall = { stalledMs }),
      lags: (revision) => this.#isRevivable && this.view.revision < revision,
      onAnswer: (answer) => {
        if (++answers > 1) this.#leaseWait.progressed();
        this.#lifecycle = answer.lifecycle;
        this.#failoverMs =
          ((registered.expiryMs + registered.marginMs) * answer.leaseMs) / registered.leaseMs;
        this.#handlers.onHeartbeat?.(answer);
      },
      onUseless: () => this.#link.drop(),
    });
    this.#heartbeats.start();
    await this.#registrar.storeLineage();
    const { revision } = this.view;
    const from = revision > 0 ? { fromRevision: revision } : {};
    const filter = { broker: this.#id, ...(!this.#seesOtherBrokers && { otherBrokers: false }) };
    await connection.request('watch', { filter, ...from }, REQUEST_TIMEOUT_MS);
  }

  #take(push: BrokerPush): void {
    const update = this.view.take(push);
    if (push.type === 'watch.snapshot' || push.type === 'watch.changes') this.#leaseWait.progressed();
    if (update === null) return;
    if ('revision' in push) this.#registrar.see(push);
    this.#handlers.onView?.(update);
    this.#heartbeats?.viewChanged();
  }

  #disconnected(): void {
    this.#heartbeats?.stop();
    this.#heartbeats = null;
    this.view.interrupt();
  }

  #failed(failure: ConnectionFailure): void {
    const { kind, error } = failure;
    if (kind === 'lost') {
      if (failure.closeCode === CLOSE.replaced) this.#registrar.superseded();
      return;
    }
    if (kind === 'dial' && error.data['refusedCertificate'] === true) this.#registrar.turnedAway();
    const isRefused =
      kind === 'dial' ? error.code === 'unauthenticated' || 'handshake' in error.data : !error.retriable;
    this.#handlers[isRefused ? 'onRefused' : 'onRetry']?.(error);
  }
}

/**
 * Returns the heartbeat's `freeBytes` as a whole number of 0 or more, or leaves it out. A node refuses any
 * other value, which would cost the lease.
 */
function spaceFields(bytes: number | null | undefined): { freeBytes?: number } {
  const freeBytes = Math.max(0, Math.floor(bytes ?? NaN));
  return Number.isSafeInteger(freeBytes) ? { freeBytes } : {};
}

function lostFields(lostLeaders: readonly string[]): object {
  return lostLeaders.length === 0 ? {} : { lostLeaders };
}

function vitalFields(
  given: Pick<BrokerClientOptions, 'diskSpace' | 'certificate' | 'checking' | 'followerWaits'>,
): object {
  const diskSpace = given.diskSpace?.();
  const certificate = given.certificate?.();
  const followerWaits = given.followerWaits?.() ?? [];
  return {
    ...(followerWaits.length > 0 && { followerWaits }),
    ...(diskSpace && { diskSpace }),
    ...(certificate && { certificate }),
    ...(given.checking?.() === true && { checking: true }),
  };
}

function keyFields(
  given: Pick<BrokerClientOptions, 'keyLoads' | 'storeCheck' | 'alarms' | 'unsaved'>,
): object {
  const keyLoads = given.keyLoads?.() ?? [];
  const storeCheck = given.storeCheck?.();
  const alarms = given.alarms?.();
  const unsaved = given.unsaved?.();
  return {
    ...(keyLoads.length > 0 && { keyLoads }),
    ...(storeCheck && { storeCheck }),
    ...(alarms && { alarms }),
    ...(unsaved && { unsaved }),
  };
}
