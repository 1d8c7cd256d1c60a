import { hasReachedFloor } from '../../placement/model/features.ts';
import { RaftError, type RaftNode, type RaftState } from '../../raft/index.ts';
import type { Clock } from '../platform/clock.ts';
import { MAX_STATE_BYTES, type Command, type Proposed, type ProposeOptions } from '../command/index.ts';
import { Activity, reported } from './activity.ts';
import { ClusterTime } from './cluster-time.ts';
import { DiskGuard } from './disk/guard.ts';
import type { ControlNode, LeaderStatus, RaftStatusView, StillMember } from './control-node.ts';
import { EvenkeelError } from '../errors.ts';
import type { Logger } from '../platform/logging/logger.ts';
import type { StateView } from '../state/index.ts';
import { VERSION } from '../version.ts';
import type { ChangeFeed } from '../watch/index.ts';
import { askPeer, runService, serveToPeers, type PeerCaller } from './peer-caller.ts';
import type { AnswerOf, LeaderServices, MemberServices, ParamsOf, Services } from './services.ts';
import { Proposer, PROPOSE_METHOD } from './proposer.ts';
import { LeaderCalls } from './leader-calls.ts';
import { unlessSilent } from './silent-leader.ts';
import { Standstill } from './standstill.ts';
import { fromRaft, NO_LEADER } from './errors.ts';
import { NO_CLOCKS, type ClockStatus, type WallClocks } from './clocks/wall-clocks.ts';

export interface LocalNodeOptions {
  readonly nodeId: string;
  readonly clusterId: string;
  readonly clock: Clock;
  readonly raft: RaftNode;
  readonly state: StateView;
  readonly feed: ChangeFeed;
  readonly maxStateBytes: number | undefined;
  readonly clocks?: WallClocks;
  /**
   * Returns whether the files of the member's data directory are gone. The member then applies no further
   * entry.
   */
  readonly hasLostFiles?: () => boolean;
  readonly peers: PeerCaller;
  readonly logger: Logger;
}

/** Implements `ControlNode` with a Raft node, its state machine's state, and calls to the other members. */
export class LocalNode implements ControlNode {
  readonly nodeId: string;
  readonly clusterId: string;
  readonly state: StateView;
  readonly feed: ChangeFeed;
  readonly clock: Clock;
  readonly time: ClusterTime;
  readonly activity = new Activity();
  readonly maxStateBytes: number;
  readonly wallClocks: () => ClockStatus;
  readonly #options: LocalNodeOptions;
  readonly #proposer: Proposer;
  readonly #peers: LeaderCalls;
  readonly #standstill: Standstill;
  readonly #services: Partial<Services> = {};
  #leadership: LeaderStatus = { term: 0, leaderId: null, established: false };
  /** Whether this node leads in Raft, and has applied the first entry of its term. */
  #leads = false;
  readonly #listeners = new Set<(leadership: LeaderStatus) => void>();

  constructor(options: LocalNodeOptions) {
    this.#options = options;
    this.nodeId = options.nodeId;
    this.clusterId = options.clusterId;
    this.state = options.state;
    this.feed = options.feed;
    this.wallClocks = () => options.clocks?.status ?? NO_CLOCKS;
    this.maxStateBytes = options.maxStateBytes ?? MAX_STATE_BYTES;
    this.clock = options.clock;
    const { clock, raft, state, logger } = options;
    const peers = (this.#peers = new LeaderCalls(options.peers, this));
    this.#standstill = new Standstill(raft, clock);
    const disks = new DiskGuard(this, { raft, clock }, logger);
    this.time = new ClusterTime(clock, () => state.timeMs);
    this.#proposer = new Proposer({ node: this, raft, peers, disks });
    peers.serve(PROPOSE_METHOD, (data, { deadlineMs }) => this.#proposer.accept(data, deadlineMs));
    raft.onState((raftState) => this.#follow(raftState));
  }

  leadership(): LeaderStatus {
    return this.#leadership;
  }

  onLeadership(listener: (leadership: LeaderStatus) => void): () => void {
    this.#listeners.add(listener);
    return () => this.#listeners.delete(listener);
  }

  /** Establishes this node as the leader if it has only waited for the cluster to rise to the floor. */
  noticeRise(): void {
    const { term, leaderId, established } = this.#leadership;
    if (!established && this.#leads && hasReachedFloor(this.state)) this.#announce(term, leaderId);
  }

  propose(command: Command, options: ProposeOptions): Promise<Proposed> {
    return reported(this.#proposer.propose(command, options), (ending) =>
      this.activity.emit('proposed', ending),
    );
  }

  betweenOrders(work: () => void): void {
    this.#proposer.gate.betweenOrders(work);
  }

  readBarrier(deadlineMs: number): Promise<void> {
    return this.#confirm(deadlineMs, true);
  }

  confirmLeadership(deadlineMs: number): Promise<void> {
    return this.#confirm(deadlineMs, false);
  }

  async #confirm(deadlineMs: number, waitForApply: boolean): Promise<void> {
    const { raft, hasLostFiles } = this.#options;
    // A member without files can never catch up, so it does not wait. It still serves the read if it is up to
    // date, so that `backup` works.
    const cannotCatchUp = waitForApply && hasLostFiles?.() === true;
    try {
      const barrier = raft.readBarrier(this.clock.now() + deadlineMs, waitForApply && !cannotCatchUp);
      const mayLack = waitForApply && this.#leadership.leaderId !== this.nodeId;
      const index = await (mayLack ? this.#standstill.unlessLeftBehind(barrier) : barrier);
      if (cannotCatchUp && raft.status().appliedIndex < index)
        throw new EvenkeelError(
          'unavailable',
          `${this.nodeId} has lost its files, and is behind: ask another node`,
        );
    } catch (error) {
      // A read that times out has had no effect, so it does not get `outcome_unknown` as a write would.
      if (error instanceof RaftError && error.code === 'deadlineExceeded') {
        if (this.#leadership.leaderId === null) throw new EvenkeelError('no_leader', NO_LEADER);
        const { appliedIndex, leaderCommit } = raft.status();
        throw new EvenkeelError(
          'deadline_exceeded',
          waitForApply && appliedIndex < leaderCommit
            ? `${this.nodeId} has not caught up with the log in time; retry, or ask another node`
            : 'no quorum confirmed the read in time; retry, or read with local consistency',
        );
      }
      throw fromRaft(error);
    }
  }

  async askLeader<K extends keyof LeaderServices>(
    service: K,
    params: ParamsOf<K>,
    deadlineMs: number,
  ): Promise<AnswerOf<K>> {
    const { leaderId } = this.#leadership;
    if (leaderId === null) throw new EvenkeelError('no_leader', NO_LEADER);
    const answer = this.#ask(leaderId, service, params, deadlineMs);
    try {
      return await (leaderId === this.nodeId ? answer : unlessSilent(this, leaderId, answer));
    } catch (error) {
      if (!(error instanceof EvenkeelError) || error.code !== 'unknown_method' || leaderId === this.nodeId)
        throw error;
      const text = `${service} needs release ${VERSION} on the Raft leader: upgrade ${leaderId}`;
      throw new EvenkeelError(error.code, text);
    }
  }

  askMember<K extends keyof MemberServices>(
    member: string,
    service: K,
    params: ParamsOf<K>,
    deadlineMs: number,
  ): Promise<AnswerOf<K>> {
    return this.#ask(member, service, params, deadlineMs);
  }

  serve<K extends keyof Services>(service: K, run: Services[K]): void {
    if (this.#services[service] !== undefined) throw new Error(`${service} is served already`);
    this.#services[service] = run;
    serveToPeers(this.#peers, this.#options.clock, service, run);
  }

  checkLeftBehind(): boolean {
    return this.#standstill.checkLeftBehind();
  }

  /** Ends the node's own timers. */
  stop(): void {
    this.#standstill.stop();
  }

  clusterTimeMs(): number {
    return this.time.nowMs();
  }

  standingStill(): StillMember[] {
    const { progress, commitIndex } = this.#options.raft.status();
    return Object.entries(progress).flatMap(([member, { stillMs, match }]) =>
      stillMs === undefined ? [] : { member, forMs: Math.round(stillMs), isLeftBehind: match < commitIndex },
    );
  }

  raftStatus(): RaftStatusView {
    const { raft, peers, clock } = this.#options;
    const status = raft.status();
    const { voters, outgoing, members } = status.configuration;
    const voting = new Set([...voters, ...outgoing]);
    const isStuck = status.role !== 'leader' && this.#options.hasLostFiles?.() === true;
    const role = status.role === 'preCandidate' ? 'candidate' : status.role;
    return {
      role: voting.has(this.nodeId) ? role : 'learner',
      term: status.term,
      leaderId: status.leaderId,
      commitIndex: status.commitIndex,
      appliedIndex: status.appliedIndex,
      lastIndex: status.lastIndex,
      members: Object.entries(members)
        .map(([id, { address, directory }]) => ({ id, address, directory, voter: voting.has(id) }))
        .sort((a, b) => (a.id < b.id ? -1 : 1)),
      applicants: peers.applicants.map(({ sinceMs, ...applicant }) => ({
        ...applicant,
        isMember: Object.hasOwn(members, applicant.id),
        waitingMs: Math.round(clock.now() - sinceMs),
      })),
      ready: status.caughtUp && status.leaderId !== null && !isStuck,
    };
  }

  async #ask<K extends keyof Services>(
    member: string,
    service: K,
    params: ParamsOf<K>,
    deadlineMs: number,
  ): Promise<AnswerOf<K>> {
    if (member !== this.nodeId) {
      return await askPeer(this.#peers, member, service, params, deadlineMs);
    }
    const run = this.#services[service];
    if (run === undefined) throw new EvenkeelError('unknown_method', `this node serves no ${service}`);
    return await runService(run, params);
  }

  #follow({ role, term, leaderId, noopApplied }: RaftState): void {
    this.#leads = role === 'leader' && noopApplied;
    this.#announce(term, leaderId);
  }

  #announce(term: number, leaderId: string | null): void {
    const established = this.#leads && hasReachedFloor(this.state);
    if (!established) this.time.stop();
    else if (!this.#leadership.established || this.#leadership.term !== term) this.time.run();
    this.#leadership = { term, leaderId, established };
    for (const listener of [...this.#listeners]) listener(this.#leadership);
  }
}
