import { holdersOf } from '../../../placement/model/shard/copy-facts.ts';
import { settingsOf, type BrokerSettings } from '../../../placement/model/broker/broker.ts';
import { strandedText } from '../../../placement/model/broker/reach.ts';
import type { EvenkeelError } from '../../errors.ts';
import { logGiveUp } from '../../platform/give-up.ts';
import type { Random } from '../../platform/random.ts';
import { firstOf } from '../../platform/text/lists.ts';
import { sleep } from '../../platform/waits.ts';
import type { BrokerAnswers } from '../../protocol/index.ts';
import type { Connecting } from '../connecting/connection-options.ts';
import type { BrokerMetric } from '../metrics.ts';
import type { BrokerClientOptions } from '../session/broker-client-options.ts';
import { BrokerClient } from '../session/broker-client.ts';
import type { ViewUpdate } from '../session/broker-view.ts';
import { LoadReporter, type MeasuredShard } from '../session/load-reporter.ts';
import { AwakeClock } from './awake-clock.ts';
import { Confirmer } from './confirmer.ts';
import { CopyReporter, type PositionOf } from './copy-reporter.ts';
import { FollowerWaits } from './follower-waits.ts';
import type { Leadership } from './leadership.ts';
import { LinkChecks, type Prober } from './link-checks.ts';
import type { BrokerLog } from './log.ts';
import { membershipHandlers } from './membership.ts';
import { Reporter } from './reporter.ts';
import type { Standing } from './resignation.ts';
import { adaptStoreCount, storeIdCheck, type CountedStore, type Restoring } from './store-count.ts';
import { UncomparedCopies } from './uncompared.ts';

/** How often a broker that drains before it leaves asks whether it is empty, ms. */
const LEAVE_POLL_MS = 500;
const RENEWAL_WARNING =
  'the data directory is older than the one this broker last registered with: it copies all its shards again';

/** Who the broker is, and whom it tells of its fate. */
interface MemberOptions {
  readonly id: string;
  readonly clusterId: string;
  readonly connecting: Connecting;
  readonly random: Random;
  readonly log: BrokerLog;
  readonly addresses: Readonly<Record<string, string>>;
  readonly settings: Partial<BrokerSettings>;
  readonly labels: Readonly<Record<string, string>> | undefined;
  readonly store: CountedStore;
  /** Called after each heartbeat that has renewed the lease. */
  readonly onLease: (() => void) | undefined;
  /** Called when an attempt to connect or register has failed. */
  readonly onTrouble: ((error: EvenkeelError) => void) | undefined;
  /** Stops the broker at once. */
  readonly fail: (error: unknown) => void;
}

/** What differs between the kit and `manageCopies`. Nothing here is called before `client.start`. */
export interface Layer {
  readonly prober: Prober;
  readonly restoring: Restoring;
  /** What the broker can do, and what its heartbeats say of its storage. */
  readonly session: Pick<
    BrokerClientOptions,
    | 'nonExclusive'
    | 'confirmsReads'
    | 'lostLeaders'
    | 'reportDeath'
    | 'unserved'
    | 'copyStates'
    | 'diskSpace'
    | 'freeBytes'
    | 'checking'
    | 'certificate'
  >;
  readonly positions: () => PositionOf;
  readonly served: () => Iterable<MeasuredShard>;
  /** Refuses further requests. Returns whether all have their answers. */
  readonly quiesce: () => boolean;
  readonly onRegistered: (resumed: boolean) => void;
  readonly onView: (update: ViewUpdate) => void;
  /** Called after every answered heartbeat. */
  readonly onHeartbeat: () => void;
  /** Called about once for each `heartbeatMs`, for the work that grows with the number of shards. */
  readonly onBeat: (answer: BrokerAnswers['heartbeat']) => void;
}

/**
 * A broker with copies, as a member of the cluster. It registers, confirms and reports its leaderships, checks its links to
 * other brokers, and closes or leaves. The kit and `manageCopies` both stand on it, so each of these rules holds for both.
 */
export class Member<L extends Leadership> {
  readonly client: BrokerClient;
  /** The leaderships, by the id of their shard. The layer adds and removes them. */
  readonly led = new Map<string, L>();
  readonly awake: AwakeClock;
  readonly uncompared: UncomparedCopies;
  readonly reporter: Reporter;
  readonly confirmer: Confirmer;
  readonly loads: LoadReporter;
  readonly links: LinkChecks;
  readonly waits = new FollowerWaits();
  readonly #options: MemberOptions;
  readonly #layer: Layer;
  readonly #copyReporter: CopyReporter;
  readonly #checkStoreId: () => void;
  /** The brokers that cannot reach this one, as of the last heartbeat. */
  #cutOff: ReadonlySet<string> = new Set();
  #isExiting = false;
  #isStopped = false;
  /** The Raft term of the last heartbeat. A new Raft leader must be told everything again. */
  #term = 0;
  #beatAtMs = -Infinity;

  constructor(options: MemberOptions, layer: Layer) {
    const { id, log, fail } = options;
    const { identity } = options.store;
    const { clock } = options.connecting;
    this.#options = options;
    this.#layer = layer;
    identity.onRenewal = () => log.warn({}, RENEWAL_WARNING);
    const client = (this.client = this.#newClient());
    this.awake = new AwakeClock(clock);
    this.uncompared = new UncomparedCopies(id, identity.stoppedCleanly, clock);
    this.reporter = new Reporter(client, clock, this.led);
    this.confirmer = new Confirmer(client, clock, this.led);
    this.#copyReporter = new CopyReporter(client, layer.positions);
    this.#checkStoreId = storeIdCheck(id, client, identity, fail);
    this.links = new LinkChecks({
      self: id,
      clock: this.awake,
      log,
      view: client.view,
      prober: layer.prober,
      onNews: () => client.beatNow(),
    });
    this.loads = new LoadReporter({
      clock,
      served: layer.served,
      send: (loads) => client.reportLoads(loads),
      onRefused: ({ code, message }) => log.warn({ code }, `loads are not reported: ${message}`),
    });
  }

  /** Returns what a leader needs in order to decide whether it resigns. */
  readonly standing = (): Standing => ({
    brokers: this.client.view.brokers,
    cutOff: this.#cutOff,
    isExiting: this.#isExiting,
  });

  /** Returns why the broker is not ready, or `null` if it may serve and its copies are in sync. Copies that are moving to it do not count. */
  whyNotReady(): string | null {
    const { client } = this;
    const { id } = this.#options;
    const rows = [...client.view.assignments.values()];
    const needsNoLease = rows.length > 0 && rows.every(({ exclusive }) => exclusive === false);
    if (!client.hasLease() && !(needsNoLease && client.mayServeWithoutLease))
      return 'the broker has no lease';
    if (!client.isViewCurrent) return 'the broker does not know its shards yet';
    const behind = rows.filter(({ inSync, move }) => !inSync.includes(id) && move?.to !== id);
    return behind.length === 0 ? null : `copies not in sync: ${behind.length} of ${rows.length}`;
  }

  metrics(): BrokerMetric[] {
    const rows = [...this.client.view.assignments.values()];
    const gauges = [
      ['has_lease', '1 while the broker has a lease, else 0', Number(this.client.hasLease())],
      ['leaderships', 'Shards that the broker leads', this.led.size],
      ['copies', 'Copies that are assigned to the broker', rows.length],
      [
        'copies_in_sync',
        'Those of its copies that are in sync',
        rows.filter(({ inSync }) => inSync.includes(this.#options.id)).length,
      ],
    ] as const;
    return [
      ...gauges.map(([name, help, value]): BrokerMetric => ({
        name: `evenkeel_replica_${name}`,
        help,
        type: 'gauge',
        labels: {},
        value,
      })),
      ...this.waits.metrics(),
    ];
  }

  /** Hands the leaderships over, and ends the lease. Returns an error for each wait that it has given up. */
  async close(timeoutMs: number | undefined): Promise<readonly EvenkeelError[]> {
    const { log } = this.#options;
    const closed = await this.client.close({ timeoutMs, quiesce: this.#quiesce });
    const { stillLed, leaseEnded, gaveUp = [] } = closed;
    this.#warnOfStranded();
    for (const error of gaveUp) logGiveUp(log, error);
    const level = leaseEnded && stillLed.length === 0 ? 'info' : 'warn';
    log[level]({ stillLed: stillLed.length, leaseEnded }, 'shut down');
    return gaveUp;
  }

  /** Asks the cluster to let the broker leave, for as long as the broker runs and is registered. */
  async leave(drain: boolean): Promise<void> {
    const { connecting, log } = this.#options;
    while (!this.#isStopped) {
      try {
        if ((await this.client.leave(drain, { quiesce: this.#quiesce })) === 'left') return;
      } catch (error) {
        if (!drain && this.client.incarnation === null) return;
        log.warn({ error: String(error) }, 'could not ask the cluster to leave; trying again');
      }
      await sleep(connecting.clock, LEAVE_POLL_MS);
    }
  }

  /** Disconnects without telling the cluster. The layer closes `awake` once it no longer measures time with it. */
  stop(): void {
    this.#isStopped = true;
    this.client.stop();
    this.links.close();
    this.loads.close();
  }

  /**
   * Refuses further requests, and lets each leader resign that would leave no copy in sync behind. Returns whether
   * every request has its answer, and the cluster knows of every resignation.
   */
  readonly #quiesce = (): boolean => {
    const isFirst = !this.#isExiting;
    this.#isExiting = true;
    const resigning = [...this.led].filter(([, led]) => led.isResigning);
    if (isFirst) for (const [shard] of resigning) this.reporter.changed(shard);
    return this.#layer.quiesce() && resigning.length === 0;
  };

  /** Warns of the shards that nobody can serve once this broker has stopped, if others cannot reach it. */
  #warnOfStranded(): void {
    const alone = [...this.led.values()].filter(
      ({ row, hasResigned }) => !hasResigned && holdersOf(row).length <= 1,
    );
    if (this.#cutOff.size === 0 || alone.length === 0) return;
    const shards = firstOf(alone.map(({ row }) => row.name ?? row.shard));
    this.#options.log.warn({ shards: alone.length }, strandedText(this.#options.id, shards));
  }

  #noteCutOff(brokers: readonly string[]): void {
    if (this.#cutOff.size === 0 && brokers.length > 0)
      this.#options.log.warn(
        { brokers },
        'other brokers cannot reach this one, so it may have to give up its leaderships',
      );
    this.#cutOff = new Set(brokers);
  }

  /** Does the work that grows with the number of shards. Reads may ask for many heartbeats a second, and those do not repeat it. */
  #beat(answer: BrokerAnswers['heartbeat']): void {
    const nowMs = this.#options.connecting.clock.now();
    const isNewTerm = answer.term !== this.#term;
    if (!isNewTerm && nowMs - this.#beatAtMs < this.client.heartbeatMs / 2) return;
    this.#beatAtMs = nowMs;
    this.#term = answer.term;
    this.links.beat();
    this.reporter.beat(isNewTerm);
    this.#copyReporter.beat(isNewTerm);
    this.confirmer.beat();
    this.loads.beat(answer.loadReportMs);
    this.#layer.onBeat(answer);
  }

  #newClient(): BrokerClient {
    const { id, clusterId, connecting, random, log, addresses, settings, labels, store } = this.#options;
    const { onLease, onTrouble, fail } = this.#options;
    const layer = this.#layer;
    return new BrokerClient({
      ...connecting,
      ...layer.session,
      random,
      clusterId,
      registration: { id, addresses, ...settingsOf(settings), ...(labels && { labels }) },
      store: adaptStoreCount(store, layer.restoring),
      links: () => this.links.report(),
      followerWaits: () => this.waits.take(),
      handlers: {
        onRegistered: (incarnation, resumed) => {
          log.info({ incarnation, resumed }, 'registered');
          this.#beatAtMs = -Infinity;
          layer.onRegistered(resumed);
        },
        onView: (update) => {
          layer.onView(update);
          this.#checkStoreId();
        },
        onHeartbeat: (answer) => {
          this.#noteCutOff(answer.cutOff ?? []);
          this.links.ask(answer.checkLinks ?? []);
          this.#beat(answer);
          layer.onHeartbeat();
          if (this.client.hasLease()) onLease?.();
        },
        ...membershipHandlers({ id, log, onTrouble, fail }),
      },
    });
  }
}
