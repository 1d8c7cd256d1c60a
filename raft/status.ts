import type { Configuration, MemberId, Role } from './types.ts';

/**
 * How a leader sends to a peer: one message at a time while it looks for the matching entry, a stream, or a
 * snapshot.
 */
export type ProgressState = 'probe' | 'replicate' | 'snapshot';

/** What a leader knows of one peer. 0 ≤ match < next. */
export interface ProgressStatus {
  readonly state: ProgressState;
  readonly match: number;
  readonly next: number;
  readonly inflightMessages: number;
  readonly inflightBytes: number;
  /** Whether the peer is connected, and replied within the last election timeout. */
  readonly active: boolean;
  /**
   * Whether the peer lost entries it had acknowledged. It counts towards no quorum until it has them again.
   */
  readonly lost: boolean;
  /** For how long the peer has replied without getting the entries that it lacks. It is set from ten election timeouts on. */
  readonly stillMs?: number;
}

/** One member's view of itself, for `status`, health and metrics. */
export interface RaftStatus {
  readonly id: MemberId;
  readonly role: Role;
  readonly term: number;
  readonly votedFor: MemberId | null;
  readonly leaderId: MemberId | null;
  readonly commitIndex: number;
  readonly appliedIndex: number;
  readonly lastIndex: number;
  /** The last entry on this member's disk. */
  readonly durableIndex: number;
  readonly snapshotIndex: number;
  /** The size of the newest snapshot; 0 without one. */
  readonly snapshotBytes: number;
  /** The bytes of snapshots that this member has fetched from others since its start. */
  readonly fetchedBytes: number;
  /** The first entry that this member has in memory. */
  readonly firstIndex: number;
  /** The bytes of entry data in memory. */
  readonly logBytes: number;
  /** The newest commit index heard from any leader, including itself; 0 before the first contact. */
  readonly leaderCommit: number;
  /**
   * Whether this member has applied everything a leader had committed after the start (hazard 5). Stays true.
   */
  readonly caughtUp: boolean;
  /** Whether this member is the leader and has applied the no-op of its term. */
  readonly noopApplied: boolean;
  readonly configuration: Configuration;
  /** The progress of each peer, sorted by id. It is empty unless this member is the leader. */
  readonly progress: Readonly<Record<MemberId, ProgressStatus>>;
  /** Bytes of entry data above the commit index; limited by `maxUncommittedBytes`. */
  readonly uncommittedBytes: number;
  readonly pendingProposals: number;
  readonly pendingReads: number;
  /** The target of the leadership transfer under way; null if none. */
  readonly transferringTo: MemberId | null;
}

/** The part of the status that listeners follow. */
export interface RaftState {
  readonly role: Role;
  readonly term: number;
  readonly leaderId: MemberId | null;
  /**
   * Whether this member is the leader and has applied the no-op of its term. Only then may it act as leader.
   */
  readonly noopApplied: boolean;
}

export function sameState(a: RaftState, b: RaftState): boolean {
  return (
    a.role === b.role && a.term === b.term && a.leaderId === b.leaderId && a.noopApplied === b.noopApplied
  );
}
