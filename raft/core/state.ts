import type { Random } from '../clock.ts';
import type { RaftLimits } from '../limits.ts';
import type { RaftLog } from './log.ts';
import type { Progress } from './progress.ts';
import { ForwardedReads, LeaderReads } from './reads.ts';
import type { HardState, MemberId, Message, Role, Snapshot } from '../types.ts';

/** The result of a read attempt: wait until `index` is applied, or (null) the attempt failed: start another one. */
export interface ReadResult {
  readonly key: number;
  readonly index: number | null;
}

/** A snapshot that this member needs, and the leader that has it. */
export interface SnapshotOffer {
  readonly from: MemberId;
  readonly snapshot: Snapshot;
}

type Unaddressed<M> = M extends Message ? Omit<M, 'from' | 'to' | 'term'> : never;
export type MessageBody = Unaddressed<Message>;

/** A message that may leave only after a write is on disk. */
interface DeferredMessage {
  readonly writeId: number;
  readonly message: Message;
}

/** The state of one member's core, shared by the functions that implement its parts. */
export class CoreState {
  readonly id: MemberId;
  /** The id of this member's data directory. */
  readonly directory: string;
  readonly limits: RaftLimits;
  readonly random: Random;
  readonly log: RaftLog;

  /** The current term. It never decreases. */
  term: number;
  /** This member's vote in `term`. Changes at most once per term, from null. */
  votedFor: MemberId | null;
  role: Role = 'follower';
  /** The leader of `term`, if known. Equals `id` exactly while `role` is leader. */
  leaderId: MemberId | null = null;
  /** The newest commit index heard from any leader, including itself. */
  leaderCommit = 0;

  // The next fields track writes. At most one is under way: `inFlightWriteId` is null or `nextWriteId - 1`,
  // and `writtenId < nextWriteId`.
  nextWriteId = 1;
  writtenId = 0;
  /** The write that contains the current term and vote. */
  hardStateWriteId = 0;
  /** Term or vote changed and no write contains the change yet: then `hardStateWriteId` is `nextWriteId`. */
  hardStateDirty = false;
  inFlightWriteId: number | null = null;
  snapshotToWrite: Snapshot | null = null;

  // The next fields are the contents of the next `Work`.
  outbox: Message[] = [];
  /** The messages that wait for a write. All are of the current term, and each has `writeId > writtenId`. */
  deferred: DeferredMessage[] = [];
  readResults: ReadResult[] = [];
  snapshotToRestore: Snapshot | null = null;
  snapshotToFetch: SnapshotOffer | null = null;

  /** Time since the election timer was reset. The member campaigns once it reaches `electionDeadlineMs`. */
  electionElapsedMs = 0;
  electionDeadlineMs = 0;
  /** Leader: time since the last heartbeat round. */
  heartbeatElapsedMs = 0;
  /** The leader is known to be gone: campaign again soon instead of after a whole election timeout. */
  leaderGone = false;
  /** The last term in which this member let another pre-candidate go first; -1: none. */
  yieldedInTerm = -1;
  /** For how much longer this member does not campaign, because it has stepped aside. It ends when another leads. */
  abstainsMs = 0;
  /** Follower: for how much longer it helps to replace the leader that it hears, because that leader has allowed it. */
  mayReplaceMs = 0;
  /** Follower: the peers from which a padded message has arrived in that time. It helps only those. */
  readonly soundPeers = new Set<MemberId>();
  /** Leader: the time until it tells its peers again that they may replace it. */
  nextOfferMs = 0;

  /** Replies to the current campaign, by member. The first reply counts. */
  readonly votes = new Map<MemberId, boolean>();
  /** Candidate: the write that contains its own vote and its log; 0 once that is on disk, and in other roles. */
  candidacyWriteId = 0;

  // The next fields belong to a follower, and are reset for each leader and term. 0 <= ackedIndex <=
  // matchedIndex <= log.lastIndex.
  /** The log matches the leader's up to here. */
  matchedIndex = 0;
  ackedIndex = 0;
  /** Whether the leader waits for a reply to an append or a snapshot. */
  ackOwed = false;
  /** The newest heartbeat round of this leader. */
  heardRound = 0;
  /** A lower bound for the leader's `match` of this member. It may stem from before a restart. */
  heardMatch = 0;

  /** Whether a write has ended since the last reply to the leader. */
  durableAdvanced = false;
  /**
   * This member acknowledged entries up to here and lost some of them: it neither votes nor acknowledges until it
   * has them again (hazard 18). 0: none lost.
   */
  lostThrough = 0;

  // The next fields belong to a leader, and are empty or 0 in other roles.
  /** The progress of each other member of the newest configuration, sorted by id. */
  progress = new Map<MemberId, Progress>();
  /** The commit index at the last heartbeat. A learner that has it is at most one heartbeat behind. */
  commitAtHeartbeat = 0;
  /** The index of the no-op that opened the term. */
  termStartIndex = 0;
  /** Bytes of entry data in (commitIndex, lastIndex]. */
  uncommittedBytes = 0;
  /** Whether the commit index must be computed again, because an index that it depends on has changed. */
  commitMayAdvance = false;
  /** How long the leader has been without open sockets to a quorum. */
  cutOffMs = 0;
  /** The leadership transfer under way. `asked` says whether the target was told to campaign. */
  transfer: { readonly to: MemberId; elapsedMs: number; asked: boolean } | null = null;

  readonly leaderReads = new LeaderReads();
  readonly forwardedReads: ForwardedReads;

  /** Peers whose socket closed and did not reopen at once. */
  readonly downPeers = new Set<MemberId>();
  /** The last boot id of each peer. */
  readonly bootIds = new Map<MemberId, string>();

  constructor(parts: {
    id: MemberId;
    directory: string;
    limits: RaftLimits;
    random: Random;
    log: RaftLog;
    hardState: HardState;
  }) {
    this.id = parts.id;
    this.directory = parts.directory;
    this.limits = parts.limits;
    this.random = parts.random;
    this.log = parts.log;
    this.term = parts.hardState.term;
    this.votedFor = parts.hardState.votedFor;
    this.forwardedReads = new ForwardedReads(parts.random);
    // The commit hint was written together with the entries up to it: a shorter log has lost some.
    if (parts.hardState.commit > this.log.lastIndex) this.lostThrough = parts.hardState.commit;
  }

  /** Whether the current term and vote are on disk. */
  get hardStateIsDurable(): boolean {
    return this.hardStateWriteId <= this.writtenId;
  }

  send(to: MemberId, body: MessageBody, term = this.term): void {
    this.outbox.push({ from: this.id, to, term, ...body });
  }

  /** Sends the message once the write is on disk, unless the term has changed by then. */
  sendAfter(writeId: number, to: MemberId, body: MessageBody): void {
    if (writeId <= this.writtenId) this.send(to, body);
    else this.deferred.push({ writeId, message: { from: this.id, to, term: this.term, ...body } });
  }

  releaseDeferred(): void {
    const due = this.deferred.filter((each) => each.writeId <= this.writtenId);
    if (due.length === 0) return;
    this.deferred = this.deferred.filter((each) => each.writeId > this.writtenId);
    for (const { message } of due) this.outbox.push(message);
  }

  /** Changes term and vote. The next write contains them. */
  setHardState(term: number, votedFor: MemberId | null): void {
    if (term === this.term && votedFor === this.votedFor) return;
    if (term > this.term) this.deferred = [];
    this.term = term;
    this.votedFor = votedFor;
    this.hardStateDirty = true;
    this.hardStateWriteId = this.nextWriteId;
  }

  /** Returns a random integer, uniform in [from, from + range). */
  draw(from: number, range: number): number {
    return from + Math.floor((this.random.nextUint32() / 2 ** 32) * range);
  }
}
