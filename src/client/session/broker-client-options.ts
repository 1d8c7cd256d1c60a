import type { Random } from '../../platform/random.ts';
import type { EvenkeelError } from '../../errors.ts';
import type {
  BrokerAnswers,
  Registration,
  KeyLoadsMessage,
  LinksMessage,
  RequestCountsMessage,
  FollowerWaitMessage,
  StoreCheckMessage,
  UnsavedMessage,
  AlarmsMessage,
  CertificateMessage,
} from '../../protocol/index.ts';
import type { ViewUpdate } from './broker-view.ts';
import { CONNECTION_RULES, type ConnectionOptions } from '../connecting/connection-options.ts';
import { FLAG, FUNCTION, OBJECT, required, TEXT, type Rules } from '../connecting/option-checks.ts';
import type { CopyStatus } from './copy-states.ts';
import type { StoreCount } from './store-count.ts';
import type { UnservedShard } from './unserved-report.ts';

/** How a `BrokerClient` reaches the cluster, and the broker that it registers. */
export interface BrokerClientOptions extends ConnectionOptions {
  /**
   * If given, the broker refuses any cluster with another id. A broker that stores records should give it.
   */
  readonly clusterId?: string | undefined;
  /** Replaces the system's randomness. */
  readonly random?: Random | undefined;
  readonly registration: Registration;
  /** The identity of the broker's store, if it keeps records. The registration itself then has no store id. */
  readonly store?: StoreCount;
  /**
   * Tells the cluster that this broker understands `exclusive: false` in a row. It serves such a shard while
   * `mayServeWithoutLease` holds, and a failover does not wait for its lease.
   */
  readonly nonExclusive?: boolean | undefined;
  /**
   * Tells the cluster that this broker confirms its epoch with the copies in sync before it answers a read. A failover to such a
   * copy then does not wait for its lease.
   */
  readonly confirmsReads?: boolean | undefined;
  /** Called before each heartbeat. Returns the brokers that lead shards of this one, and that it has lost. */
  readonly lostLeaders?: (() => readonly string[]) | undefined;
  /**
   * Lets a worker that was declared down for its silence continue as the same incarnation, with the shards
   * that it still has.
   */
  readonly revivable?: boolean | undefined;
  /**
   * Tells the cluster that this worker takes part in release trials. While its own row has `untried`, it
   * reports `failing: false` for a shard that works.
   */
  readonly trials?: boolean | undefined;
  /**
   * Whether the cluster is told when this process dies, so that its shards need not wait for its lease. Set
   * it only if all serving ends with the process.
   */
  readonly reportDeath?: boolean | undefined;
  /** Called before each heartbeat. Returns the shards that the broker leads and does not serve. */
  readonly unserved?: (() => Iterable<UnservedShard>) | undefined;
  /**
   * Called before each heartbeat. Returns the broker's copies that load, copy or have failed. The broker must not serve a
   * shard at a generation at which it has reported the copy as failed.
   */
  readonly copyStates?: (() => Iterable<CopyStatus>) | undefined;
  /** Called before each heartbeat. Returns the disk space that new copies may take, or `null` if that is unknown. */
  readonly freeBytes?: (() => number | null) | undefined;
  /** Called before each heartbeat. `low`: the disk will soon be full. `full`: the broker refuses appends. Both fail `cluster health`. */
  readonly diskSpace?: (() => 'low' | 'full' | null) | undefined;
  /** Called before each heartbeat. Returns whether the broker is still checking the records that it found at its start. */
  readonly checking?: (() => boolean) | undefined;
  /** Called before each heartbeat. Returns the state of the certificate on the broker's own port, or `null` if it has none. */
  readonly certificate?: (() => CertificateMessage | null) | undefined;
  /** Called before each heartbeat. Returns what the broker has found when it connected to other brokers. */
  readonly links?: (() => LinksMessage) | undefined;
  /** Called before each heartbeat. Returns how long appends have waited for each follower since the last call, for at most 64. */
  readonly followerWaits?: (() => readonly FollowerWaitMessage[]) | undefined;
  /**
   * Called before each heartbeat of a worker. Returns the requests that the worker has counted since the last
   * call.
   */
  readonly requests?: (() => RequestCountsMessage) | undefined;
  /**
   * Called before each heartbeat of a worker. Returns the recent successes and failures in loading keys, for
   * each resource that has loaded any.
   */
  readonly keyLoads?: (() => readonly KeyLoadsMessage[]) | undefined;
  /** Called before each heartbeat of a worker. Returns how its `check` fares, or `null` if it has none. */
  readonly storeCheck?: (() => StoreCheckMessage | null) | undefined;
  /** Called before each heartbeat of a worker. Returns its alarms that fail or are late, or `null` if there are none. */
  readonly alarms?: (() => AlarmsMessage | null) | undefined;
  /** Called before each heartbeat of a worker. Returns the shards whose keys are still to be saved, or `null`. */
  readonly unsaved?: (() => UnsavedMessage | null) | undefined;
  /**
   * With `false`, `view.brokers` has only this broker. That suits a worker, which copies from no other.
   * Default: `true`.
   */
  readonly otherBrokers?: boolean;
  readonly encoding?: 'json' | 'msgpack';
  readonly handlers: BrokerClientHandlers;
}

export const BROKER_CLIENT_RULES: Rules<BrokerClientOptions> = {
  registration: required(OBJECT),
  handlers: required(OBJECT),
  clusterId: TEXT,
  store: OBJECT,
  nonExclusive: FLAG,
  confirmsReads: FLAG,
  lostLeaders: FUNCTION,
  revivable: FLAG,
  trials: FLAG,
  reportDeath: FLAG,
  unserved: FUNCTION,
  copyStates: FUNCTION,
  freeBytes: FUNCTION,
  diskSpace: FUNCTION,
  checking: FUNCTION,
  certificate: FUNCTION,
  links: FUNCTION,
  followerWaits: FUNCTION,
  requests: FUNCTION,
  keyLoads: FUNCTION,
  storeCheck: FUNCTION,
  alarms: FUNCTION,
  unsaved: FUNCTION,
  otherBrokers: { expected: 'true or false', accepts: (value) => typeof value === 'boolean' },
  encoding: { expected: 'json or msgpack', accepts: (value) => value === 'json' || value === 'msgpack' },
  random: OBJECT,
  ...CONNECTION_RULES,
};

/** Callbacks of a `BrokerClient`. They run synchronously and must not throw. */
export interface BrokerClientHandlers {
  /**
   * The broker has resumed its registration, or registered again. After a new registration it must stop serving its
   * shards, and must not serve any from a view older than `revision`.
   */
  onRegistered?: (incarnation: number, resumed: boolean, revision: number) => void;
  /** A connected worker of the same resource has registered the same address. */
  onSharedAddress?: (worker: string) => void;
  /** The view has changed. */
  onView?: (update: ViewUpdate) => void;
  /** A heartbeat was accepted. */
  onHeartbeat?: (answer: BrokerAnswers['heartbeat']) => void;
  /**
   * The cluster refused the registration for a reason that waiting does not change, or the handshake with a node
   * failed, for example over a certificate (`unreachable`). The client still retries. `wrong_cluster` with
   * `data.reason: 'went_back'` says that the cluster has lost history that this broker has seen: keep all records.
   */
  onRefused?: (error: EvenkeelError) => void;
  /** An attempt to connect or register has failed for a reason that may pass. The client tries again. */
  onRetry?: (error: EvenkeelError) => void;
  /**
   * The cluster has ended the registration, as by an eviction. The client keeps its lease until the promise resolves or the
   * lease runs out, and then registers again.
   */
  onEnding?: () => Promise<void>;
  /** Another process has registered as this broker. The client has stopped for good. */
  onReplaced?: () => void;
}
