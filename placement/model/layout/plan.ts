import type { Cause } from './event.ts';
import type { DecidedLayout, LayoutHeader } from './layout.ts';
import type { Step } from '../shard/step.ts';
import type { WorstPair } from './pairs.ts';
import type { StoppedMoves } from './stop.ts';
import type { ZoneLoss, ZoneRisk, ZoneTrade } from './zone-losses.ts';

/** What a move of the layout may wait for. The codes are stable. */
export const WAITS = {
  paused:
    'placement is paused: no drain, rebalance or re-replication starts until you run `evenkeel placement resume`',
  broker_paused: 'an operator has paused the moves of a broker that takes part',
  resource_paused: 'an operator has paused the moves of its resource',
  cancelled:
    'an operator has cancelled it: it waits for a change of the cluster, or for `evenkeel placement rebalance`',
  settling: 'a new layout follows once no event has come for settleMs',
  awaits_approval: 'moves that only improve balance wait for `evenkeel placement approve <layout>`',
  slot: 'the slots are in use (maxConcurrentMoves, maxConcurrentHandovers, maxMovesPerBroker)',
  earlier_move: 'another move of the shard comes first',
  leader: 'the leader does not serve the shard yet',
  leased: 'the broker that left may still serve on its lease',
  backing_off: 'its last owners have crashed one after the other',
  unheard: 'a broker that the move needs was not heard within its lease',
  no_room: 'the destination is at maxShards',
  no_space: 'the disk of the destination lacks the space',
  out_of_sync: 'a copy that is to lead or to stay is not in sync',
  unsaved: 'its worker cannot save its keys',
  unreachable: 'brokers that the move needs cannot reach each other',
} as const;
/** What one move waits for. */
export type WaitReason = keyof typeof WAITS;
/** A reason for which all optional moves wait. */
export type Hold = 'paused' | 'settling' | 'awaits_approval';

/** A move between a row and its aim. `drops` names the copy that leaves when it finishes. */
export interface PlannedMove extends Pick<
  Step,
  'shard' | 'role' | 'from' | 'to' | 'drops' | 'reason' | 'copies' | 'why'
> {
  /** The size of the copy that the move makes, if that is known. */
  readonly sizeBytes?: number;
  /** Whether the move is in flight, `starts` with the next pass, or waits, and for what. */
  readonly state: 'in_flight' | 'starts' | WaitReason;
}

/** A shard that waits, and for what. */
export interface WaitingRow {
  readonly shard: string;
  readonly reason: string;
  readonly detail: string;
}

/** A shard whose copies span fewer zones than its policy requires. */
export interface UnspreadRow extends WaitingRow {
  readonly zones: number;
  readonly possible: number;
}

/** Two goals that exclude each other, with what the conflict costs. */
export type ConflictRow = ZoneConflict | RuleConflict;

/** The rules that can cost balance or copies. The codes are stable. */
export const CONFLICT_RULES = [
  'constraints',
  'leader_zones',
  'max_shards',
  'resting',
  'load',
  'hot_shard',
  'size',
  'search',
] as const;

/** What a rule of one resource, broker or shard costs in balance or copies. */
export interface RuleConflict {
  readonly rule: (typeof CONFLICT_RULES)[number];
  readonly resource?: string;
  readonly broker?: string;
  readonly shard?: string;
  readonly detail: string;
}

/** Whether a conflict says that the layout's search has used up its steps. */
export function isCutOff(conflict: RuleConflict | ZoneConflict): boolean {
  return 'rule' in conflict && conflict.rule === 'search';
}

/** A zone whose brokers should have more copies than the zone policy allows. */
export interface ZoneConflict {
  readonly zone: string;
  readonly brokersShare: string;
  readonly limit: string;
  readonly policy: string;
  readonly shardsDoubled: number;
  readonly detail: string;
}

/** The spreads among some brokers. A spread is the highest count on a broker minus the lowest. */
export interface Spreads {
  readonly maxLeaderSpreadPerResource: number;
  readonly leaderSpreadTotal: number;
  readonly copySpreadTotal: number;
  readonly maxCopySpreadPerResource: number;
}

/** A broker that should have no share of some resources. */
export interface LeftOut {
  readonly broker: string;
  /**
   * Why the broker is left out: its lifecycle, `drained`, its mode or condition, `constraints` or
   * `leader_zones`.
   */
  readonly reason: string;
  /** The number of resources for which the broker is left out for this reason. */
  readonly resources: number;
}

/**
 * The leaders and copies on each broker, and the spreads between brokers. Resources are named by key, such as
 * `stream:orders`. The spreads at the top level compare only brokers that should have a share of the same
 * resources.
 */
export interface Levels extends Spreads {
  readonly leaders: Readonly<Record<string, Readonly<Record<string, number>>>>;
  readonly leadersTotal: Readonly<Record<string, number>>;
  readonly copiesTotal: Readonly<Record<string, number>>;
  /** The known sizes of all copies on each broker. Absent if no shard has a size. */
  readonly bytesTotal?: Readonly<Record<string, number>>;
  /** `bytesTotal` as it will be once the moves have finished. Only a plan that has moves sets it. */
  readonly bytesAfterMoves?: Readonly<Record<string, number>>;
  /** The load that each broker leads. Only a plan that has moves and loads sets it, under `loadTolerance`. */
  readonly loadTotal?: Readonly<Record<string, number>>;
  /** `loadTotal` as it will be once the moves have finished. */
  readonly loadAfterMoves?: Readonly<Record<string, number>>;
  /** The counts once the moves have finished. `leaders` has only the resources that move. Only a plan that has moves sets it. */
  readonly afterMoves?: Pick<Levels, 'leaders' | 'leadersTotal' | 'copiesTotal'>;
  /** The spreads among all brokers that are not `down`, `left` or `drained`. */
  readonly actual: Spreads;
  readonly leftOut: readonly LeftOut[];
  readonly minZonesPerShard: number;
  /** The two brokers that share the most shards. It is absent if no shard has two copies. */
  readonly worstPair?: WorstPair;
  /** What the loss of each zone would cost the durable shards. Absent if none has a copy in a zone. */
  readonly zoneLosses?: readonly ZoneLoss[];
  /** What the zone policy costs. It is absent unless uneven zones cost balance or zones. */
  readonly zoneTrade?: ZoneTrade;
}

/** The goals that the layout cannot reach, and the reasons. */
export interface Findings {
  readonly waiting: readonly WaitingRow[];
  readonly unplaceable: readonly WaitingRow[];
  readonly unspread: readonly UnspreadRow[];
  readonly conflicts: readonly ConflictRow[];
}

/** The result of one pass. */
export interface PassResult {
  /** The layout to write before the steps; `null` if nothing has asked for one. */
  readonly decided: DecidedLayout | null;
  /**
   * The steps, in the order in which to write them. The list is empty if the cluster has converged or is
   * waiting.
   */
  readonly steps: readonly Step[];
  /** Shards that wait on their way, for example for a lease. */
  readonly waiting: readonly WaitingRow[];
  /** What the layout cannot reach. Passes return the same object until a layout is computed again. */
  readonly findings: Findings;
  /**
   * The moves that are left. `leaderMoves` and `copies` include the moves in flight. `optional` and `needed`
   * count only moves that have not started.
   */
  readonly left: Readonly<Record<'leaderMoves' | 'copies' | 'optional' | 'needed', number>>;
  /** The sum of the known sizes of `left.copies`. Absent if it is 0. */
  readonly bytesLeft?: number;
  readonly hold: Hold | null;
  /** Each pause and cancellation with the moves that wait for it. Absent if there is none. */
  readonly stops?: readonly StoppedMoves[];
  /**
   * The events that wait for a layout, and the cluster time (ms) at which that layout is due. It is `null` if
   * no event waits.
   */
  readonly pending: { readonly because: readonly Cause[]; readonly atMs: number } | null;
  /** The proven minimum of the leadership moves that are left; `null` if it cannot be proven. */
  readonly minimumLeaderMoves: number | null;
  /**
   * The cluster time (ms) at which to run the next pass even if nothing changes, or `null` if time alone
   * changes nothing.
   */
  readonly nextDeadlineMs: number | null;
}

/** Everything that placement intends, for people. */
export interface Plan
  extends Findings, Pick<PassResult, 'steps' | 'pending' | 'minimumLeaderMoves' | 'nextDeadlineMs'> {
  /**
   * The header of the layout. While events are `pending`, this field and `moves` show the layout that would
   * answer those events now.
   */
  readonly layout: LayoutHeader | null;
  /** The moves in flight, then all those to come, in the order of the walk. */
  readonly moves: readonly PlannedMove[];
  /** The zones whose loss would stop the appends of more shards after those moves. Absent if there is none. */
  readonly zoneRisks?: readonly ZoneRisk[];
  readonly levels: Levels;
}
