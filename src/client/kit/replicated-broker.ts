import { settingsOf, type BrokerSettings } from '../../../placement/model/broker/broker.ts';
import { EvenkeelError, type ErrorCode } from '../../errors.ts';
import type { Clock } from '../../platform/clock.ts';
import { logGiveUp } from '../../platform/give-up.ts';
import { CLOSE } from '../../platform/net/close-codes.ts';
import type { Listener, Net, Route } from '../../platform/net/net.ts';
import type { Random } from '../../platform/random.ts';
import type { Registration } from '../../protocol/index.ts';
import { BrokerClient } from '../session/broker-client.ts';
import { LoadReporter } from '../session/load-reporter.ts';
import type { CloseOptions } from '../session/shutdown.ts';
import type { TokenSource } from '../connecting/token-source.ts';
import { AwakeClock } from './awake-clock.ts';
import { Confirmer } from './confirmer.ts';
import { CopyReporter } from './copy-reporter.ts';
import { COPY_ADDRESS, COPY_PATH, COPY_SUBPROTOCOL, MAX_COPY_FRAME_BYTES } from './copy/protocol.ts';
import { CopySource } from './copy/source.ts';
import {
  append,
  checkedPayloads,
  DATA_ADDRESS,
  DATA_PATH,
  DATA_SUBPROTOCOL,
  MAX_DATA_FRAME_BYTES,
  read,
  serveData,
  type Appended,
  type DataHost,
  type ReadResult,
} from './data-api.ts';
import { withPortOf } from '../../platform/net/address.ts';
import type { LedShard } from './led-shard.ts';
import { REPLICA_LAG_MS } from './in-sync.ts';
import { Reporter } from './reporter.ts';
import { ShardKeeper } from './shard-keeper.ts';
import { Catalog } from './storage/catalog.ts';
import type { BrokerStorage } from './storage/storage.ts';
import { openStore, storeCountOf, type Store } from './storage/store.ts';

/** How one replicated broker runs, with every default filled in. */
export interface ReplicatedBrokerOptions extends Partial<BrokerSettings> {
  readonly id: string;
  readonly labels?: Readonly<Record<string, string>> | undefined;
  readonly clusterId: string;
  /** Addresses of one or more nodes of the control plane, `host:port`. */
  readonly endpoints: readonly string[];
  /** Has the role `broker:<id>`. */
  readonly token?: TokenSource | undefined;
  /** Where this broker listens for other brokers and for clients, `host:port`; port 0 takes a free one. */
  readonly listen: string;
  /** Where they reach it, if not at `listen`: `host:port`, or a host with the port that it listens on. */
  readonly advertise?: string | undefined;
  /** Further addresses to register. */
  readonly addresses?: Readonly<Record<string, string>> | undefined;
  /** Whether it serves `/data`. */
  readonly dataApi: boolean;
  readonly storage: BrokerStorage;
  /** Limit for each copy that is not in sync yet, in records a second. */
  readonly copyRate: number;
  /** Records appended to a shard that opens empty, so that a demonstration has something to copy; 0 for none. */
  readonly seedRecords: number;
  readonly net: Net;
  /** Reaches the control plane instead of `net`, for example with TLS. Records always travel over `net`. */
  readonly controlNet?: Net;
  readonly clock: Clock;
  readonly random: Random;
  readonly log: BrokerLog;
  /** Called with each heartbeat that leaves the broker with a lease. */
  readonly onLease?: () => void;
  /** Called when an attempt to connect or register has failed. The broker tries again. */
  readonly onTrouble?: (error: EvenkeelError) => void;
  /**
   * Called once if the broker stops by itself: another process replaced it, the cluster refused its registration for
   * good, or its store failed. It no longer serves or sends anything, but its store may still be closing.
   */
  readonly onStopped?: (reason: Error) => void;
}

/** Where a broker logs. A logger of pino fits. */
export interface BrokerLog {
  info(fields: Readonly<Record<string, unknown>>, message: string): void;
  warn(fields: Readonly<Record<string, unknown>>, message: string): void;
}

/** How often a broker that drains before it leaves asks whether it is empty, ms. */
const LEAVE_POLL_MS = 500;
/** Records a second. */
export const DEFAULT_COPY_RATE = 10_000;

/** The cluster refuses such a registration each time: a person has to change its options or free capacity. */
const PERMANENT_REFUSALS: ReadonlySet<ErrorCode> = new Set([
  'invalid_argument',
  'limit_exceeded',
  'upgrade_required',
  'wrong_cluster',
]);

/**
 * A replicated broker. It keeps its copies in a storage, leads shards under a lease at the newest epoch it has
 * seen, and follows the assignments of the control plane.
 */
export class ReplicatedBroker {
  readonly #options: ReplicatedBrokerOptions;
  readonly #sources = new Set<CopySource>();
  #parts: Parts | null = null;
  #stopping: Promise<void> | undefined;
  #gaveUp: readonly EvenkeelError[] = [];
  #term = 0;
  /** It takes no more requests, and is about to end its lease. */
  #isClosing = false;
  /** The incarnation at which this broker last took a new store id. */
  #renewedAfter = 0;
  #isTidying = false;

  constructor(options: ReplicatedBrokerOptions) {
    this.#options = options;
  }

  /**
   * Opens the storage, listens, and starts to look for the control plane. It does not wait to be registered.
   *
   * @returns the address it listens on, with the port it was given.
   * @throws what the storage throws, `wrong_directory`, `corrupt` or `address_in_use`.
   */
  async start(): Promise<{ readonly address: string }> {
    const { storage, net, listen, dataApi } = this.#options;
    const store = await openStore(storage, this.#options, (error) => this.#fail(error));
    let listener: Listener;
    try {
      listener = await net.listen(listen, {
        routes: { [COPY_PATH]: this.#copies(), ...(dataApi && { [DATA_PATH]: this.#data() }) },
      });
    } catch (error) {
      await store.close();
      throw error;
    }
    this.#parts = this.#assemble(store, listener);
    this.#parts.client.start();
    return { address: listener.address };
  }

  /** Hands its leaderships over, ends its lease and stops. Its copies wait for its return. */
  async close(options: Pick<CloseOptions, 'timeoutMs'> = {}): Promise<void> {
    if (this.#parts === null) return;
    const {
      stillLed,
      leaseEnded,
      gaveUp = [],
    } = await this.#parts.client.close({ ...options, quiesce: this.#quiesce });
    this.#gaveUp = gaveUp;
    for (const error of gaveUp) logGiveUp(this.#options.log, error);
    const level = leaseEnded && stillLed.length === 0 ? 'info' : 'warn';
    this.#options.log[level]({ stillLed: stillLed.length, leaseEnded }, 'shut down');
    await this.stop();
  }

  /** An error for each wait that `close` has given up. It says what was left undone. */
  get gaveUp(): readonly EvenkeelError[] {
    return this.#gaveUp;
  }

  /** Stops without telling the cluster, which moves its leaderships away once its lease ends. */
  async stop(): Promise<void> {
    const parts = this.#parts;
    this.#parts = null;
    if (parts !== null) this.#stopping = this.#stop(parts);
    await this.#stopping;
  }

  async #stop(parts: Parts): Promise<void> {
    parts.client.stop();
    parts.keeper.close();
    parts.awake.close();
    parts.loads.close();
    for (const source of [...this.#sources]) source.close(CLOSE.draining, 'the broker stops');
    await parts.listener.close();
    await parts.store.close();
  }

  /**
   * Hands its leaderships over, leaves the cluster and stops. It keeps asking while its registration lasts.
   *
   * @param options.drain - waits until the cluster has moved every shard away.
   */
  async leave(options: { readonly drain: boolean }): Promise<void> {
    const { clock, log } = this.#options;
    while (this.#parts !== null) {
      try {
        if ((await this.#parts.client.leave(options.drain, { quiesce: this.#quiesce })) === 'left') break;
      } catch (error) {
        if (!options.drain && this.incarnation === null) break;
        log.warn({ error: String(error) }, 'could not ask the cluster to leave; trying again');
      }
      await new Promise<void>((resolve) => clock.setTimeout(resolve, LEAVE_POLL_MS));
    }
    await this.stop();
  }

  /** The number of its current registration; `null` before the first. */
  get incarnation(): number | null {
    return this.#parts?.client.incarnation ?? null;
  }

  /** Whether its lease runs. Without one it serves nothing. */
  get hasLease(): boolean {
    return this.#parts?.client.hasLease() === true;
  }

  /** Returns why it is not ready, or `null` if it has a lease and its copies are in sync. Those that move to it do not count. */
  whyNotReady(): string | null {
    const client = this.#parts?.client;
    if (client?.hasLease() !== true) return 'the broker has no lease';
    if (!client.isViewCurrent) return 'the broker does not know its shards yet';
    const { id } = this.#options;
    const rows = [...client.view.assignments.values()];
    const behind = rows.filter(({ inSync, move }) => !inSync.includes(id) && move?.to !== id);
    return behind.length === 0 ? null : `copies not in sync: ${behind.length} of ${rows.length}`;
  }

  /** Shards that this broker may serve as leader right now. */
  get serving(): readonly string[] {
    return [...(this.#parts?.keeper.led.keys() ?? [])].filter((shard) => this.#mayServe(shard));
  }

  /** Returns the shards that it serves, by their present names. */
  shards(): { readonly shard: string; readonly epoch: number }[] {
    return [...(this.#parts?.keeper.led.values() ?? [])]
      .filter(({ log }) => !this.#isClosing && this.#mayServe(log.shard))
      .map(({ row, epoch }) => ({ shard: row.name ?? row.shard, epoch }));
  }

  /** Appends to the shard with this name, and resolves once the records are acknowledged. */
  async append(name: string, payloads: readonly Uint8Array[]): Promise<Appended> {
    const checked = checkedPayloads(payloads);
    return append(this.#dataHost, this.#idOf(name), checked);
  }

  /** Reads acknowledged records of the shard with this name. */
  async read(name: string, from?: number, limit?: number): Promise<ReadResult> {
    return read(this.#dataHost, this.#idOf(name), { from, limit });
  }

  /** Whether it may acknowledge records of the shard that it has taken: it serves the shard, or drains it. */
  mayAcknowledge(shard: string): boolean {
    return this.#leads(shard, 'active') || this.#leads(shard, 'draining');
  }

  /**
   * The log offsets of this broker's copy of a shard, or `null` if it has none.
   *
   * @returns `end`, the offset after its last record; `acknowledged`, the same for acknowledged records, `null` unless
   * this broker leads the shard.
   */
  offsets(shard: string): { readonly end: number; readonly acknowledged: number | null } | null {
    const log = this.#parts?.store.records.get(shard);
    if (log === undefined) return null;
    return { end: log.end, acknowledged: this.#parts?.keeper.led.get(shard)?.acknowledged ?? null };
  }

  #assemble(store: Store, listener: Listener): Parts {
    const { clusterId, id, net, clock, random, endpoints, copyRate, seedRecords, log } = this.#options;
    store.identity.onRenewal = () =>
      log.warn(
        {},
        'the data directory is older than the one this broker last registered with: it copies all its shards again',
      );
    const client: BrokerClient = new BrokerClient({
      net: this.#options.controlNet ?? net,
      clock,
      random,
      endpoints,
      token: this.#options.token,
      clusterId,
      registration: this.#registration(listener.address),
      store: storeCountOf(store, {
        inventory: () => {
          keeper.startOver();
          return catalog.inventory(store.records);
        },
        keep: async (shards) => {
          log.warn(
            { shards },
            'the restored cluster went on without these copies: they are set aside for good',
          );
          await Promise.all(shards.map((shard) => store.records.removeShard(shard, true)));
        },
      }),
      handlers: {
        onRegistered: (incarnation, resumed) => {
          log.info({ incarnation, resumed }, 'registered');
          if (!resumed) keeper.startOver();
        },
        onView: (update) => {
          keeper.update(update);
          this.#checkStore();
        },
        onHeartbeat: ({ term, loadReportMs }) => {
          reporter.beat(term !== this.#term);
          copyReporter.beat(term !== this.#term);
          confirmer.beat();
          loads.beat(loadReportMs);
          this.#term = term;
          this.#reportDisk(client, keeper);
          this.#tidy(store, catalog);
          if (client.hasLease()) this.#options.onLease?.();
        },
        onRetry: (error) => this.#options.onTrouble?.(error),
        onRefused: (error) => {
          this.#options.onTrouble?.(error);
          // It keeps asking a cluster that went back: health then names it, and it resumes if the newest disks return.
          if (PERMANENT_REFUSALS.has(error.code) && error.data['reason'] !== 'went_back') this.#fail(error);
          else log.warn({ code: error.code }, error.message);
        },
        onReplaced: () =>
          this.#fail(
            new EvenkeelError(
              'stale_incarnation',
              `another process has registered as broker ${id}: stop it, or start this one with an id of its own`,
            ),
          ),
      },
    });
    const catalog = new Catalog(this.#options.storage, client.view);
    const awake = new AwakeClock(clock);
    const keeper = new ShardKeeper({
      self: id,
      clusterId,
      net,
      clock: awake,
      records: store.records,
      view: client.view,
      copyRate,
      seedRecords,
      incarnation: () => (client.isViewCurrent ? client.incarnation : null),
      onChange: (shard) => reporter.changed(shard),
      onOpened: (shard) => confirmer.opened(shard),
      onFailure: (error) => this.#fail(error),
    });
    const reporter = new Reporter(client, clock, keeper.led);
    const copyReporter = new CopyReporter(client, store.records);
    const confirmer = new Confirmer(client, clock, keeper.led);
    const loads = this.#loadReporter(client, keeper);
    return { store, listener, client, keeper, awake, loads };
  }

  #loadReporter(client: BrokerClient, keeper: ShardKeeper): LoadReporter {
    return new LoadReporter({
      clock: this.#options.clock,
      served: () =>
        [...keeper.led]
          .filter(([shard]) => this.#mayServe(shard))
          .map(([shard, led]) => ({ shard, leadership: led, sizeBytes: led.log.sizeBytes })),
      send: (loads) => client.reportLoads(loads),
      onRefused: ({ code, message }) =>
        this.#options.log.warn({ code }, `loads are not reported: ${message}`),
    });
  }

  /** Runs with each heartbeat, so nothing is deleted while the cluster refuses this broker. */
  #tidy({ seen }: Store, catalog: Catalog): void {
    if (this.#isTidying) return;
    this.#isTidying = true;
    const upkeep = async (): Promise<unknown> => this.#options.storage.upkeep?.();
    // The next heartbeat writes the catalog again.
    Promise.all([upkeep(), seen.flush(), catalog.save().catch(() => {})]).then(
      () => (this.#isTidying = false),
      (error: unknown) => this.#fail(error),
    );
  }

  /** A read for followers that hangs blocks appends, so it counts whatever the storage says. */
  #reportDisk(client: BrokerClient, { reads }: ShardKeeper): void {
    const health = this.#options.storage.health?.() ?? 'ok';
    const hangs = reads.takeLongestMs() > REPLICA_LAG_MS;
    // The next heartbeat reports it again.
    client.reportDisk(hangs ? 'failed' : health).catch(() => {});
  }

  #registration(bound: string): Registration {
    const { id, labels, dataApi, advertise } = this.#options;
    const address = advertise === undefined ? bound : withPortOf(advertise, bound);
    const addresses = {
      ...this.#options.addresses,
      [COPY_ADDRESS]: address,
      ...(dataApi && { [DATA_ADDRESS]: address }),
    };
    return { id, addresses, ...settingsOf(this.#options), ...(labels === undefined ? {} : { labels }) };
  }

  /**
   * Copies again if the registration shows no store id: the store is an older copy of itself, or has a twin. No
   * copy in it counts as in sync. With a new store id, later registrations keep what this broker copies from now on.
   */
  #checkStore(): void {
    if (this.#parts === null) return;
    const { client, store } = this.#parts;
    const row = client.view.brokers.get(this.#options.id);
    if (row === undefined || row.incarnation !== client.incarnation || row.storeId !== null) return;
    if (row.incarnation === this.#renewedAfter) return;
    this.#renewedAfter = row.incarnation;
    store.identity.renew().then(
      () => client.registerAgain(),
      (error: unknown) => this.#fail(error),
    );
  }

  #copies(): Route {
    const host = {
      clusterId: this.#options.clusterId,
      led: (shard: string) => this.#parts?.keeper.led.get(shard),
      incarnationOf: (id: string) => this.#parts?.client.view.countsFrom(id) ?? 0,
      ended: (source: CopySource) => this.#sources.delete(source),
    };
    return {
      subprotocols: [COPY_SUBPROTOCOL],
      maxPayloadBytes: MAX_COPY_FRAME_BYTES,
      onConnection: (connection) => this.#sources.add(new CopySource(host, connection)),
    };
  }

  #data(): Route {
    return {
      subprotocols: [DATA_SUBPROTOCOL],
      maxPayloadBytes: MAX_DATA_FRAME_BYTES,
      onConnection: (connection) => serveData(this.#dataHost, connection),
    };
  }

  readonly #dataHost: DataHost = {
    idOf: (name) => this.#idOf(name),
    serve: (shard) => this.#serve(shard),
    mayAcknowledge: (led) =>
      this.#parts?.keeper.led.get(led.log.shard) === led && this.mayAcknowledge(led.log.shard),
    addLoad: (led, bytes) => this.#parts?.loads.add(led, bytes),
  };

  #idOf(name: string): string {
    const row = this.#parts?.client.view.named(name);
    if (row !== undefined) return row.shard;
    throw new EvenkeelError(
      'unavailable',
      `broker ${this.#options.id} has no copy of ${name}; resolve its leader and retry`,
    );
  }

  #serve(shard: string): LedShard {
    const led = this.#parts?.keeper.led.get(shard);
    if (led === undefined || this.#isClosing || !this.#mayServe(shard)) {
      const leader = this.#parts?.client.view.assignments.get(shard)?.leader;
      const message = `broker ${this.#options.id} does not lead ${shard} now; resolve the leader of ${shard} and retry`;
      throw new EvenkeelError('unavailable', message, leader === undefined ? {} : { leader });
    }
    return led;
  }

  readonly #quiesce = (): boolean => {
    this.#isClosing = true;
    return [...(this.#parts?.keeper.led.values() ?? [])].every(({ isIdle }) => isIdle);
  };

  #mayServe(shard: string): boolean {
    return this.#leads(shard, 'active');
  }

  /** Whether it has a lease and a row in this state, at the newest epoch, that is not older than its registration. */
  #leads(shard: string, state: 'active' | 'draining'): boolean {
    if (this.#parts === null) return false;
    const { client, keeper } = this.#parts;
    const row = client.view.assignments.get(shard);
    const led = keeper.led.get(shard);
    return (
      client.hasLease() &&
      client.isViewCurrent &&
      row?.state === state &&
      led !== undefined &&
      !led.isBehind &&
      led.epoch === row.epoch
    );
  }

  /** Stops at once: from this call on the broker acknowledges nothing. */
  #fail(error: unknown): void {
    if (this.#parts === null) return;
    // The failure may also keep the store from closing. The end of the process closes it.
    this.stop().catch(() => {});
    this.#options.onStopped?.(error instanceof Error ? error : new Error(String(error)));
  }
}

interface Parts {
  readonly store: Store;
  readonly listener: Listener;
  readonly client: BrokerClient;
  readonly keeper: ShardKeeper;
  readonly awake: AwakeClock;
  readonly loads: LoadReporter;
}
