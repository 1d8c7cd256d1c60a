import { RaftInvariantError } from './errors.ts';

/** All limits and periods of one member. `checkedLimits` asserts how they relate. */
export interface RaftLimits {
  /** Time between a leader's heartbeats. */
  readonly heartbeatMs: number;
  /** A follower campaigns after this much silence. The actual timeout is drawn from [this, 1.5 × this) each time. */
  readonly electionTimeoutMs: number;
  /** After the leader's socket closes, a follower starts a pre-vote within this time, at a random moment. */
  readonly failoverJitterMs: number;
  /** The leader offers a snapshot again if the follower has asked for nothing for this time. */
  readonly snapshotRetryMs: number;
  /**
   * Both ends give up a snapshot's transfer after this long without progress. A slow link must carry one chunk in this
   * time.
   */
  readonly snapshotIdleMs: number;
  /** The bytes in one chunk of a snapshot. All members need the same value, or a transfer may start over. */
  readonly snapshotChunkBytes: number;
  /** The most bytes of data in one proposal. */
  readonly maxEntryBytes: number;
  /** The most bytes of entry data in one append message. A single entry may exceed it. */
  readonly maxAppendBytes: number;
  readonly maxAppendEntries: number;
  /** The most append messages to one follower that wait for a reply. */
  readonly maxInflightMessages: number;
  /** The most bytes of entry data in the append messages to one follower that wait for a reply. */
  readonly maxInflightBytes: number;
  /** The most bytes of entry data in one storage write. A single entry may exceed it. */
  readonly maxWriteBytes: number;
  readonly maxWriteEntries: number;
  /** The most bytes of entry data above the commit index. Beyond it the leader refuses proposals. */
  readonly maxUncommittedBytes: number;
  /** The most proposals of this member that wait to be applied. */
  readonly maxPendingProposals: number;
  /** The most read barriers of one kind that wait at this member. */
  readonly maxPendingReads: number;
  /** The most read attempts of this member that are open at once. Later reads wait until one ends. */
  readonly maxReadAttempts: number;
  /** The most entries that are applied in one turn of the event loop. */
  readonly maxApplyEntries: number;
  /**
   * The most bytes of entry data that are applied in one turn of the event loop. A single entry may exceed
   * it.
   */
  readonly maxApplyBytes: number;
  /**
   * The node takes a snapshot at each index that is a multiple of this, so that all members have the same
   * snapshots.
   */
  readonly snapshotEveryEntries: number;
  /** The node also takes a snapshot after this many bytes of entry data. */
  readonly snapshotEveryBytes: number;
  /**
   * To restart faster, the node also takes a snapshot once it has applied nothing for this long, if
   * `snapshotAtRestBytes` is reached.
   */
  readonly snapshotAtRestMs: number;
  /**
   * An idle node takes a snapshot only if the entry data since the last one have this many bytes, and a
   * quarter of that snapshot's size. Entries that took long to apply count extra.
   */
  readonly snapshotAtRestBytes: number;
  /** Entries kept in memory behind a snapshot, so that a follower slightly behind needs no snapshot. */
  readonly trailingEntries: number;
  /**
   * The most bytes of data in the trailing entries. Behind a smaller snapshot only as much as its size is
   * kept, but at least a quarter of this limit.
   */
  readonly trailingBytes: number;
  /**
   * The most bytes of entry data kept in memory behind a snapshot that a follower fetches, so that the
   * follower needs no second snapshot.
   */
  readonly pinnedBytes: number;
}

/** The limits of a node that is given none. */
export const DEFAULT_LIMITS: RaftLimits = {
  heartbeatMs: 100,
  electionTimeoutMs: 1_000,
  failoverJitterMs: 30,
  snapshotRetryMs: 2_000,
  snapshotIdleMs: 30_000,
  snapshotChunkBytes: 256 * 1024,
  maxEntryBytes: 1024 * 1024,
  maxAppendBytes: 1024 * 1024,
  maxAppendEntries: 4_096,
  maxInflightMessages: 64,
  maxInflightBytes: 16 * 1024 * 1024,
  maxWriteBytes: 4 * 1024 * 1024,
  maxWriteEntries: 8_192,
  maxUncommittedBytes: 64 * 1024 * 1024,
  maxPendingProposals: 16_384,
  maxPendingReads: 65_536,
  maxReadAttempts: 1_024,
  maxApplyEntries: 512,
  maxApplyBytes: 128 * 1024,
  snapshotEveryEntries: 50_000,
  snapshotEveryBytes: 64 * 1024 * 1024,
  snapshotAtRestMs: 1_000,
  snapshotAtRestBytes: 1024 * 1024,
  trailingEntries: 5_000,
  trailingBytes: 16 * 1024 * 1024,
  pinnedBytes: 128 * 1024 * 1024,
};

/**
 * Fills in the defaults and asserts the relations between the limits.
 * @throws RaftInvariantError if a limit is not a positive integer or a relation does not hold
 */
export function checkedLimits(given: Partial<RaftLimits> = {}): RaftLimits {
  const { electionTimeoutMs, failoverJitterMs, snapshotRetryMs, snapshotIdleMs } = {
    ...DEFAULT_LIMITS,
    ...given,
  };
  const limits: RaftLimits = {
    ...DEFAULT_LIMITS,
    // If only the election timeout is given, these three limits are adjusted to fit it.
    failoverJitterMs: Math.max(1, Math.min(failoverJitterMs, electionTimeoutMs - 1)),
    snapshotRetryMs: Math.max(snapshotRetryMs, electionTimeoutMs),
    snapshotIdleMs: Math.max(snapshotIdleMs, snapshotRetryMs, electionTimeoutMs),
    ...given,
  };
  for (const [name, value] of Object.entries(limits)) {
    const least = name === 'trailingEntries' ? 0 : 1;
    if (!Number.isSafeInteger(value) || value < least)
      throw new RaftInvariantError(`limit ${name} is ${value}: it must be an integer of at least ${least}`);
  }
  const relations: [holds: boolean, text: string][] = [
    [limits.electionTimeoutMs >= 3 * limits.heartbeatMs, 'electionTimeoutMs >= 3 * heartbeatMs'],
    [limits.failoverJitterMs < limits.electionTimeoutMs, 'failoverJitterMs < electionTimeoutMs'],
    [limits.snapshotRetryMs >= limits.electionTimeoutMs, 'snapshotRetryMs >= electionTimeoutMs'],
    [limits.snapshotIdleMs >= limits.snapshotRetryMs, 'snapshotIdleMs >= snapshotRetryMs'],
    [limits.maxInflightBytes >= limits.maxAppendBytes, 'maxInflightBytes >= maxAppendBytes'],
    [limits.maxInflightBytes >= limits.maxEntryBytes, 'maxInflightBytes >= maxEntryBytes'],
    [limits.maxUncommittedBytes >= limits.maxEntryBytes, 'maxUncommittedBytes >= maxEntryBytes'],
    [limits.trailingEntries <= limits.snapshotEveryEntries, 'trailingEntries <= snapshotEveryEntries'],
  ];
  for (const [holds, text] of relations) {
    if (!holds) throw new RaftInvariantError(`limits must satisfy ${text}`);
  }
  return limits;
}
