/** A member's id, as operators name it (`n1`). */
export type MemberId = string;

/**
 * What an entry holds: nothing (the first of a leader's term), a command for the state machine, or a
 * configuration.
 */
export type EntryKind = 'noop' | 'command' | 'config';

/**
 * One entry of the log. `index` starts at 1 and increases by one; `term` never decreases. Never modify
 * `data`.
 */
export interface Entry {
  readonly index: number;
  readonly term: number;
  readonly kind: EntryKind;
  /** The same bytes are stored, sent and applied. Empty for a no-op. */
  readonly data: Uint8Array;
}

/** The state that must be on disk before any message that depends on it is sent (paper, figure 2). */
export interface HardState {
  readonly term: number;
  readonly votedFor: MemberId | null;
  /** The commit index, as a hint that shortens the replay. Safety never depends on it. */
  readonly commit: number;
}

/**
 * Who a member is. An id alone is not enough: a member that lost its data directory has forgotten its votes
 * and acknowledgements, so it is another member until the group says otherwise.
 */
export interface MemberRecord {
  /** The random id of its data directory. */
  readonly directory: string;
  /** Where the others reach it, `host:port`. */
  readonly address: string;
  /** Whether it becomes a voter as soon as it has caught up. */
  readonly promote: boolean;
}

/**
 * The members of the group. During a joint change `outgoing` has the old voters; otherwise it is empty
 * (paper, section 6).
 */
export interface Configuration {
  readonly voters: readonly MemberId[];
  readonly outgoing: readonly MemberId[];
  readonly learners: readonly MemberId[];
  /** Outgoing voters that become learners when the joint change ends. */
  readonly learnersNext: readonly MemberId[];
  /** Every id of the four lists above has a record. */
  readonly members: Readonly<Record<MemberId, MemberRecord>>;
  /**
   * The ids that were removed and have not returned. An id returns like a new one, as a learner. A member is its id and
   * its directory, so it never votes in place of its former self.
   */
  readonly removed: readonly MemberId[];
}

/** Where a snapshot stands in the log. */
export interface SnapshotMeta {
  /** The last entry the snapshot covers. */
  readonly index: number;
  readonly term: number;
  readonly configuration: Configuration;
}

/**
 * Describes the state machine's state as bytes, in place of the log up to `meta.index`. The bytes are in the storage,
 * in chunks. Snapshots with equal index, term, size and checksum have the same bytes, whichever member made them.
 */
export interface Snapshot {
  readonly meta: SnapshotMeta;
  /** The size of the data. */
  readonly bytes: number;
  /** CRC-32 of the data. */
  readonly crc: number;
}

interface Envelope {
  readonly from: MemberId;
  readonly to: MemberId;
  /** The sender's term. In a pre-vote request and a granted reply: the term the candidate would start. */
  readonly term: number;
}

interface Padded {
  /**
   * Set if the message tests whether the link carries entries. A transport should send it as it sends an `append`, and make
   * it larger than any packet.
   */
  readonly padded?: true;
}

/** All messages between members. Numbers are safe integers ≥ 0; the wire codec checks this. */
export type Message =
  | (Envelope & Padded & { readonly type: 'preVote'; readonly lastIndex: number; readonly lastTerm: number })
  | (Envelope & Padded & { readonly type: 'preVoteReply'; readonly granted: boolean })
  | (Envelope & {
      readonly type: 'vote';
      readonly lastIndex: number;
      readonly lastTerm: number;
      /** The leader itself asked for this election, so voters do not refuse in its favour. */
      readonly transfer: boolean;
    })
  | (Envelope & { readonly type: 'voteReply'; readonly granted: boolean })
  | (Envelope & {
      readonly type: 'append';
      readonly prevIndex: number;
      readonly prevTerm: number;
      readonly commit: number;
      readonly entries: readonly Entry[];
    })
  | (Envelope & {
      readonly type: 'appendReply';
      /**
       * If true, `index` is the last entry known to match the leader's log. If false, it is the refused
       * `prevIndex`.
       */
      readonly success: boolean;
      readonly index: number;
      /** If refused: the last entry of the follower's log that may still match (back-off by term). */
      readonly hintIndex: number;
      readonly hintTerm: number;
      /**
       * The follower lost entries it had acknowledged. It counts towards no quorum, whatever it grants, and
       * asks for the log from `hintIndex` again (hazard 18).
       */
      readonly lost: boolean;
    })
  | (Envelope & { readonly type: 'heartbeat'; readonly commit: number; readonly round: number })
  | (Envelope & { readonly type: 'heartbeatReply'; readonly round: number })
  | (Envelope & { readonly type: 'readIndex'; readonly token: number })
  | (Envelope & {
      readonly type: 'readIndexReply';
      readonly token: number;
      /** The index to wait for; null if refused: ask again. */
      readonly index: number | null;
    })
  /** The leader offers its snapshot. The follower fetches the data (`Transport.fetchChunk`) if it needs them. */
  | (Envelope & { readonly type: 'snapshot'; readonly snapshot: Snapshot })
  | (Envelope & {
      readonly type: 'timeoutNow';
      /**
       * The end of the leader's log and its heartbeat round when it sent this. If the follower has seen
       * anything newer, it ignores the request.
       */
      readonly lastIndex: number;
      readonly round: number;
    })
  /** The leader can commit nothing, and lets the others elect a successor if they can. It leads on until they have. */
  | (Envelope & { readonly type: 'mayReplace' });

/** What a member is in its term. */
export type Role = 'follower' | 'preCandidate' | 'candidate' | 'leader';
