import { Applier } from './applier.ts';
import { ConfigurationRefusal, type ConfigurationChange } from '../core/configuration.ts';
import { RaftCore, type Work } from '../core/core.ts';
import { notLeader, RaftError } from '../errors.ts';
import { LeaderRequests } from './requests.ts';
import { checkedLimits, type RaftLimits } from '../limits.ts';
import { TransportMembers, StateListeners } from './listeners.ts';
import { PendingProposals, type Applied } from './proposals.ts';
import { ReadBarriers } from './read-barriers.ts';
import { Snapshots } from './snapshots.ts';
import type { RaftState, RaftStatus } from '../status.ts';
import type { StoredState, RaftStorage } from '../storage.ts';
import type { Configuration, MemberId, Message } from '../types.ts';
import { WakeUp } from './deadlines.ts';
import type { Clock, Random } from '../clock.ts';
import type { StateMachine } from '../state-machine.ts';
import type { Transport } from '../transport.ts';

/** What one member is built from. The node owns the storage, the transport and the state machine from its start on. */
export interface RaftNodeOptions {
  readonly id: MemberId;
  /**
   * The id of the data directory behind `storage`: random, and created with it. A configuration names it, so
   * that a member which lost its data is not taken for the one before.
   */
  readonly directory: string;
  /**
   * The initial members (`newGroup`). Used only if the storage has no configuration. A member that joins later
   * starts without voters; `members` then says where the group is.
   */
  readonly configuration: Configuration;
  /** The node loads it at start and closes it at stop. */
  readonly storage: RaftStorage;
  /** The node binds, starts and stops it. */
  readonly transport: Transport;
  /** Must be empty at start: the node restores the snapshot and replays the log. */
  readonly stateMachine: StateMachine;
  readonly clock: Clock;
  readonly random: Random;
  readonly limits?: Partial<RaftLimits>;
}

/**
 * One member of a Raft group: the loop that carries out the core's work.
 *
 * An input changes the core at once. A turn of the loop, deferred until the input that has already arrived is
 * processed, carries out the resulting work, so that everything that arrives together is sent, written and
 * applied together. Only one write is under way at a time; the next batch gathers meanwhile.
 *
 * Deadlines are points in time on `clock.now()`. Failed requests reject with `RaftError`.
 *
 * @example
 * const node = await RaftNode.start({
 *   id: 'n1', directory, configuration, storage, transport, stateMachine, clock, random,
 * });
 * const { index, result } = await node.propose(data, clock.now() + 1_000);
 */
export class RaftNode {
  readonly #options: RaftNodeOptions;
  readonly #limits: RaftLimits;
  readonly #core: RaftCore;
  readonly #applier: Applier;
  readonly #proposals: PendingProposals;
  readonly #barriers: ReadBarriers;
  readonly #requests = new LeaderRequests();
  readonly #stateListeners: StateListeners;
  readonly #fatalListeners = new Set<(error: Error) => void>();
  readonly #snapshots: Snapshots;
  readonly #wakeUp: WakeUp;
  readonly #transportMembers: TransportMembers;
  #lastSeenMs: number;
  #turnIsDue = false;
  #writing: Promise<void> = Promise.resolve();
  #fatal: Error | null = null;
  #stopping: Promise<void> | null = null;
  #transportStopped: Promise<void> | null = null;
  #caughtUp = false;

  /** Loads the storage, restores the snapshot and opens the transport. Rejects if any of these fails. */
  static async start(options: RaftNodeOptions): Promise<RaftNode> {
    const limits = checkedLimits(options.limits);
    const stored = await options.storage.load();
    const node = new RaftNode(options, limits, stored);
    if (stored.snapshot !== null) await node.#applier.restore(stored.snapshot);
    node.#transportMembers.update(node.#core.log);
    options.transport.bind({
      onMessages: (messages) => node.#input(() => node.#step(messages)),
      onPeerUp: (peer, bootId) => node.#input(() => node.#core.peerUp(peer, bootId)),
      onPeerDown: (peer) => node.#input(() => node.#core.peerDown(peer)),
      onChunkAsked: (peer, snapshot, offset) => node.#snapshots.chunkFor(peer, snapshot, offset),
    });
    await options.transport.start();
    node.#lastSeenMs = options.clock.now();
    node.#becomeCaughtUp();
    node.#schedule();
    return node;
  }

  private constructor(options: RaftNodeOptions, limits: RaftLimits, stored: StoredState) {
    this.#options = options;
    this.#limits = limits;
    this.#proposals = new PendingProposals(limits);
    this.#barriers = new ReadBarriers(limits);
    const { id, directory, configuration, random, stateMachine, clock, storage, transport } = options;
    this.#core = new RaftCore({ id, directory, configuration, random, limits, stored });
    this.#applier = new Applier({
      core: this.#core,
      stateMachine,
      storage,
      clock,
      limits,
      onApplied: (entry, result) => {
        this.#proposals.applied(entry, result);
        this.#requests.applied(entry);
      },
    });
    this.#snapshots = new Snapshots({
      core: this.#core,
      applier: this.#applier,
      storage,
      transport,
      clock,
      limits,
      durableIndex: stored.snapshot?.meta.index ?? 0,
      input: (change) => this.#input(change),
      onFailed: (error) => this.#fail(error),
    });
    this.#transportMembers = new TransportMembers(transport);
    this.#wakeUp = new WakeUp(clock, () => this.#input(() => this.#barriers.retry()));
    this.#lastSeenMs = clock.now();
    this.#stateListeners = new StateListeners(this.state);
  }

  /**
   * Appends a command. Leader only.
   * @returns its place in the log and its result, once this member has applied exactly this entry
   */
  propose(data: Uint8Array, deadlineMs: number): Promise<Applied> {
    const refusal =
      this.#refusal(deadlineMs) ??
      this.#leaderRefusal() ??
      this.#proposals.refusal(data, this.#core.uncommittedBytes);
    if (refusal !== null) return Promise.reject(refusal);
    this.#schedule();
    return this.#proposals.add(data, deadlineMs);
  }

  /**
   * Waits until this member has applied everything that was committed when the call was made (ReadIndex;
   * thesis, section 6.4). Works on any member; waits while no leader is known.
   * @param waitsForApply false: resolve as soon as the index is known, which proves only that there was a
   *   leader after the call. Each kind has its own limit of `maxPendingReads`.
   * @returns the index that a read at this moment must see
   */
  readBarrier(deadlineMs: number, waitsForApply = true): Promise<number> {
    const refusal = this.#refusal(deadlineMs) ?? this.#barriers.refusal(this.#core.leaderId, waitsForApply);
    if (refusal !== null) return Promise.reject(refusal);
    this.#schedule();
    return this.#barriers.add(deadlineMs, waitsForApply);
  }

  /**
   * Transfers the leadership. Leader only. Resolves once another member is the leader; if it fails, this one
   * remains the leader. Proposals wait meanwhile.
   */
  transferLeadership(to: MemberId, deadlineMs: number): Promise<void> {
    const refusal = this.#refusal(deadlineMs) ?? this.#leaderRefusal();
    if (refusal !== null) return Promise.reject(refusal);
    const why = this.#core.transfer(to);
    if (why !== null) return Promise.reject(new RaftError('refused', why, this.#core.leaderId));
    this.#schedule();
    return this.#requests.addTransfer(to, deadlineMs);
  }

  /** Changes the members. Leader only. Resolves once the new configuration is committed and no longer joint. */
  changeConfiguration(changes: readonly ConfigurationChange[], deadlineMs: number): Promise<Configuration> {
    const refusal = this.#refusal(deadlineMs) ?? this.#leaderRefusal();
    if (refusal !== null) return Promise.reject(refusal);
    try {
      const index = this.#core.proposeConfiguration(changes);
      this.#transportMembers.update(this.#core.log);
      this.#schedule();
      return this.#requests.addChange({ index, term: this.#core.term }, deadlineMs);
    } catch (error) {
      if (!(error instanceof ConfigurationRefusal)) throw error;
      return Promise.reject(new RaftError('refused', error.message, this.#core.leaderId));
    }
  }

  /** The part of `status` that is cheap to ask for again and again. */
  get state(): RaftState {
    const { role, term, leaderId, termStartIndex } = this.#core;
    const noopApplied = role === 'leader' && this.#applier.appliedIndex >= termStartIndex;
    return { role, term, leaderId, noopApplied };
  }

  /** Returns this member's view of itself. It costs little and asks no other member. */
  status(): RaftStatus {
    const core = this.#core;
    return {
      id: this.#options.id,
      ...this.state,
      votedFor: core.votedFor,
      commitIndex: core.log.commitIndex,
      appliedIndex: this.#applier.appliedIndex,
      lastIndex: core.log.lastIndex,
      durableIndex: core.log.durableIndex,
      snapshotIndex: core.log.snapshotIndex,
      snapshotBytes: core.log.snapshot?.bytes ?? 0,
      fetchedBytes: this.#snapshots.fetchedBytes,
      firstIndex: core.log.firstIndex,
      logBytes: core.log.bytes,
      leaderCommit: core.leaderCommit,
      caughtUp: this.#caughtUp,
      configuration: core.log.configuration,
      progress: core.progress(),
      uncommittedBytes: core.uncommittedBytes,
      pendingProposals: this.#proposals.size,
      pendingReads: this.#barriers.size,
      transferringTo: core.transferringTo,
    };
  }

  /** Calls the listener at once with the current state, then on each change. Returns the unsubscriber. */
  onState(listener: (state: RaftState) => void): () => void {
    return this.#stateListeners.add(listener);
  }

  /** Tells the listener which error stopped the node. Returns a function that unsubscribes. */
  onFatal(listener: (error: Error) => void): () => void {
    this.#fatalListeners.add(listener);
    if (this.#fatal !== null) listener(this.#fatal);
    return () => this.#fatalListeners.delete(listener);
  }

  /** Takes a snapshot at the applied index and compacts the log. Returns that index once it is on disk. */
  snapshotNow(): Promise<number> {
    if (this.#hasStopped) return Promise.reject(new RaftError('stopped', 'the node has stopped'));
    return this.#snapshots.now();
  }

  /** Waits for the current write, then closes transport and storage. Open requests reject. */
  stop(): Promise<void> {
    this.#stopping ??= this.#close();
    return this.#stopping;
  }

  get #hasStopped(): boolean {
    return this.#stopping !== null || this.#fatal !== null;
  }

  async #close(): Promise<void> {
    this.#rejectAll();
    await this.#stopTransport();
    await this.#writing;
    await this.#options.storage.close();
  }

  #stopTransport(): Promise<void> {
    this.#transportStopped ??= this.#options.transport.stop();
    return this.#transportStopped;
  }

  /** Rejects everything that waits. */
  #rejectAll(): void {
    this.#wakeUp.cancel();
    this.#proposals.failAll();
    this.#barriers.failAll();
    this.#requests.failAll();
    this.#snapshots.stop();
  }

  #fail(error: unknown): void {
    if (this.#hasStopped) return;
    const fatal = error instanceof Error ? error : new Error(String(error));
    this.#fatal = fatal;
    this.#rejectAll();
    this.#stopTransport().catch(() => undefined);
    for (const listener of this.#fatalListeners) listener(fatal);
  }

  #refusal(deadlineMs: number): RaftError | null {
    if (this.#hasStopped) return new RaftError('stopped', 'the node has stopped');
    if (deadlineMs > this.#options.clock.now()) return null;
    return new RaftError(
      'deadlineExceeded',
      'the deadline had passed when the request was made',
      this.#core.leaderId,
    );
  }

  #leaderRefusal(): RaftError | null {
    return this.#core.role === 'leader' ? null : notLeader(this.#core.leaderId);
  }

  /** Passes one input to the core. If that throws, the node stops. */
  #input(change: () => void): void {
    if (this.#hasStopped) return;
    try {
      this.#observeTime();
      change();
      this.#transportMembers.update(this.#core.log);
    } catch (error) {
      this.#fail(error);
      return;
    }
    this.#schedule();
  }

  #step(messages: readonly Message[]): void {
    for (const message of messages) if (message.to === this.#options.id) this.#core.step(message);
  }

  #schedule(): void {
    if (this.#turnIsDue || this.#hasStopped) return;
    this.#turnIsDue = true;
    this.#options.clock.defer(() => {
      this.#turnIsDue = false;
      if (this.#hasStopped) return;
      try {
        this.#turn();
      } catch (error) {
        this.#fail(error);
      }
    });
  }

  /**
   * Tells the core how much time passed since the last call. A leader that did not run for two election
   * timeouts steps down first. After a shorter stall the others may still follow it, above all if they lack CPU too.
   * Then the messages waiting in the sockets are processed before the lost time, and only one heartbeat's worth of it
   * counts (hazard 4).
   */
  #observeTime(): void {
    const now = this.#options.clock.now();
    const elapsedMs = now - this.#lastSeenMs;
    this.#lastSeenMs = now;
    const { heartbeatMs, electionTimeoutMs } = this.#limits;
    if (elapsedMs >= 2 * electionTimeoutMs) this.#core.stepDown();
    if (elapsedMs <= 2 * heartbeatMs) {
      this.#core.tick(elapsedMs);
      return;
    }
    this.#options.clock.defer(() => this.#input(() => this.#core.tick(heartbeatMs)));
  }

  #turn(): void {
    this.#observeTime();
    this.#expire();
    this.#submitWaiting();
    const work = this.#core.takeWork();
    this.#transportMembers.update(this.#core.log);
    this.#carryOut(work);
    this.#applier.applySlice();
    this.#barriers.applied(this.#applier.appliedIndex);
    this.#snapshots.turn(this.#lastSeenMs);
    if (this.#applier.isBehind) this.#schedule();
    this.#notifyListeners();
    this.#arm();
  }

  #expire(): void {
    const now = this.#options.clock.now();
    this.#proposals.expire(now);
    this.#barriers.expire(now);
    if (this.#requests.expire(now)) this.#core.abortTransfer();
  }

  /**
   * Passes waiting proposals and reads to the core. Proposals wait during a leadership transfer, reads wait
   * for a leader.
   */
  #submitWaiting(): void {
    if (this.#core.role !== 'leader') this.#proposals.refuseInbox(() => notLeader(this.#core.leaderId));
    else if (this.#core.transferringTo === null) {
      this.#proposals.place(this.#core.term, (data) => this.#core.propose(data));
    }
    const key = this.#core.leaderId === null ? null : this.#barriers.ask();
    if (key !== null) this.#core.readIndex(key);
  }

  #carryOut(work: Work): void {
    if (work.restore !== null) {
      this.#snapshots.restore(work.restore);
      this.#proposals.skippedTo(work.restore.meta.index);
    }
    if (work.messages.length > 0) this.#options.transport.send(work.messages);
    if (work.write !== null) this.#write(work.write);
    if (work.fetch !== null) this.#snapshots.fetch(work.fetch);
    for (const answer of work.reads) this.#barriers.attemptEnded(answer);
  }

  #write({ id, batch }: NonNullable<Work['write']>): void {
    this.#writing = this.#options.storage.write(batch).then(
      () =>
        this.#input(() => {
          this.#core.written(id);
          if (batch.snapshot !== null) this.#snapshots.written(batch.snapshot.meta.index);
        }),
      (error: unknown) => this.#fail(error),
    );
  }

  /**
   * This member has caught up once it has applied everything that a leader had committed after the start
   * (hazard 5).
   */
  #becomeCaughtUp(): void {
    this.#barriers.add(Infinity).then(
      () => void (this.#caughtUp = true),
      () => undefined,
    );
  }

  #notifyListeners(): void {
    const { leaderId, role, transferringTo } = this.#core;
    this.#requests.observe({ leaderId, leads: role === 'leader', transferringTo });
    this.#stateListeners.observe(this.state);
  }

  /** Wakes the loop at the core's next timeout or the earliest deadline, and at least once per heartbeat. */
  #arm(): void {
    const now = this.#options.clock.now();
    this.#wakeUp.arm(
      Math.min(
        now + Math.min(this.#limits.heartbeatMs, this.#core.nextTimeoutMs()),
        this.#proposals.nextDeadlineMs,
        this.#barriers.nextDeadlineMs,
        this.#requests.nextDeadlineMs,
      ),
    );
  }
}
