import type { ShardReportMessage, WatchedAssignment } from '../../protocol/index.ts';

/** A shard that this broker leads, as its confirmations and reports need it. */
export interface Leadership {
  readonly row: WatchedAssignment;
  /** Whether a copy in sync is ahead of this one, so that the leader only reports itself out of sync. */
  readonly isBehind: boolean;
  /** Whether the shard may not be confirmed yet. */
  readonly awaitsComparison: boolean;
  /** Whether the leader has asked to leave the in-sync set. It serves nothing then. */
  readonly hasResigned: boolean;
  /** Whether the cluster has yet to learn that the leader resigns. */
  readonly isResigning: boolean;
  /** Whether heartbeats must report the offsets, because a move is under way or a copy is out of sync. */
  readonly needsOffsetReports: boolean;
  /** Returns a report with the offsets of the leader and its followers, and no change. */
  offsets(): ShardReportMessage;
  /** Returns the change to report now, or `null`. The caller sends it, and passes the result to `answered`. */
  change(): ShardReportMessage | null;
  answered(report: ShardReportMessage, accepted: boolean): void;
}
