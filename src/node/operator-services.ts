import type { Outlier } from '../../placement/service/index.ts';
import type {
  Assignment,
  Broker,
  Cause,
  FollowerWait,
  LayoutHeader,
  Observations,
  Plan,
  PlannedMove,
  Policy,
  Resource,
  Step,
  StoppedMoves,
} from '../../placement/model/index.ts';
import type { Cancellations, MoveRequest } from '../../placement/walk/index.ts';
import type { RequestRef } from '../command/index.ts';
import type { Decision } from '../state/index.ts';
import type { BrokenLink, BrokerVitals } from './broker-services.ts';

/** The parameters of a service that takes none. */
export type NoParams = Readonly<Record<string, never>>;

export interface ShardParams {
  readonly shard: string;
  /** The generation that the shard must be at, or the call is refused with `stale`. `null` accepts any. */
  readonly expectedGeneration: number | null;
  /** The request's id, which makes a retry take effect only once. */
  readonly request: RequestRef | null;
  /** The principal that asks, for the history. */
  readonly by?: string;
}

export interface MoveParams extends ShardParams, MoveRequest {
  readonly dryRun: boolean;
}

export interface AdoptParams extends ShardParams {
  readonly from: string;
  readonly dryRun: boolean;
}

export interface AdoptAnswer {
  readonly revision: number;
  readonly shard: string;
  readonly from: string;
  /** The generation that the shard had before. */
  readonly generation: number;
  readonly written: boolean;
  /** How many records the copy has, or `null` if that is not known. */
  readonly records: number | null;
  /** How many records the shard's leader last reported, or `null` if that is not known. */
  readonly leaderRecords: number | null;
  /** A description of what is lost, for people to read. */
  readonly loss: string;
}

export interface EvictParams extends Pick<ShardParams, 'request' | 'by'> {
  readonly broker: string;
  readonly force: boolean;
}

export interface CancelAllParams extends Pick<ShardParams, 'request' | 'by'> {
  readonly scope: 'all' | 'broker' | 'resource';
  readonly name: string;
}

export interface CancelAllAnswer extends Pick<Cancellations, 'refused'> {
  readonly revision: number;
  readonly cancelled: readonly string[];
}

export interface MoveAnswer {
  readonly revision: number;
  /** The shard's generation after the write, or its current one in a dry run. */
  readonly generation: number;
  /** False for a dry run. */
  readonly written: boolean;
  readonly step: Step['step'];
  readonly shard: string;
  readonly role: Step['role'];
  readonly from: string | null;
  readonly to: string | null;
  readonly copies: boolean;
  readonly drops: string | null;
  readonly zonesBefore: number;
  readonly zonesAfter: number;
}

export interface ExplainAnswer extends Pick<PlacementStatus, 'planningForMs' | 'postponed'> {
  readonly revision: number;
  readonly shard: string;
  readonly assignment: Assignment | null;
  /** The decision that last placed, promoted or moved the shard. */
  readonly decision: Decision | null;
  /** Sentences for people that say why the shard is where it is. */
  readonly place: readonly string[];
  readonly moves: readonly PlannedMove[];
  /** The last report of the shard's leader; `null`: none since this Raft leader was elected. */
  readonly offsets: {
    readonly generation: number;
    readonly leaderOffset: number;
    readonly followers: object;
    /** Cluster time. */
    readonly reportedAtMs: number;
  } | null;
  /**
   * The number of records in each other copy, as its own broker reports it. It is present only while no
   * in-sync copy serves.
   */
  readonly copies?: Readonly<Record<string, number>>;
  readonly next: readonly Pick<Step, 'step' | 'role' | 'from' | 'to' | 'reason' | 'why'>[];
  readonly waiting: readonly { readonly reason: string; readonly detail: string }[];
}

/** Changes that a dry run has checked, but not written. */
export interface Intent {
  /** The changed resources, each with its new row, or `null` if it is deleted. */
  readonly changes?: readonly { readonly resource: string; readonly after: Resource | null }[];
  readonly policy?: Policy;
  readonly broker?: Broker;
}

/** The layout that would follow a change, and what that layout could not achieve. */
export interface Preview extends Pick<Plan, 'layout' | 'conflicts' | 'zoneRisks'> {
  readonly unplaceable: readonly (Plan['unplaceable'][number] & { readonly count: number })[];
}

/** How far the cluster is from balance, by the last placement pass. */
export interface PlacementStatus {
  readonly paused: boolean;
  /**
   * Whether the cluster is balanced: the last pass wants no change, and no move is in flight. It is `null` if
   * no leader could be asked.
   */
  readonly level: boolean | null;
  /**
   * How many leader moves are left. It is `null` if that is not known yet, or no minimum can be proven
   * because a cap binds or a copy is out of sync.
   */
  readonly leaderMovesLeft: number | null;
  readonly movesInFlight: number;
  /** How many pauses and cancellations are in force. It is absent if there are none. */
  readonly stops?: number;
  /** Present while a slow layout is computed, ms. */
  readonly planningForMs?: number;
  readonly postponed?: Postponement;
}

/** Why a large cluster computes no new layout yet, although it needs one. */
export interface Postponement {
  /** How many durable shards wait for a new leader, or for their leader to open them. */
  readonly unservedShards: number;
  /** The first few brokers that should be serving, but are not heard. */
  readonly unheard: readonly string[];
  /** How much longer the layout waits at most, ms. */
  readonly atMostMs: number;
}

/** How far the walk to the layout has come. `placement.status` of the admin RPC describes the fields. */
export interface PlacementProgress extends Pick<
  PlacementStatus,
  'paused' | 'movesInFlight' | 'planningForMs' | 'postponed'
> {
  readonly level: boolean;
  readonly layout: LayoutHeader | null;
  readonly pending: { readonly because: readonly Cause[]; readonly inMs: number } | null;
  readonly leaderMoves: { readonly done: number; readonly total: number };
  readonly copies: { readonly done: number; readonly total: number };
  readonly bytes?: { readonly done: number; readonly total: number };
  readonly waiting: readonly { readonly reason: string; readonly count: number; readonly detail: string }[];
  readonly stops?: readonly (StoppedMoves & { readonly leftMs: number | null })[];
  readonly timeLeftMs: number | null;
}

/** Problems that need a person and that only the leader's memory shows. */
export interface Concerns {
  /** Cluster time, ms. */
  readonly nowMs: number;
  readonly blocked: BlockedPlacement;
  /** Brokers that are silent for longer than their lease and not yet declared down. */
  readonly unheard: readonly { readonly broker: string; readonly forMs: number }[];
  /** The brokers that are heard, but say that they get no lease. */
  readonly leaseless?: readonly { readonly broker: string; readonly forMs: number }[];
  /** The processes that keep trying to register under the id of a connected broker. */
  readonly doubles?: readonly {
    readonly broker: string;
    readonly address: string | null;
    readonly forMs: number;
  }[];
  /** A broker is declared down after this much silence, ms. */
  readonly downAfterMs: number;
  /** How much longer a restored cluster refuses all registrations, ms. It is absent once it admits them. */
  readonly admitsInMs?: number;
  /** The unresponsive brokers that were not evicted, each with the reason. */
  readonly spared?: readonly { readonly broker: string; readonly why: string }[];
  /** Present while an operator has paused or cancelled some moves. */
  readonly stops?: readonly StoppedMoves[];
  /** Present while the planner's passes fail, with their error. The error is `null` if the planner hangs. */
  readonly planner?: { readonly forMs: number; readonly error: string | null };
  /** Present while a slow layout is computed, ms. */
  readonly planningForMs?: number;
  /** Present while moves wait for the approval of their layout. */
  readonly unapproved?: { readonly layout: number; readonly moves: number };
  /** The brokers whose stop waits for the check of another broker, if there are any. */
  readonly waitingToStop?: readonly string[];
  /** Present while copies fall further behind. */
  readonly losing?: LosingCopies;
  /** Present if appends have lately waited for followers. */
  readonly followerWaits?: readonly FollowerWait[];
  /** Present if brokers report their disk space or certificates. */
  readonly vitals?: readonly BrokerVitals[];
  /** Present while brokers cannot reach each other. */
  readonly brokenLinks?: readonly BrokenLink[];
}

/** The progress of an out-of-sync copy. The rates are `null` until they are measured. */
export interface CatchUp {
  readonly broker: string;
  readonly recordsLeft: number;
  readonly copiedPerSecond: number | null;
  readonly appendedPerSecond: number | null;
  /** The estimated time until the copy is in sync, or `null` if it is not gaining. */
  readonly timeLeftMs: number | null;
}

/** The copies whose lag has grown for a while. */
export interface LosingCopies {
  readonly count: number;
  /** A few of those copies, with the one that is furthest behind first. */
  readonly worst: readonly (CatchUp & { readonly shard: string; readonly leader: string })[];
}

/** Steps that the last pass wanted and could not take until somebody adds capacity or brings a broker back. */
export interface BlockedPlacement {
  /** How many shards are blocked, counted by the code of the reason. */
  readonly reasons: Readonly<Record<string, number>>;
  /** A description of one blocked shard, for people to read, or `null` if there is none. */
  readonly example: string | null;
}

/** What the Raft leader has heard of the registered brokers that are live or draining. */
export interface BrokerContacts {
  /** Present while brokers cannot reach each other. */
  readonly brokenLinks?: readonly BrokenLink[];
  /** Cluster time, whole ms. */
  readonly nowMs: number;
  readonly brokers: readonly {
    readonly id: string;
    /** Whether its process may have a session. A new Raft leader assumes that for the length of a lease. */
    readonly connected: boolean;
    /** Set if it has missed a heartbeat. */
    readonly isAbsent?: boolean;
    readonly heardAgoMs: number;
    readonly requests?: { readonly count: number; readonly failed: number; readonly typicalMs?: number };
    readonly outlier?: Omit<Outlier, 'broker'>;
    readonly followerWait?: Omit<FollowerWait, 'broker'>;
    readonly vitals?: BrokerVitals;
  }[];
}

/** The services that admin methods call on the Raft leader. */
export interface OperatorServices {
  'placement.status': (params: NoParams) => Promise<PlacementStatus>;
  'placement.progress': (params: NoParams) => Promise<PlacementProgress>;
  /** `levels.leaders` leaves out the counts of zero. */
  'placement.plan': (params: {
    readonly omitRivals?: boolean;
  }) => Promise<Plan & Pick<PlacementStatus, 'planningForMs' | 'postponed'> & { readonly revision: number }>;
  'placement.price': (params: Intent) => Promise<Preview>;
  'cluster.concerns': (params: NoParams) => Promise<Concerns>;
  /** Cluster time, whole ms. */
  'cluster.time': (params: NoParams) => Promise<number>;
  'cluster.lease': (params: NoParams) => Promise<{ readonly leaseMs: number; readonly failoverMs: number }>;
  'move.start': (params: MoveParams) => Promise<MoveAnswer>;
  'move.cancel': (params: ShardParams) => Promise<MoveAnswer & { readonly detail: string }>;
  'move.cancelAll': (params: CancelAllParams) => Promise<CancelAllAnswer>;
  'shard.explain': (params: Pick<ShardParams, 'shard'>) => Promise<ExplainAnswer>;
  'shard.observations': (params: { readonly shard?: string }) => Promise<Observations>;
  /**
   * Returns the out-of-sync copies of the given shard, or else of all moving shards, keyed by shard.
   */
  'shard.catchUps': (params: {
    readonly shard?: string;
  }) => Promise<Readonly<Record<string, readonly CatchUp[]>>>;
  'broker.contacts': (params: NoParams) => Promise<BrokerContacts>;
  /** Asks these brokers to check their records at full speed. */
  'broker.awaitChecks': (params: { readonly brokers: readonly string[] }) => Promise<NoParams>;
  'broker.evict': (
    params: EvictParams,
  ) => Promise<{ readonly revision: number; readonly loss: string | null }>;
  'shard.discardUnsaved': (params: {
    readonly shard: string;
    readonly dryRun: boolean;
  }) => Promise<{ readonly shard: string; readonly broker: string }>;
  'shard.adopt': (params: AdoptParams) => Promise<AdoptAnswer>;
  'shard.abandon': (params: ShardParams) => Promise<{ readonly revision: number; readonly shard: string }>;
}
