import type { Assignment } from './shard/assignment.ts';
import type { Broker } from './broker/broker.ts';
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
  /** The events since that layout, the oldest first. */
  readonly events: readonly PendingEvent[];
  /** The pauses and cancellations in force. Default: none. */
  readonly stops?: readonly Stop[];
  /** The planner decides only what every member of this cluster version would. Default: the newest. */
  readonly clusterVersion?: number;
}

/** What leaders have reported to this Raft leader. Only its memory has it. */
export interface Reports {
  /** By shard key: the leader's last report. */
  readonly shards: ReadonlyMap<string, ShardReport>;
  /** By broker: the cluster time (ms) until which it may still serve on its lease. Absent: it may not. */
  readonly leasedUntilMs: ReadonlyMap<string, number>;
  /** By silent worker that is likely to return: until which cluster time its shards wait for it. */
  readonly awaitedUntilMs?: ReadonlyMap<string, number>;
  /** By shard whose owners have died one after the other: it gets no new one before this cluster time. */
  readonly backsOffUntilMs?: ReadonlyMap<string, number>;
  /**
   * By shard key: the time to use instead for its leader, if the newer processes of that broker never served the shard.
   * Default: none.
   */
  readonly leaderLeasedUntilMs?: ReadonlyMap<string, number>;
  /** The brokers whose leases the shards of non-exclusive resources do not wait for. Default: none. */
  readonly nonExclusive?: ReadonlySet<string>;
  /**
   * Brokers that were not heard for the length of a lease, or whose connection has closed, but that are not
   * declared down or left yet. Each is heard again or declared down within `expiryMs + marginMs`.
   */
  readonly unheard: ReadonlySet<string>;
  /**
   * By shard key: leaders that did not confirm within `fenceTimeoutMs`, and which leader may have served the shard.
   * `never`: none since it was placed. `before`: only earlier ones. `leader`: this very process, at an earlier
   * epoch; it may not know of the new one.
   */
  readonly unconfirmed: ReadonlyMap<string, 'never' | 'before' | 'leader'>;
  /** Brokers that have lately missed a deadline to confirm. They get nothing new that others can take. Default: none. */
  readonly late?: ReadonlySet<string>;
  /** While the nodes are slow, `fenceTimeoutMs` counts this many times: the delay may be their own. Default: 1. */
  readonly patience?: number;
  /** The failing shards that should go to another worker. Default: all that have not failed on three. */
  readonly mayLeave?: ReadonlySet<string>;
  /** By resource: the workers that cannot load its keys, so that their shards should leave. Default: none. */
  readonly cannotLoad?: ReadonlyMap<string, readonly string[]>;
  /** The shards whose worker is saving their keys, and makes progress. Their fence has no time limit. Default: none. */
  readonly saving?: ReadonlySet<string>;
  /** By shard key: why its worker cannot save its keys. Such a shard stays where it is. Default: none. */
  readonly stuckSaves?: ReadonlyMap<string, string>;
  /** By shard key: those that have been in several crashes of workers. Default: none. */
  readonly suspects?: ReadonlyMap<string, Suspicion>;
  /** By broker: the disk space that new copies may take; `null` until its first heartbeat. Default: no limit. */
  readonly freeBytes?: ReadonlyMap<string, number | null>;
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
   * Whether the destination has registered again since the move was staged: the fence was for another
   * process. Default: false.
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
  /** Whether the destination has received records since then, but no faster than they were appended. Default: false. */
  readonly destinationOutrun?: boolean;
}
