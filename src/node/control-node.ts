import type { Command, Proposed, ProposeOptions } from '../command/index.ts';
import type { StateView } from '../state/index.ts';
import type { ChangeFeed } from '../watch/index.ts';
import type { Activity } from './activity.ts';
import type { AnswerOf, LeaderServices, MemberServices, ParamsOf, Services } from './services.ts';
import type { ClockStatus } from './clocks/wall-clocks.ts';

/** The view of a node that broker sessions, admin RPC, HTTP and `control` work with. `server.ts` builds it. */
export interface ControlNode {
  readonly nodeId: string;
  readonly clusterId: string;
  /**
   * The path of the cluster file, if the state comes from one. There is then no Raft group, and nothing can
   * be written.
   */
  readonly file?: string;
  /** This node's applied state. It may be behind the leader's. */
  readonly state: StateView;
  readonly feed: ChangeFeed;
  readonly activity: Activity;
  /** The state's size above which this node, as leader, refuses every command that enlarges it. */
  readonly maxStateBytes: number;
  leadership(): LeaderStatus;
  /**
   * Calls `listener` with each change of `leadership()`.
   * @returns a function that unsubscribes
   */
  onLeadership(listener: (leadership: LeaderStatus) => void): () => void;
  /**
   * Passes a command to the leader and waits until it is applied. Works on any node.
   * @throws EvenkeelError the refusal of the command, `no_leader`, `overloaded`, `limit_exceeded`, `deadline_exceeded` or
   *   `outcome_unknown` (the command may or may not take effect)
   */
  propose(command: Command, options: ProposeOptions): Promise<Proposed>;
  /** Calls `work` at a moment at which every order in this leader's log is applied. A node without a log lacks it. */
  betweenOrders?(work: () => void): void;
  /** Resolves once `state` holds every write acknowledged anywhere before the call (ReadIndex). */
  readBarrier(deadlineMs: number): Promise<void>;
  /**
   * Resolves once a quorum has confirmed the current leader after this call. That leader is this node if `leadership()`
   * still says so. Does not wait for entries to be applied.
   */
  confirmLeadership(deadlineMs: number): Promise<void>;
  /** Calls a service of the Raft leader, on whichever member that is. Rejects with `no_leader` or `unavailable`. */
  askLeader<K extends keyof LeaderServices>(
    service: K,
    params: ParamsOf<K>,
    deadlineMs: number,
  ): Promise<AnswerOf<K>>;
  /** Calls a service of one member. Rejects with `unavailable` if the member cannot be reached. */
  askMember<K extends keyof MemberServices>(
    member: string,
    service: K,
    params: ParamsOf<K>,
    deadlineMs: number,
  ): Promise<AnswerOf<K>>;
  /** Registers the function that runs when `askLeader` or `askMember` calls this node. */
  serve<K extends keyof Services>(service: K, run: Services[K]): void;
  /** Cluster time, ms. Only the leader's clock runs: elsewhere it is the last applied time. */
  clusterTimeMs(): number;
  /** How the wall clocks of the members compare. */
  wallClocks(): ClockStatus;
  raftStatus(): RaftStatusView;
  /** Whether this follower lacks committed entries, and gets none. It finds out only while it is asked every few seconds. */
  checkLeftBehind?(): boolean;
  /** Returns the members that reply to this Raft leader, but whose logs stand still. */
  standingStill?(): readonly StillMember[];
}

export interface StillMember {
  readonly member: string;
  readonly forMs: number;
  /** Whether it lacks entries that are committed, so that its state is out of date. */
  readonly isLeftBehind: boolean;
}

export interface LeaderStatus {
  readonly term: number;
  readonly leaderId: string | null;
  /** Whether this node is the leader, has applied the first entry of its term, and the cluster is at the floor or above. */
  readonly established: boolean;
}

export interface GroupMember {
  readonly id: string;
  readonly address: string;
  /** The id of the member's data directory. */
  readonly directory: string;
  readonly voter: boolean;
}

export interface WaitingMember {
  readonly id: string;
  readonly address: string;
  readonly directory: string;
  /** Whether a member already has this id, which means that it has lost its data directory. */
  readonly isMember: boolean;
  readonly waitingMs: number;
}

export interface RaftStatusView {
  readonly role: 'leader' | 'follower' | 'candidate' | 'learner';
  readonly term: number;
  readonly leaderId: string | null;
  readonly commitIndex: number;
  readonly appliedIndex: number;
  readonly lastIndex: number;
  readonly members: readonly GroupMember[];
  /** Processes that wait to become members, sorted by id. */
  readonly applicants: readonly WaitingMember[];
  /** Whether a leader is known, and this node has applied everything that it knows to be committed. */
  readonly ready: boolean;
}
