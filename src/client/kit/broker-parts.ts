import { settingsOf } from '../../../placement/model/broker/broker.ts';
import { strandedText } from '../../../placement/model/broker/reach.ts';
import { withPortOf } from '../../platform/net/address.ts';
import { ResettableTimer } from '../../platform/resettable-timer.ts';
import { firstOf } from '../../platform/text/lists.ts';
import type { Registration } from '../../protocol/index.ts';
import type { BrokerClientHandlers } from '../session/broker-client-options.ts';
import { BrokerClient } from '../session/broker-client.ts';
import { LoadReporter } from '../session/load-reporter.ts';
import { AwakeClock } from '../replica/awake-clock.ts';
import type { ReplicatedBrokerOptions } from './broker-options.ts';
import { Confirmer } from '../replica/confirmer.ts';
import { CopyReporter, type PositionOf } from '../replica/copy-reporter.ts';
import { LinkChecks } from './copy/link-checks.ts';
import { COPY_ADDRESS } from './copy/protocol.ts';
import { DATA_ADDRESS } from './data-api.ts';
import { Discards } from './discards.ts';
import { DATA_TLS_ADDRESS } from './port/data-access.ts';
import type { BrokerPort } from './port/port.ts';
import { Reporter } from '../replica/reporter.ts';
import { stalledAmong, type ServedShards } from './served-shards.ts';
import { ShardKeeper } from './shard-keeper.ts';
import { SpaceReporter } from './space-reporter.ts';
import { StartCheck } from './start-check.ts';
import type { LogId } from './storage/storage.ts';
import type { Store } from './storage/store.ts';
import { adaptStoreCount, storeIdCheck } from '../replica/store-count.ts';
import { membershipHandlers, RENEWAL_WARNING } from '../replica/membership.ts';
import { StoreUpkeep } from './store-upkeep.ts';
import { UncomparedCopies } from '../replica/uncompared.ts';

const BLOCKED_CHECK_MS = 500;

/** What the parts need from the broker that owns them. */
interface Owner {
  readonly store: Store;
  /** The address on which the broker listens. */
  readonly address: string;
  readonly port: BrokerPort;
  readonly served: ServedShards;
  /** Stops the broker at once. */
  readonly fail: (error: unknown) => void;
}

/** The parts of a running replicated broker, wired to each other and to its session with the cluster. */
export class BrokerParts {
  readonly client: BrokerClient;
  readonly keeper: ShardKeeper;
  readonly loads: LoadReporter;
  readonly confirmer: Confirmer;
  readonly uncompared: UncomparedCopies;
  readonly #options: ReplicatedBrokerOptions;
  readonly #owner: Owner;
  readonly #awake: AwakeClock;
  readonly #discards: Discards;
  readonly #reporter: Reporter;
  readonly #copyReporter: CopyReporter;
  readonly #upkeep: StoreUpkeep;
  readonly #checkStoreId: () => void;
  readonly #check: StartCheck;
  readonly #links: LinkChecks;
  /** The brokers that cannot reach this one, as of the last heartbeat. */
  #cutOff: ReadonlySet<string> = new Set();
  #isExiting = false;
  /** A timer that runs while the broker has no lease. */
  readonly #withoutLease: ResettableTimer;
  readonly #unfit = new Set<string>();
  /** The Raft term of the last heartbeat. A new Raft leader must be told everything again. */
  #term = 0;
  #beatAtMs = -Infinity;

  constructor(options: ReplicatedBrokerOptions, owner: Owner) {
    const { id, clock, log, storage } = options;
    const { store, fail } = owner;
    this.#options = options;
    this.#owner = owner;
    store.identity.onRenewal = () => log.warn({}, RENEWAL_WARNING);
    const client = (this.client = this.#newClient());
    this.#awake = new AwakeClock(clock);
    this.#withoutLease = new ResettableTimer(clock);
    this.#discards = new Discards(client, store, options);
    this.#check = new StartCheck(storage.runningCheck?.() ?? null, () => this.keeper.led.values(), fail);
    this.#links = new LinkChecks({
      self: id,
      clusterId: options.clusterId,
      clock: this.#awake,
      log,
      view: client.view,
      netTo: (broker) => owner.port.netTo(broker, 'check'),
      incarnation: () => client.incarnation,
      onNews: () => client.beatNow(),
    });
    this.uncompared = new UncomparedCopies(id, store.identity.stoppedCleanly);
    this.keeper = this.#newKeeper();
    const { led, reads } = this.keeper;
    this.#reporter = new Reporter(client, clock, led);
    this.#copyReporter = new CopyReporter(client, () => positionsIn(store.records));
    this.confirmer = new Confirmer(client, clock, led);
    this.#upkeep = new StoreUpkeep({ id, clock, client, storage, store, led, reads, onFailure: fail });
    this.#checkStoreId = storeIdCheck(id, client, store.identity, fail);
    this.loads = new LoadReporter({
      clock,
      served: () =>
        owner.served
          .list()
          .map((each) => ({ shard: each.log.shard, leadership: each, sizeBytes: each.log.sizeBytes })),
      send: (loads) => client.reportLoads(loads),
      onRefused: ({ code, message }) => log.warn({ code }, `loads are not reported: ${message}`),
    });
  }

  noteUnleased(log: LogId): void {
    this.#owner.store.catalog.noteUnleased(this.client.view, log);
  }

  /**
   * Refuses further requests, and lets each leader resign that would leave no copy in sync behind. Returns whether
   * every append has its answer, and the cluster knows of every resignation.
   */
  readonly quiesce = (): boolean => {
    const isFirst = !this.#isExiting;
    this.#isExiting = true;
    const resigning = [...this.keeper.led].filter(([, led]) => led.isResigning);
    if (isFirst) for (const [shard] of resigning) this.#reporter.changed(shard);
    return this.#owner.served.quiesce() && resigning.length === 0;
  };

  /** Warns of the shards that nobody can serve once this broker has stopped, if others cannot reach it. */
  warnOfStranded(): void {
    const alone = [...this.keeper.led.values()].filter(
      ({ row, hasResigned }) => !hasResigned && row.inSync.length === 1,
    );
    if (this.#cutOff.size === 0 || alone.length === 0) return;
    const shards = firstOf(alone.map(({ row }) => row.name ?? row.shard));
    this.#options.log.warn({ shards: alone.length }, strandedText(this.#options.id, shards));
  }

  close(): void {
    this.client.stop();
    this.#links.close();
    this.keeper.close();
    this.#awake.close();
    this.#withoutLease.clear();
    this.loads.close();
  }

  readonly #endBlockedAppends = (): void => {
    this.#owner.served.endBlockedAppends();
    this.#withoutLease.set(this.#endBlockedAppends, BLOCKED_CHECK_MS);
  };

  /** Does the work that grows with the number of shards. Reads may ask for many heartbeats a second, and those do not repeat it. */
  #beat(term: number, loadReportMs: number | undefined, checkAwaited: boolean): void {
    const nowMs = this.#options.clock.now();
    const isNewTerm = term !== this.#term;
    if (!isNewTerm && nowMs - this.#beatAtMs < this.client.heartbeatMs / 2) return;
    this.#beatAtMs = nowMs;
    this.#term = term;
    this.#reporter.beat(isNewTerm);
    this.#copyReporter.beat(isNewTerm);
    this.confirmer.beat();
    this.loads.beat(loadReportMs);
    this.#discards.beat();
    this.#upkeep.beat();
    this.#check.beat(checkAwaited);
  }

  #noteCutOff(brokers: readonly string[]): void {
    if (this.#cutOff.size === 0 && brokers.length > 0)
      this.#options.log.warn(
        { brokers },
        'other brokers cannot reach this one, so it may have to give up its leaderships',
      );
    this.#cutOff = new Set(brokers);
  }

  #warnOfUnfit(broker: string): void {
    if (this.#unfit.has(broker)) return;
    this.#unfit.add(broker);
    this.#options.log.warn({ broker }, 'a broker cannot copy trimmed logs: it needs a storage with trim');
  }

  #newClient(): BrokerClient {
    const { clusterId, net, controlNet = net, clock, random, endpoints, token } = this.#options;
    const { store, address } = this.#owner;
    const space = new SpaceReporter(this.#options, () => this.#upkeep.reportFull());
    return new BrokerClient({
      net: controlNet,
      clock,
      random,
      endpoints,
      token,
      clusterId,
      nonExclusive: true,
      confirmsReads: this.#options.confirmsReads,
      lostLeaders: () => this.keeper.lostLeaders(),
      reportDeath: this.#options.reportDeath ?? true,
      unserved: () => stalledAmong(this.keeper.led, space.fullForMs()),
      diskSpace: () => space.report(),
      checking: () => this.#check.isRunning,
      certificate: () => this.#owner.port.certificate,
      links: () => this.#links.report(),
      freeBytes: () => this.#options.storage.freeBytes?.() ?? null,
      registration: buildRegistration(this.#options, address),
      store: adaptStoreCount(store, {
        inventory: () => {
          this.keeper.startOver();
          return store.catalog.inventory(this.client.view, store.records);
        },
        keep: (shards) => this.#discards.keepUnclaimed(shards),
        replaced: (ask) => {
          this.keeper.startOver();
          return this.#discards.keepDisplaced(ask);
        },
      }),
      handlers: this.#handlers(),
    });
  }

  #newKeeper(): ShardKeeper {
    const { clusterId, id, copyRate, onOpenedEmpty } = this.#options;
    const { client } = this;
    return new ShardKeeper({
      self: id,
      catalog: this.#owner.store.catalog,
      clusterId,
      netTo: (leader) => this.#owner.port.netTo(leader),
      clock: this.#awake,
      records: this.#owner.store.records,
      discards: this.#discards,
      view: client.view,
      uncompared: this.uncompared,
      copyRate,
      copyBytesPerSecond: this.#options.copyBytesPerSecond,
      space: () => this.#options.storage.space?.(),
      freeing: () => this.#options.storage.freeing?.() ?? null,
      check: this.#check,
      onUnfit: (broker) => this.#warnOfUnfit(broker),
      onLinkTrouble: (leader) => this.#links.suspect(leader),
      onLostChange: () => client.beatSoon(),
      askNodes: (onAnswer) => client.beatSoon(onAnswer),
      standing: () => ({ brokers: client.view.brokers, cutOff: this.#cutOff, isExiting: this.#isExiting }),
      incarnation: () => (client.isViewCurrent ? client.incarnation : null),
      onChange: (shard) => this.#reporter.changed(shard),
      onOpened: (shard) => this.confirmer.opened(shard),
      onOpenedEmpty,
      onFailure: this.#owner.fail,
    });
  }

  #handlers(): BrokerClientHandlers {
    const { id, log, onLease, onTrouble } = this.#options;
    const { store, fail } = this.#owner;
    return {
      onRegistered: (incarnation, resumed) => {
        log.info({ incarnation, resumed }, 'registered');
        this.#beatAtMs = -Infinity;
        if (!resumed) this.keeper.startOver();
      },
      onView: (update) => {
        store.catalog.notice(this.client.view, update);
        this.keeper.update(update);
        this.#checkStoreId();
      },
      onHeartbeat: ({ term, loadReportMs, checkAwaited = false, checkLinks = [], cutOff = [] }) => {
        this.#noteCutOff(cutOff);
        this.#links.ask(checkLinks);
        this.#beat(term, loadReportMs, checkAwaited);
        this.#withoutLease.set(this.#endBlockedAppends, this.client.leaseLeftMs);
        if (this.client.hasLease()) onLease?.();
      },
      ...membershipHandlers({ id, log, onTrouble, fail }),
    };
  }
}

function positionsIn(records: Store['records']): PositionOf {
  let aside: ReadonlySet<string> | undefined;
  return ({ shard, resourceRevision }) => {
    const log = records.get(shard);
    const end = log?.resourceRevision === resourceRevision && !log.isEmpty ? log.end : 0;
    aside ??= new Set(records.dropped.map((each) => `${each.shard} ${each.resourceRevision}`));
    return {
      end,
      lastEpoch: log?.epochBefore(end) ?? 0,
      hasAside: aside.has(`${shard} ${resourceRevision}`),
    };
  };
}

function buildRegistration(options: ReplicatedBrokerOptions, bound: string): Registration {
  const { id, labels, dataApi, advertise, tlsDir, copyTls } = options;
  const address = advertise === undefined ? bound : withPortOf(advertise, bound);
  const addresses = {
    ...options.addresses,
    [COPY_ADDRESS]: address,
    ...(dataApi && (tlsDir === undefined || copyTls === 'accept') && { [DATA_ADDRESS]: address }),
    ...(dataApi && tlsDir !== undefined && { [DATA_TLS_ADDRESS]: address }),
  };
  return { id, addresses, ...settingsOf(options), ...(labels === undefined ? {} : { labels }) };
}
