import type { Clock } from '../platform/clock.ts';
import type { Random } from '../platform/random.ts';
import type { EvenkeelError } from '../errors.ts';
import type { Net } from '../platform/net/net.ts';
import type { BrokerAnswers, Registration } from '../protocol/index.ts';
import type { ViewUpdate } from './broker-view.ts';
import type { StoreCount } from './store-count.ts';
import type { TokenSource } from './token-source.ts';

/** How a `BrokerClient` reaches the cluster, and the broker that it registers. */
export interface BrokerClientOptions {
  readonly net: Net;
  readonly clock: Clock;
  readonly random: Random;
  /** Addresses of one or more nodes of the cluster, `host:port`. They are tried in turn. */
  readonly endpoints: readonly string[];
  /** A token of the cluster or a JWT. A function is called for each connection, so it can return a fresh one. */
  readonly token?: TokenSource | undefined;
  readonly clusterId: string;
  readonly registration: Registration;
  /** The identity of the broker's store, if it keeps records. The registration itself then has no store id. */
  readonly store?: StoreCount;
  readonly encoding?: 'json' | 'msgpack';
  /** @deprecated Ignored: the cluster sets the margin of a lease (`serve --margin-ms`). */
  readonly marginMs?: number;
  readonly handlers: BrokerClientHandlers;
}

/** Callbacks of a `BrokerClient`. They run synchronously and must not throw. */
export interface BrokerClientHandlers {
  /**
   * The broker has resumed its registration, or registered again. After a new registration it must stop serving its
   * shards, and must not serve any from a view older than `revision`.
   */
  onRegistered?: (incarnation: number, resumed: boolean, revision: number) => void;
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
  /** Another process has registered as this broker. The client has stopped for good. */
  onReplaced?: () => void;
}
