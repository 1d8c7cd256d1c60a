import type { Random } from '../clock.ts';
import * as compaction from './compaction.ts';
import { votesWith, type ConfigurationChange } from './configuration.ts';
import { CoreState, type ReadResult, type SnapshotOffer } from './state.ts';
import * as election from './election.ts';
import { RaftInvariantError } from '../errors.ts';
import * as follower from './follower.ts';
import * as leader from './leader.ts';
import type { RaftLimits } from '../limits.ts';
import { RaftLog } from './log.ts';
import * as membership from './membership.ts';
import * as replication from './replication.ts';
import { appendAsLeader, becomeFollower, failReads, resetElectionTimer } from './roles.ts';
import type { ProgressStatus } from '../status.ts';
import type { StorageWrite, StoredState } from '../storage.ts';
import type { Configuration, Entry, MemberId, Message, Role, Snapshot, SnapshotMeta } from '../types.ts';

export interface CoreOptions {
  readonly id: MemberId;
  /** The id of this member's data directory. It votes only where the configuration names this directory. */
  readonly directory: string;
  /** Used only if `stored` has no configuration. */
  readonly configuration: Configuration;
  readonly stored: StoredState;
  readonly limits: RaftLimits;
  readonly random: Random;
}

/**
 * One batch of work for the user of the core. Carry it out in this order: restore, send the messages, start
 * the write, fetch the offered snapshot, resolve the reads. README.md lists the duties.
 */
export interface Work {
  /** Replaces the whole state of the state machine. Apply the entries that follow it afterwards. */
  readonly restore: Snapshot | null;
  /** Send these now: the state they depend on is already on disk. */
  readonly messages: readonly Message[];
  readonly write: { readonly id: number; readonly batch: StorageWrite } | null;
  /** Answer a read that has an index once that index is applied. */
  readonly reads: readonly ReadResult[];
  /** Fetch the data of this snapshot into the storage, then call `snapshotFetched`. Ignore it if that is under way. */
  readonly fetch: SnapshotOffer | null;
}

/**
 * The consensus of one member as a synchronous state machine: inputs change it, `takeWork` returns what to
 * do. It has no clock and no I/O; its only randomness is the injected generator. The user applies
 * `committedEntries` in order and carries out each `Work`.
 */
export class RaftCore {
  readonly #state: CoreState;

  constructor(options: CoreOptions) {
    const { id, directory, limits, random, stored } = options;
    const log = new RaftLog(stored, options.configuration);
    this.#state = new CoreState({ id, directory, limits, random, log, hardState: stored.hardState });
    resetElectionTimer(this.#state);
    const { voters, outgoing } = log.configuration;
    // A group of one has no other candidate: it need not wait.
    const isAlone = outgoing.length === 0 && voters.length === 1;
    if (isAlone && votesWith(log.configuration, id, directory)) this.#state.electionDeadlineMs = 0;
  }

  get role(): Role {
    return this.#state.role;
  }

  get term(): number {
    return this.#state.term;
  }

  get votedFor(): MemberId | null {
    return this.#state.votedFor;
  }

  get leaderId(): MemberId | null {
    return this.#state.leaderId;
  }

  get leaderCommit(): number {
    return this.#state.leaderCommit;
  }

  get uncommittedBytes(): number {
    return this.#state.uncommittedBytes;
  }

  get transferringTo(): MemberId | null {
    return this.#state.transfer?.to ?? null;
  }

  /** Whether this member lost entries it had acknowledged and has not received them again. */
  get hasLostEntries(): boolean {
    return this.#state.lostThrough > 0;
  }

  /** The index of the no-op that opened this leader's term; 0 if this member is not the leader. */
  get termStartIndex(): number {
    return this.#state.termStartIndex;
  }

  /** For reading only: all changes go through the core. */
  get log(): Omit<
    RaftLog,
    'append' | 'truncateFrom' | 'commitTo' | 'install' | 'compact' | 'takeUnwritten' | 'written'
  > {
    return this.#state.log;
  }

  progress(): Record<MemberId, ProgressStatus> {
    const core = this.#state;
    return Object.fromEntries(
      [...core.progress].map(([id, progress]) => [
        id,
        progress.status(membership.isReached(core, id), progress.standsStill(core.limits)),
      ]),
    );
  }

  /** Milliseconds until `tick` has something to do, if no other input arrives. */
  nextTimeoutMs(): number {
    const core = this.#state;
    if (core.role === 'leader') return Math.max(0, core.limits.heartbeatMs - core.heartbeatElapsedMs);
    return Math.max(0, core.electionDeadlineMs - core.electionElapsedMs);
  }

  tick(elapsedMs: number): void {
    const core = this.#state;
    if (core.role === 'leader') {
      leader.tickLeader(core, elapsedMs);
      return;
    }
    follower.tickForwardedReads(core, elapsedMs);
    election.tickElection(core, elapsedMs);
  }

  step(message: Message): void {
    const core = this.#state;
    if (message.type === 'preVote') election.handlePreVote(core, message);
    else if (message.type === 'preVoteReply') election.handlePreVoteReply(core, message);
    else if (message.term < core.term) this.#replyToOldTerm(message);
    else if (message.term === core.term) this.#handle(message);
    else if (message.type !== 'vote' || !election.ignoresVoteRequest(core, message)) {
      const leads = message.type === 'append' || message.type === 'heartbeat' || message.type === 'snapshot';
      becomeFollower(core, message.term, leads ? message.from : null);
      this.#handle(message);
    }
  }

  /**
   * Appends commands. Leader only.
   * @returns the index of the first one; the others follow it
   */
  propose(data: readonly Uint8Array[]): number {
    if (this.#state.role !== 'leader') throw new RaftInvariantError('only the leader appends entries');
    return appendAsLeader(this.#state, 'command', data);
  }

  /**
   * Appends a membership change. Leader only.
   * @returns the index of its entry
   * @throws ConfigurationRefusal if the change is not allowed now
   */
  proposeConfiguration(changes: readonly ConfigurationChange[]): number {
    return membership.proposeChange(this.#state, changes);
  }

  /**
   * Asks which index a read must wait for. Use a new key for each attempt; a later `Work` carries its result.
   */
  readIndex(key: number): void {
    if (this.#state.role === 'leader') this.#state.leaderReads.ask({ key });
    else this.#state.forwardedReads.ask(key);
  }

  /**
   * Starts a leadership transfer. Leader only.
   * @returns the reason for a refusal, or null if it started
   */
  transfer(to: MemberId): string | null {
    if (this.#state.role !== 'leader') return 'this member is not the leader';
    return leader.startTransfer(this.#state, to);
  }

  abortTransfer(): void {
    this.#state.transfer = null;
  }

  /**
   * Call this if the leader did not run for an election timeout: others may have elected a new one (hazard
   * 4).
   */
  stepDown(): void {
    if (this.#state.role === 'leader') becomeFollower(this.#state, this.#state.term, null);
  }

  /** Notes that the peer's socket has closed and one reconnect has failed. */
  peerDown(peer: MemberId): void {
    this.#state.downPeers.add(peer);
    this.#socketClosed(peer);
  }

  /**
   * Notes that a socket to the peer has opened. A new boot id means that the peer's previous process is gone.
   */
  peerUp(peer: MemberId, bootId: string): void {
    const before = this.#state.bootIds.get(peer);
    this.#state.bootIds.set(peer, bootId);
    this.#state.downPeers.delete(peer);
    if (before !== undefined && before !== bootId) this.#socketClosed(peer);
    this.#state.progress.get(peer)?.becomeProbe();
    // Requests sent on the previous socket may be lost.
    if (this.#state.leaderId === peer) failReads(this.#state, this.#state.forwardedReads.giveUp());
  }

  /** Notes that the write with this id is synced. */
  written(writeId: number): void {
    const core = this.#state;
    if (writeId !== core.inFlightWriteId) throw new RaftInvariantError(`write ${writeId} is not under way`);
    core.inFlightWriteId = null;
    core.writtenId = writeId;
    core.log.written();
    core.durableAdvanced = true;
    core.commitMayAdvance = true;
    core.releaseDeferred();
    election.ownVoteWritten(core);
    if (core.role === 'leader' && core.log.configurationIndex === 0) {
      // Write the initial configuration to the log, so that the log alone defines the members from now on.
      membership.appendConfiguration(core, core.log.configuration);
    }
  }

  /**
   * Returns the next entries to apply.
   * @param applied the last applied index
   */
  committedEntries(applied: number, budget: { maxEntries: number; maxBytes: number }): readonly Entry[] {
    const { log } = this.#state;
    return applied >= log.commitIndex ? [] : log.slice(applied + 1, log.commitIndex, budget);
  }

  /**
   * Describes a snapshot that the state machine can take now.
   * @param index the applied index
   */
  snapshotAt(index: number): SnapshotMeta {
    return compaction.snapshotAt(this.#state, index);
  }

  /** Adopts a snapshot of the state machine, whose data are in the storage, and compacts the log behind it. */
  compact(snapshot: Snapshot): void {
    compaction.compact(this.#state, snapshot);
  }

  /** Notes that the data of a snapshot that `Work` asked for are complete in the storage. */
  snapshotFetched(snapshot: Snapshot): void {
    follower.installSnapshot(this.#state, snapshot);
  }

  /** Whether the log lacks entries that the snapshot covers. */
  needsSnapshot(snapshot: Snapshot): boolean {
    return !follower.hasCovered(this.#state, snapshot);
  }

  /** Notes that a peer has asked for a chunk of a snapshot and got it, so its transfer makes progress. */
  chunkSent(peer: MemberId, offset?: number): void {
    this.#state.progress.get(peer)?.chunkSent(offset);
  }

  takeWork(): Work {
    const core = this.#state;
    if (core.role === 'leader') this.#lead();
    else {
      follower.replyToLeader(core);
      follower.askForReads(core);
    }
    const write = this.#takeWrite();
    const work = {
      restore: core.snapshotToRestore,
      messages: core.outbox,
      write,
      reads: core.readResults,
      fetch: core.snapshotToFetch,
    };
    core.snapshotToRestore = null;
    core.snapshotToFetch = null;
    core.outbox = [];
    core.readResults = [];
    return work;
  }

  #lead(): void {
    const core = this.#state;
    // Without open sockets to a quorum, the leader neither commits nor confirms reads. The sockets reopen
    // soon, or it steps down.
    const mayAnswer = leader.hasQuorumOfSockets(core);
    if (mayAnswer) replication.advanceCommit(core);
    membership.finishChange(core);
    membership.promoteLearner(core);
    replication.sendAppends(core);
    leader.advanceTransfer(core);
    if (mayAnswer) replication.confirmReads(core);
    membership.leaveIfRemoved(core);
  }

  #takeWrite(): Work['write'] {
    const core = this.#state;
    const { log, limits } = core;
    if (core.inFlightWriteId !== null) return null;
    if (!core.hardStateDirty && !log.hasUnwritten && core.snapshotToWrite === null) return null;
    // A vote, asked for or granted, depends on the whole log: write all of it in the same batch.
    const bounded = { maxEntries: limits.maxWriteEntries, maxBytes: limits.maxWriteBytes };
    const entries = log.takeUnwritten(
      core.hardStateDirty ? { maxEntries: Infinity, maxBytes: Infinity } : bounded,
    );
    const id = core.nextWriteId;
    const batch: StorageWrite = {
      hardState: {
        term: core.term,
        votedFor: core.votedFor,
        commit: Math.min(log.commitIndex, log.claimedIndex),
      },
      entries,
      snapshot: core.snapshotToWrite,
      pinned: compaction.pinnedSnapshots(core),
    };
    core.nextWriteId += 1;
    core.inFlightWriteId = id;
    core.hardStateDirty = false;
    core.snapshotToWrite = null;
    return { id, batch };
  }

  #socketClosed(peer: MemberId): void {
    const core = this.#state;
    core.progress.get(peer)?.becomeProbe();
    if (core.leaderId !== peer) return;
    election.leaderIsGone(core);
    failReads(core, core.forwardedReads.giveUp());
  }

  /** Tells the sender the current term, so that an old leader steps down and an old candidate catches up. */
  #replyToOldTerm(message: Message): void {
    const core = this.#state;
    const { from, type } = message;
    if (type === 'vote') core.send(from, { type: 'voteReply', granted: false });
    else if (type === 'readIndex')
      core.send(from, { type: 'readIndexReply', token: message.token, index: null });
    else if (type === 'append' || type === 'heartbeat' || type === 'snapshot') {
      core.send(from, {
        type: 'appendReply',
        success: false,
        index: 0,
        hintIndex: 0,
        hintTerm: 0,
        lost: false,
      });
    }
  }

  #handle(message: Message): void {
    const core = this.#state;
    const leads = core.role === 'leader';
    switch (message.type) {
      case 'vote':
        return election.handleVote(core, message);
      case 'voteReply':
        return election.handleVoteReply(core, message);
      case 'append':
        return follower.handleAppend(core, message);
      case 'heartbeat':
        return follower.handleHeartbeat(core, message);
      case 'snapshot':
        return follower.handleSnapshot(core, message);
      case 'appendReply':
        return leads ? replication.handleAppendReply(core, message) : undefined;
      case 'heartbeatReply':
        return leads ? replication.handleHeartbeatReply(core, message) : undefined;
      case 'readIndex':
        return replication.handleReadIndex(core, message);
      case 'readIndexReply':
        return follower.handleReadIndexReply(core, message);
      case 'timeoutNow':
        return election.handleTimeoutNow(core, message);
      case 'mayReplace':
        return election.handleMayReplace(core, message);
      case 'preVote':
      case 'preVoteReply':
        throw new RaftInvariantError(`a ${message.type} must be handled before its term is compared`);
    }
  }
}
