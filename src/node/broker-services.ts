import type { BrokerRegistration, DiskHealth, Lifecycle } from '../../placement/model/index.ts';
import type {
  CopyReportMessage,
  DiscardMessage,
  HistoryPosition,
  Inventory,
  KeptMessage,
  LinksMessage,
  LoadReportMessage,
  ShardResult,
  KeyLoadsMessage,
  StoreCheckMessage,
  UnsavedMessage,
  UnservedMessage,
  AlarmsMessage,
  CertificateMessage,
  RequestCountsMessage,
} from '../protocol/index.ts';

/**
 * Identifies a broker's session, as the Raft leader numbers it. Of two sessions, the newer has the higher
 * term, or else the higher `n`.
 */
export interface SessionRef {
  readonly term: number;
  readonly n: number;
  /**
   * Set if the broker understands `exclusive: false`. Each request repeats this, so that a new Raft leader
   * learns it too.
   */
  readonly nonExclusive?: true;
  /** The token of the broker's process, with which a successor can prove that process dead. */
  readonly process?: string;
}

/** The ends of a shard's logs, reported by its leader. Offsets count records. */
export interface OffsetReport {
  readonly shard: string;
  readonly generation: number;
  readonly leaderOffset: number;
  /** The end of each follower's log, keyed by broker. */
  readonly followers: Readonly<Record<string, number>>;
}

export interface RegisterParams {
  readonly broker: BrokerRegistration;
  /** The incarnation to resume, or `null` for a new registration. */
  readonly incarnation: number | null;
  /** The lineage of the cluster that the broker last registered with. */
  readonly lineage?: number;
  /** The newest position that the broker has seen in that lineage. */
  readonly seen?: HistoryPosition;
  /** Whether the broker's store has records. It is absent if the broker does not say. */
  readonly hasRecords?: boolean;
  /** The lineage of the restored cluster to which the broker has just sent its whole inventory. */
  readonly inventoryFor?: number;
  /** The highest epoch that this process has seen. */
  readonly highestEpoch?: number;
  /** The broker understands `exclusive: false`. */
  readonly nonExclusive?: true;
  /** The worker understands `leaseFromRevision`, so it may resume a registration that was declared down. */
  readonly revivable?: true;
  /** The worker reports when a shard works while its own row has `untried`. */
  readonly trials?: true;
  /** No heartbeat of the broker has been answered for a whole lease, and no rows of its watch have arrived. */
  readonly leaseless?: true;
  /** The token of this process. `predecessor` is that of a dead process whose lock this one has taken. */
  readonly process?: string;
  readonly predecessor?: string;
  /**
   * Set if the broker's credentials are limited to some resources, so that its refusal says nothing about the
   * whole cluster.
   */
  readonly isLimited?: true;
}

/** The copies of a broker's process that has been replaced by another. */
export interface ReplacedParams {
  readonly broker: string;
  readonly storeId: string;
  readonly copies: readonly DiscardMessage[];
}

/** One part of an inventory, and the store that it describes. */
export interface InventoryParams extends Inventory {
  readonly broker: string;
  readonly storeId: string;
  readonly lineage: number | null;
  /** The newest position that the broker has seen in that lineage. */
  readonly seen?: HistoryPosition;
}

/** A broker that was refused because the cluster does not know its records. */
export interface RefusedBroker {
  readonly broker: string;
  /** The reason, worded to complete a sentence that begins with the broker's id. */
  readonly why: string;
  /** `data.reason` of the refusal. A leader of release 0.2.0 does not tell it. */
  readonly reason?: string;
}

export interface RegisterAnswer {
  readonly lineage: number | null;
  readonly incarnation: number;
  readonly heartbeatMs: number;
  readonly leaseMs: number;
  readonly expiryMs: number;
  readonly marginMs: number;
  readonly lifecycle: Lifecycle;
  readonly revision: number;
  readonly sharesAddressWith?: string;
  /** The session, for the node that has the broker's connection. It is not sent to the broker. */
  readonly session: SessionRef;
}

/** Identifies a registered broker's session in every later request. */
export interface SessionParams {
  readonly broker: string;
  readonly incarnation: number;
  readonly session: SessionRef;
}

export interface HeartbeatParams extends SessionParams {
  readonly unserved?: readonly UnservedMessage[];
  readonly moreUnserved?: true;
  readonly freeBytes?: number;
  readonly diskSpace?: 'low' | 'full';
  /** Set while the broker is checking the records that it found at its start. */
  readonly checking?: true;
  readonly certificate?: CertificateMessage;
  /** As in `RegisterParams`. */
  readonly leaseless?: true;
  readonly links?: LinksMessage;
  /** How long the broker's process was paused, if that has cost it its lease, ms. */
  readonly stalledMs?: number;
  readonly requests?: RequestCountsMessage;
  readonly keyLoads?: readonly KeyLoadsMessage[];
  readonly storeCheck?: StoreCheckMessage;
  readonly alarms?: AlarmsMessage;
  readonly unsaved?: UnsavedMessage;
}

/** What a broker's last heartbeat has said about its storage and its certificate. */
export type BrokerVitals = Pick<
  HeartbeatParams,
  'broker' | 'freeBytes' | 'diskSpace' | 'checking' | 'certificate' | 'alarms'
> & {
  /** Why a worker's `check` fails, if it does. */
  readonly checkError?: string;
};

/** A broker that cannot reach another one, although both are heard. */
export interface BrokenLink {
  readonly from: string;
  readonly to: string;
  /** The registered address of `to`. */
  readonly address: string;
  readonly reason: string;
  readonly forMs: number;
}

export interface HeartbeatAnswer {
  readonly lifecycle: Lifecycle;
  readonly leaseMs: number;
  readonly heartbeatMs?: number;
  readonly marginMs?: number;
  /** The members whose logs lack committed entries and stand still. It is meant for the node, and not for the broker. */
  readonly leftBehind?: readonly string[];
  readonly term: number;
  readonly loadReportMs?: number;
  readonly leaseFromRevision?: number;
  readonly checkAwaited?: boolean;
  readonly checkLinks?: readonly string[];
  readonly cutOff?: readonly string[];
  readonly halted?: boolean;
  readonly cannotLoad?: boolean;
  readonly cannotSave?: boolean;
  readonly discardUnsaved?: readonly string[];
}

export interface ShardReportParams extends OffsetReport {
  /** The new in-sync set, or `null` if it is unchanged. */
  readonly inSync: readonly string[] | null;
  readonly drained: boolean;
  readonly release?: true;
  readonly failing?: boolean;
}

export interface ReportParams extends SessionParams {
  readonly disk?: DiskHealth;
  readonly shards: readonly ShardReportParams[];
  readonly copies?: readonly CopyReportMessage[];
  readonly loads?: readonly LoadReportMessage[];
  readonly discards?: readonly DiscardMessage[];
  readonly kept?: KeptMessage;
  readonly prepared?: ConfirmParams['shards'];
}

export interface ConfirmParams extends SessionParams {
  readonly shards: readonly { readonly shard: string; readonly generation: number }[];
}

export interface ShardResults {
  readonly results: readonly { readonly shard: string; readonly result: ShardResult }[];
}

export interface LeaveParams extends SessionParams {
  readonly drain: boolean;
  readonly leaseEnded?: boolean;
}

export interface ShutdownParams extends SessionParams {
  readonly step: 'stopping' | 'stopped';
  /** How much time the broker has left for its hand-over, ms. */
  readonly timeoutMs?: number | undefined;
}

export interface LeaveAnswer {
  readonly lifecycle: Lifecycle;
}

/** The services that broker sessions call on the Raft leader. */
export interface BrokerServices {
  'broker.register': (params: RegisterParams) => Promise<RegisterAnswer>;
  'broker.inventory': (params: InventoryParams) => Promise<{ readonly keep: readonly string[] }>;
  'broker.replaced': (params: ReplacedParams) => Promise<{ readonly keep: readonly string[] }>;
  'broker.heartbeat': (params: HeartbeatParams) => Promise<HeartbeatAnswer>;
  /** An answer for each session, in order; `null` if `broker.heartbeat` would refuse it. */
  'broker.heartbeats': (params: {
    readonly sessions: readonly HeartbeatParams[];
  }) => Promise<readonly (HeartbeatAnswer | null)[]>;
  'broker.report': (params: ReportParams) => Promise<ShardResults & { readonly keep?: readonly string[] }>;
  'broker.confirm': (params: ConfirmParams) => Promise<ShardResults>;
  'broker.leave': (params: LeaveParams) => Promise<LeaveAnswer>;
  'broker.shutdown': (params: ShutdownParams) => Promise<{ readonly revision: number }>;
  'broker.refused': (params: Record<string, never>) => Promise<readonly RefusedBroker[]>;
  /**
   * Reports that a broker's connection has ended. `byBroker` is set if the node did not close it, and
   * `diedOf` is the error in the broker's last message.
   */
  'broker.disconnected': (
    params: SessionParams & { readonly byBroker?: true; readonly diedOf?: string },
  ) => Promise<Record<string, never>>;
}
