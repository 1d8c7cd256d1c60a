import type { Lifecycle } from '../../placement/model/index.ts';
import type { HistoryPosition, RequestFields, ShardResult } from '../protocol/index.ts';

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
  /** Set if the broker confirms its epoch before it answers a read. */
  readonly confirmsReads?: true;
  /** The token of the broker's process, with which a successor can prove that process dead. */
  readonly process?: string;
}

/** The ends of a shard's logs, reported by its leader. Offsets count records. */
export type OffsetReport = Pick<ShardReportParams, 'shard' | 'generation' | 'leaderOffset' | 'followers'>;

export interface RegisterParams extends Omit<RequestFields<'register'>, 'clusterId'> {
  /**
   * Set if the broker's credentials are limited to some resources, so that its refusal says nothing about the
   * whole cluster.
   */
  readonly isLimited?: true;
}

/** The copies of a broker's process that has been replaced by another. */
export type ReplacedParams = RequestFields<'replaced'>;

/** One part of an inventory, and the store that it describes. */
export interface InventoryParams extends RequestFields<'inventory'> {
  /** The newest position that the broker has seen in that lineage. */
  readonly seen?: HistoryPosition;
}

/** A broker that was refused because the cluster does not know its records. */
export interface RefusedBroker {
  readonly broker: string;
  /** The reason, worded to complete a sentence that begins with the broker's id. */
  readonly why: string;
  /** `data.reason` of the refusal. */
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

export interface HeartbeatParams extends SessionParams, RequestFields<'heartbeat'> {}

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

export type ShardReportParams = ReportParams['shards'][number];

export interface ReportParams extends SessionParams, RequestFields<'report'> {}

export interface ConfirmParams extends SessionParams, RequestFields<'confirm'> {}

export interface ShardResults {
  readonly results: readonly {
    readonly shard: string;
    readonly result: ShardResult;
    readonly detail?: string;
    readonly leasedForMs?: number;
  }[];
}

export interface LeaveParams extends SessionParams, RequestFields<'leave'> {}

export interface ShutdownParams extends SessionParams, Pick<RequestFields<'shutdown'>, 'step'> {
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
