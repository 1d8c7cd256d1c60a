import type { Assignment } from './shard/assignment.ts';
import type { Broker } from './broker/broker.ts';
import type { LinkReports } from './broker/reach.ts';
import type { PendingEvent } from './layout/event.ts';
import type { LayoutHeader } from './layout/layout.ts';
import type { Policy } from './policy.ts';
import type { Resource } from './resource/resource.ts';
import type { Stop } from './layout/stop.ts';
import type { Suspicion } from './shard/suspicion.ts';

/** The state that the planner reads. The order of rows does not matter. All times are cluster time, ms. */
export interface PlacementSnapshot {
  readonly nowMs: number;
  readonly brokers: readonly Broker[];
  readonly resources: readonly Resource[];
  readonly assignments: readonly Assignment[];
  readonly policy: Policy;
  /** When the cluster's first broker registered; `null` if none has. The settle window starts then. */
  readonly firstRegisteredAtMs: number | null;
  /** The layout that the aims belong to; `null` if there is none yet. */
  readonly layout: LayoutHeader | null;
  /** The events that no layout has answered yet, the oldest first. */
  readonly events: readonly PendingEvent[];
  /** The pauses and cancellations in force. Default: none. */
  readonly stops?: readonly Stop[];
  /**
   * The cluster version. The planner decides only what every member of this version would decide. Default:
   * the newest.
   */
  readonly clusterVersion?: number;
}

/** A halted release of a service, and the shards that it has had and must not keep. */
export interface Retrial {
  readonly resource: string;
  readonly release: string;
  readonly tried: readonly string[];
  /** The shard to give it next. Without one, any shard outside `tried` will do. */
  readonly next?: string | undefined;
}

/**
 * What the Raft leader knows beyond the replicated state, mostly from the reports of brokers. Only the Raft
 * leader's memory has these facts.
 */
export interface Reports {
  /** The last report of each shard's leader, by shard key. */
  readonly shards: ReadonlyMap<string, ShardReport>;
  /**
   * For each broker, the cluster time (ms) until which the broker may still serve on its lease. A broker
   * without an entry has no lease.
   */
  readonly leasedUntilMs: ReadonlyMap<string, number>;
  /** For each silent worker that is likely to return, the cluster time until which its shards wait for it. */
  readonly awaitedUntilMs?: ReadonlyMap<string, number>;
  /**
   * For each shard whose owners have died one after the other, the cluster time before which the shard gets
   * no new owner.
   */
  readonly backsOffUntilMs?: ReadonlyMap<string, number>;
  /**
   * By shard key, an earlier end of the leader's lease for that shard alone. It applies if the newer
   * processes of that broker never served the shard. Default: none.
   */
  readonly leaderLeasedUntilMs?: ReadonlyMap<string, number>;
  /**
   * The brokers that may be replaced without waiting for their leases, but only in resources that are not
   * exclusive. Default: none.
   */
  readonly nonExclusive?: ReadonlySet<string>;
  /**
   * The brokers that confirm their epoch before they answer a read, and have no earlier process with a lease. A failover among
   * them does not wait for the lease. Default: none.
   */
  readonly confirmsReads?: ReadonlySet<string>;
  /**
   * The brokers that were not heard for the length of a lease, or whose connection has closed, but that are
   * not declared down or left yet. Each is heard again or declared down within `expiryMs + marginMs`.
   */
  readonly unheard: ReadonlySet<string>;
  /**
   * The shards whose leader did not confirm within `fenceTimeoutMs`, by shard key. The value says who may
   * have served the shard:
   *
   * - `never`: no leader, since the shard was placed
   * - `before`: only earlier leaders
   * - `leader`: the current leader's process, at an earlier epoch. That process may not know of the new epoch
   */
  readonly unconfirmed: ReadonlyMap<string, 'never' | 'before' | 'leader'>;
  /**
   * The brokers that have recently missed a deadline to confirm. They get no new shard that another broker
   * can take. Default: none.
   */
  readonly late?: ReadonlySet<string>;
  /** The brokers whose copies are still loading, by shard key. Such a leader is not blamed for its delay. Default: none. */
  readonly loading?: ReadonlyMap<string, readonly string[]>;
  /**
   * The factor by which `fenceTimeoutMs` is stretched while the nodes are slow, because a delay may then be
   * the nodes' own. Default: 1.
   */
  readonly patience?: number;
  /**
   * The failing shards that should go to another worker. Default: every failing shard that has not failed on
   * three workers.
   */
  readonly mayLeave?: ReadonlySet<string>;
  /**
   * For each resource, the workers that cannot load its keys, and whose shards should therefore leave.
   * Default: none.
   */
  readonly cannotLoad?: ReadonlyMap<string, readonly string[]>;
  /** The workers that no other worker has ever reached, and whose shards should therefore leave. Default: none. */
  readonly neverReached?: ReadonlySet<string>;
  /** The halted releases that are to have one shard, to show whether they work. Default: none. */
  readonly retrials?: readonly Retrial[];
  /** For each shard whose move waits for running work, what its owner has said of that. Default: nothing yet. */
  readonly ownersWork?: ReadonlyMap<string, 'idle' | 'busy'>;
  /** The shards for whose long work a move has waited lately. Default: none. */
  readonly latelyBusy?: ReadonlySet<string>;
  /** The shards whose worker cannot save them yet, because it saves others first or its `check` fails. They stay for now. Default: none. */
  readonly savedLater?: ReadonlySet<string>;
  /**
   * The shards whose worker is saving their keys, and is making progress. The fence of such a shard has no
   * time limit. Default: none.
   */
  readonly saving?: ReadonlySet<string>;
  /**
   * By shard key, the error that keeps the shard's worker from saving its keys. Such a shard stays where it
   * is. Default: none.
   */
  readonly stuckSaves?: ReadonlyMap<string, string>;
  /** The shards that have been on several workers when those crashed, by shard key. Default: none. */
  readonly suspects?: ReadonlyMap<string, Suspicion>;
  /**
   * For each broker, the disk space that new copies may take, or `null` until the broker's first heartbeat.
   * Default: no limit.
   */
  readonly freeBytes?: ReadonlyMap<string, number | null>;
  /** The brokers that refuse appends for lack of disk space. Default: none. */
  readonly fullDisks?: ReadonlySet<string>;
  /** The links between brokers that fail, or are not checked yet. Default: all links work. */
  readonly links?: LinkReports;
}

/** What the leader of one shard last reported. */
export interface ShardReport {
  readonly generation: number;
  /** How many records the move's destination is behind the leader; `null` if not known. */
  readonly lagRecords: number | null;
  /** Records a second that the destination has received lately; `null` if not measured yet. */
  readonly copiedPerSecond: number | null;
  /** Whether the fenced leader has reported that it has drained. */
  readonly drained: boolean;
  /**
   * Whether the destination has registered again since the move was staged, so that the fence was meant for
   * another process. Default: false.
   */
  readonly destinationRenewed?: boolean;
  /** Whether the destination was in sync during this fence, and no longer is. Default: false. */
  readonly destinationFellBehind?: boolean;
  /** Whether the destination has reported that it has prepared for the shard. Default: false. */
  readonly destinationPrepared?: boolean;
  /** Cluster time (ms) at which the destination's offset last rose; `null` if not known. */
  readonly progressAtMs: number | null;
  /** Cluster time (ms) at which the destination last gained on the leader. Default: the start of the move. */
  readonly gainedAtMs?: number;
  /**
   * Whether the destination has received records since `gainedAtMs`, but no faster than the leader appended
   * them. Default: false.
   */
  readonly destinationOutrun?: boolean;
}
