import { withPortOf } from '../../platform/net/address.ts';
import { ResettableTimer } from '../../platform/resettable-timer.ts';
import type { WatchedBroker } from '../../protocol/index.ts';
import type { Confirmer } from '../replica/confirmer.ts';
import type { PositionOf } from '../replica/copy-reporter.ts';
import type { Probed } from '../replica/link-checks.ts';
import { Member, type Layer } from '../replica/member.ts';
import type { BrokerClient } from '../session/broker-client.ts';
import type { LoadReporter } from '../session/load-reporter.ts';
import type { ReplicatedBrokerOptions } from './broker-options.ts';
import { checkLink } from './copy/check-link.ts';
import { COPY_ADDRESS } from './copy/protocol.ts';
import { DATA_ADDRESS } from './data-api.ts';
import { Discards } from './discards.ts';
import type { LedShard } from './led-shard.ts';
import { DATA_TLS_ADDRESS } from './port/data-access.ts';
import type { BrokerPort } from './port/port.ts';
import { stalledAmong, type ServedShards } from './served-shards.ts';
import { ShardKeeper } from './shard-keeper.ts';
import { SpaceReporter } from './space-reporter.ts';
import { StartCheck } from './start-check.ts';
import type { LogId } from './storage/storage.ts';
import type { Store } from './storage/store.ts';
import { StoreUpkeep } from './store-upkeep.ts';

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

/** The parts of a running replicated broker, wired to each other and to its membership of the cluster. */
export class BrokerParts {
  readonly member: Member<LedShard>;
  readonly client: BrokerClient;
  readonly keeper: ShardKeeper;
  readonly loads: LoadReporter;
  readonly confirmer: Confirmer;
  readonly #options: ReplicatedBrokerOptions;
  readonly #owner: Owner;
  readonly #discards: Discards;
  readonly #upkeep: StoreUpkeep;
  readonly #check: StartCheck;
  /** A timer that runs while the broker has no lease. */
  readonly #withoutLease: ResettableTimer;
  readonly #unfit = new Set<string>();

  constructor(options: ReplicatedBrokerOptions, owner: Owner) {
    const { id, clock, storage } = options;
    const { store, fail } = owner;
    this.#options = options;
    this.#owner = owner;
    this.member = this.#newMember();
    const { client, led, loads, confirmer } = this.member;
    this.client = client;
    this.loads = loads;
    this.confirmer = confirmer;
    this.#withoutLease = new ResettableTimer(clock);
    this.#discards = new Discards(client, store, options);
    this.#check = new StartCheck(storage.runningCheck?.() ?? null, () => led.values(), fail);
    this.keeper = this.#newKeeper();
    const { reads } = this.keeper;
    this.#upkeep = new StoreUpkeep({ id, clock, client, storage, store, led, reads, onFailure: fail });
  }

  noteUnleased(log: LogId): void {
    this.#owner.store.catalog.noteUnleased(this.client.view, log);
  }

  close(): void {
    this.member.stop();
    this.keeper.close();
    this.member.awake.close();
    this.#withoutLease.clear();
  }

  readonly #endBlockedAppends = (): void => {
    this.#owner.served.endBlockedAppends();
    this.#withoutLease.set(this.#endBlockedAppends, BLOCKED_CHECK_MS);
  };

  #warnOfUnfit(broker: string): void {
    if (this.#unfit.has(broker)) return;
    this.#unfit.add(broker);
    this.#options.log.warn({ broker }, 'a broker cannot copy trimmed logs: it needs a storage with trim');
  }

  async #probe({ id: to, addresses }: WatchedBroker): Promise<Probed | null> {
    const { id, clusterId } = this.#options;
    const { incarnation } = this.client;
    const address = addresses[COPY_ADDRESS];
    if (address === undefined || incarnation === null) return null;
    const hello = { type: 'hello', clusterId, broker: id, incarnation, to } as const;
    return checkLink(this.#owner.port.netTo(to, 'check'), this.member.awake, address, hello);
  }

  #newMember(): Member<LedShard> {
    const options = this.#options;
    const { id, clusterId, net, controlNet = net, clock, random, log, endpoints, token } = options;
    const { store, address, fail } = this.#owner;
    return new Member(
      {
        id,
        clusterId,
        connecting: { net: controlNet, clock, endpoints, token },
        random,
        log,
        addresses: addressesOf(options, address),
        settings: options,
        labels: options.labels,
        store,
        onLease: options.onLease,
        onTrouble: options.onTrouble,
        fail,
      },
      this.#layer(),
    );
  }

  #layer(): Layer {
    const { storage, confirmsReads, reportDeath = true } = this.#options;
    const { store, port, served } = this.#owner;
    const space = new SpaceReporter(this.#options, () => this.#upkeep.reportFull());
    return {
      prober: { probe: (broker) => this.#probe(broker), hasConnections: true },
      restoring: {
        inventory: () => {
          this.keeper.startOver();
          return store.catalog.inventory(this.client.view, store.records);
        },
        keep: (shards) => this.#discards.keepUnclaimed(shards),
        replaced: (ask) => {
          this.keeper.startOver();
          return this.#discards.keepDisplaced(ask);
        },
      },
      session: {
        nonExclusive: true,
        confirmsReads,
        lostLeaders: () => this.keeper.lostLeaders(),
        reportDeath,
        unserved: () => stalledAmong(this.keeper.led, space.fullForMs()),
        diskSpace: () => space.report(),
        checking: () => this.#check.isRunning,
        certificate: () => port.certificate,
        freeBytes: () => storage.freeBytes?.() ?? null,
      },
      positions: () => positionsIn(store.records),
      served: () =>
        served.list().map((led) => ({ shard: led.log.shard, leadership: led, sizeBytes: led.log.sizeBytes })),
      quiesce: served.quiesce,
      onRegistered: (resumed) => {
        if (!resumed) this.keeper.startOver();
      },
      onView: (update) => {
        store.catalog.notice(this.client.view, update);
        this.keeper.update(update);
      },
      onHeartbeat: () => this.#withoutLease.set(this.#endBlockedAppends, this.client.leaseLeftMs),
      onBeat: ({ checkAwaited = false }) => {
        this.#discards.beat();
        this.#upkeep.beat();
        this.#check.beat(checkAwaited);
      },
    };
  }

  #newKeeper(): ShardKeeper {
    const { clusterId, id, copyRate, onOpenedEmpty } = this.#options;
    const { client, member } = this;
    return new ShardKeeper({
      self: id,
      catalog: this.#owner.store.catalog,
      clusterId,
      netTo: (leader) => this.#owner.port.netTo(leader),
      clock: member.awake,
      records: this.#owner.store.records,
      discards: this.#discards,
      view: client.view,
      led: member.led,
      uncompared: member.uncompared,
      copyRate,
      copyBytesPerSecond: this.#options.copyBytesPerSecond,
      space: () => this.#options.storage.space?.(),
      freeing: () => this.#options.storage.freeing?.() ?? null,
      check: this.#check,
      onUnfit: (broker) => this.#warnOfUnfit(broker),
      onLinkTrouble: (leader) => member.links.suspect(leader),
      onLostChange: () => client.beatSoon(),
      askNodes: (onAnswer) => client.beatSoon(onAnswer),
      standing: member.standing,
      onWaited: member.waits.note,
      incarnation: () => (client.isViewCurrent ? client.incarnation : null),
      onChange: (shard) => member.reporter.changed(shard),
      onOpened: (shard) => this.confirmer.opened(shard),
      onOpenedEmpty,
      onFailure: this.#owner.fail,
    });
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

function addressesOf(options: ReplicatedBrokerOptions, bound: string): Record<string, string> {
  const { dataApi, advertise, tlsDir, copyTls } = options;
  const address = advertise === undefined ? bound : withPortOf(advertise, bound);
  return {
    ...options.addresses,
    [COPY_ADDRESS]: address,
    ...(dataApi && (tlsDir === undefined || copyTls === 'accept') && { [DATA_ADDRESS]: address }),
    ...(dataApi && tlsDir !== undefined && { [DATA_TLS_ADDRESS]: address }),
  };
}
