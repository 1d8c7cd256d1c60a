import type {
  Assignment,
  Broker,
  Cause,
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
import type { BrokerVitals } from './broker-services.ts';

/** The parameters of a service that takes none. */
export type NoParams = Readonly<Record<string, never>>;

export interface ShardParams {
  readonly shard: string;
  /** Refused with `stale` if the shard is at another generation; `null`: any will do. */
  readonly expectedGeneration: number | null;
  /** Under it a retry of the same request has one effect. */
  readonly request: RequestRef | null;
  /** Who asks, for the history. */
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
  /** How many records the copy has; `null`: not known. */
  readonly records: number | null;
  /** How many the shard's leader last reported; `null`: not known. */
  readonly leaderRecords: number | null;
  /** What is lost, for people. */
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
  /** The generation that the write made; in a dry run the current one. */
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

export interface ExplainAnswer {
  readonly revision: number;
  readonly shard: string;
  readonly assignment: Assignment | null;
  /** The decision that last placed, promoted or moved the shard. */
  readonly decision: Decision | null;
  /** Why the shard is where it is: sentences for people. */
  readonly place: readonly string[];
  readonly moves: readonly PlannedMove[];
  /** The last report of the shard's leader; `null`: none since this Raft leader was elected. */
  readonly offsets: {
    readonly generation: number;
    readonly leaderOffset: number;
    readonly followers: object;
    /** Cluster time. Absent if the Raft leader runs release 0.2.0 or older. */
    readonly reportedAtMs?: number;
  } | null;
  /** While no copy in sync serves: the records of the other copies, as their own brokers report them. */
  readonly copies?: Readonly<Record<string, number>>;
  readonly next: readonly Pick<Step, 'step' | 'role' | 'from' | 'to' | 'reason' | 'why'>[];
  readonly waiting: readonly { readonly reason: string; readonly detail: string }[];
}

/** Changes that are checked but not written. */
export interface Intent {
  /** By the key of a resource: its new row, or `null` if it is deleted. */
  readonly changes?: readonly { readonly resource: string; readonly after: Resource | null }[];
  readonly policy?: Policy;
  readonly broker?: Broker;
}

/** The layout that would follow a change, and what it could not do. */
export interface Preview extends Pick<Plan, 'layout' | 'conflicts' | 'zoneRisks'> {
  readonly unplaceable: readonly (Plan['unplaceable'][number] & { readonly count: number })[];
}

/** How far the cluster is from balance, by the last placement pass. */
export interface PlacementStatus {
  readonly paused: boolean;
  /** The last pass wants no change, and no move is in flight. `null`: no leader could be asked. */
  readonly level: boolean | null;
  /** `null`: not known yet, or no minimum can be proven (a cap binds, a copy is out of sync). */
  readonly leaderMovesLeft: number | null;
  readonly movesInFlight: number;
  /** How many pauses of brokers and resources, and cancellations, there are. Absent: none. */
  readonly stops?: number;
}

/** How far the walk to the layout has come. `placement.status` of the admin RPC describes the fields. */
export interface PlacementProgress extends Pick<PlacementStatus, 'paused' | 'movesInFlight'> {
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
  /** For members of release 0.3.0 and earlier, which do not ask for `shard.observations`. */
  readonly stuck: StuckShards;
  /** Brokers that are silent for longer than their lease and not yet declared down. */
  readonly unheard: readonly { readonly broker: string; readonly forMs: number }[];
  /** A broker is declared down after this much silence, ms. */
  readonly downAfterMs: number;
  /** Present while a restored cluster lets nobody register: for how much longer, ms. */
  readonly admitsInMs?: number;
  /** Present if brokers are unresponsive and were not evicted, with the reason. */
  readonly spared?: readonly { readonly broker: string; readonly why: string }[];
  /** Present while an operator has paused or cancelled some moves. */
  readonly stops?: readonly StoppedMoves[];
  /** Present while passes fail with this error, or with `null` while the planner is stuck. */
  readonly planner?: { readonly forMs: number; readonly error: string | null };
  /** Present while moves wait for the approval of their layout. */
  readonly unapproved?: { readonly layout: number; readonly moves: number };
  /** Present while copies fall further behind. */
  readonly losing?: LosingCopies;
  /** Present if brokers report their disk space or certificates. */
  readonly vitals?: readonly BrokerVitals[];
}

/** How a copy that is out of sync advances. Rates are `null` until they are measured. */
export interface CatchUp {
  readonly broker: string;
  readonly recordsLeft: number;
  readonly copiedPerSecond: number | null;
  readonly appendedPerSecond: number | null;
  /** `null` unless the copy gains. */
  readonly timeLeftMs: number | null;
}

/** The copies whose lag has grown for a while. */
export interface LosingCopies {
  readonly count: number;
  /** Some of them, the one that lacks most first. */
  readonly worst: readonly (CatchUp & { readonly shard: string; readonly leader: string })[];
}

/** Steps that the last pass wanted and could not take until somebody adds capacity or brings a broker back. */
export interface BlockedPlacement {
  /** Number of shards by the code of what stops them. */
  readonly reasons: Readonly<Record<string, number>>;
  /** One of them, for people; `null`: there is none. */
  readonly example: string | null;
}

/** Shards that have been opening, or fenced for a hand-over, for longer than a hand-over may take. */
export interface StuckShards {
  readonly count: number;
  readonly longest: { readonly shard: string; readonly forMs: number } | null;
}

/** What the Raft leader has heard of the registered brokers that are live or draining. */
export interface BrokerContacts {
  /** Cluster time, whole ms. */
  readonly nowMs: number;
  readonly brokers: readonly {
    readonly id: string;
    readonly connected: boolean;
    readonly heardAgoMs: number;
    readonly requests?: { readonly count: number; readonly failed: number };
    readonly vitals?: BrokerVitals;
  }[];
}

/** The services that admin methods call on the Raft leader. */
export interface OperatorServices {
  'placement.status': (params: NoParams) => Promise<PlacementStatus>;
  'placement.progress': (params: NoParams) => Promise<PlacementProgress>;
  'placement.plan': (params: NoParams) => Promise<Plan & { readonly revision: number }>;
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
  /** By shard: the copies out of sync of this shard, or else of all that move. Leaders before release 0.5.0 lack it. */
  'shard.catchUps': (params: {
    readonly shard?: string;
  }) => Promise<Readonly<Record<string, readonly CatchUp[]>>>;
  'broker.contacts': (params: NoParams) => Promise<BrokerContacts>;
  'broker.evict': (
    params: EvictParams,
  ) => Promise<{ readonly revision: number; readonly loss: string | null }>;
  'shard.adopt': (params: AdoptParams) => Promise<AdoptAnswer>;
  'shard.abandon': (params: ShardParams) => Promise<{ readonly revision: number; readonly shard: string }>;
}
