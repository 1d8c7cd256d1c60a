import type { BrokerSettings } from '../../../placement/model/broker/broker.ts';
import type { EvenkeelError } from '../../errors.ts';
import type { Clock } from '../../platform/clock.ts';
import type { Net } from '../../platform/net/net.ts';
import type { Random } from '../../platform/random.ts';
import type { TokenSource } from '../connecting/token-source.ts';
import type { BrokerLog } from '../replica/log.ts';
import type { BrokerStorage } from './storage/storage.ts';

/** A shard that a broker has begun to lead. */
export interface OpenedShard {
  readonly shard: string;
  /**
   * Appends records at this epoch. It works even before the broker has confirmed the shard to the cluster.
   */
  readonly append: (payloads: readonly Uint8Array[]) => Promise<unknown>;
}

/** A broker's copy of a shard, as leader or follower. */
export interface LocalCopy {
  /** The present name of the shard. */
  readonly shard: string;
  /** The shard's id, under which the storage keeps the copy. */
  readonly shardId: string;
  /** The offset of the copy's first record. */
  readonly start: number;
  /** The offset after the copy's last record. */
  readonly end: number;
}

/** How one replicated broker runs, with every default filled in. */
export interface ReplicatedBrokerOptions extends Partial<BrokerSettings> {
  readonly id: string;
  readonly labels?: Readonly<Record<string, string>> | undefined;
  readonly clusterId: string;
  /** Addresses of one or more nodes of the control plane, `host:port`. */
  readonly endpoints: readonly string[];
  /** The broker's token, which must have the role `broker:<id>`. */
  readonly token?: TokenSource | undefined;
  /** Where this broker listens for other brokers and for clients, `host:port`; port 0 takes a free one. */
  readonly listen: string;
  /**
   * The address at which other brokers reach this one, if it differs from `listen`: `host:port`, or a host
   * alone to keep the port.
   */
  readonly advertise?: string | undefined;
  /** A directory with `ca.crt`, `tls.crt` and `tls.key` of this broker. With it, copying and `/data` use mutual TLS. */
  readonly tlsDir?: string | undefined;
  /** With `tlsDir`: `require` by default, or `accept` to allow brokers and clients without TLS while a cluster switches. */
  readonly copyTls?: 'require' | 'accept' | undefined;
  /** Allows a `listen` beyond loopback that does not require TLS. Anybody who reaches it can then read and write records. */
  readonly insecure?: boolean | undefined;
  /** Further addresses to register. */
  readonly addresses?: Readonly<Record<string, string>> | undefined;
  /** Whether the broker serves `/data`. */
  readonly dataApi: boolean;
  readonly storage: BrokerStorage;
  /** How fast the backlog of each copy that is not in sync may be sent, in records a second. */
  readonly copyRate: number;
  /** How fast this broker may send the backlogs of all copies together. */
  readonly copyBytesPerSecond?: number | undefined;
  readonly net: Net;
  /**
   * The network for the control plane, if it differs from `net`, for example by TLS. Records always travel
   * over `net`.
   */
  readonly controlNet?: Net;
  readonly reportDeath?: boolean | undefined;
  readonly confirmsReads?: boolean | undefined;
  readonly clock: Clock;
  readonly random: Random;
  readonly log: BrokerLog;
  /** Called when the broker begins to lead a shard without records. */
  readonly onOpenedEmpty?: (opened: OpenedShard) => void;
  /** Called after each heartbeat that has renewed the broker's lease. */
  readonly onLease?: () => void;
  /** Called when an attempt to connect or register has failed. The broker tries again. */
  readonly onTrouble?: (error: EvenkeelError) => void;
  /**
   * Called once if the broker stops by itself: another process replaced it, the cluster refused its registration for
   * good, or its store failed. It no longer serves or sends anything, but its store may still be closing.
   */
  readonly onStopped?: (reason: Error) => void;
}
