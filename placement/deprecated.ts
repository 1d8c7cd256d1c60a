// Names that `evenkeel/placement` still exports, but does not document. Inside the project, import them from their folder.
import * as layout from './layout/index.ts';
import { hashText, wholeReports, wholeSnapshot } from './model/index.ts';
import type {
  Assignment,
  Broker,
  Move,
  PlacementSnapshot,
  Plan,
  Reports,
  Resource,
  Step,
} from './model/index.ts';
import type { OlderPolicy, OlderReports, OlderSnapshot } from './model/index.ts';
import { plan } from './plan.ts';
import * as walk from './walk/index.ts';

export {
  /** @deprecated */ admittedFromMs,
  /** @deprecated */ afterEndedModes,
  /** @deprecated */ afterMove,
  /** @deprecated */ aimFields,
  /** @deprecated */ assignmentFields,
  /** @deprecated */ assignmentRow,
  /** @deprecated */ blame,
  /** @deprecated */ brokerEvent,
  /** @deprecated */ brokerFields,
  /** @deprecated */ brokerRow,
  /** @deprecated */ brokerSettings,
  /** @deprecated */ BY_HAND,
  /** @deprecated */ causeFields,
  /** @deprecated */ changed,
  /** @deprecated */ clusterFile,
  /** @deprecated */ compareShards,
  /** @deprecated */ compareStrings,
  /** @deprecated */ confirmed,
  /** @deprecated */ CONFLICT_RULES,
  /** @deprecated */ countDown,
  /** @deprecated */ dampingOnReturn,
  /** @deprecated */ decidedFields,
  /** @deprecated */ DEFAULT_MODE_MS,
  /** @deprecated */ DEFAULT_PAUSE_MS,
  /** @deprecated */ defaultsOf,
  /** @deprecated */ delaysShutdown,
  /** @deprecated */ DISK_HEALTHS,
  /** @deprecated */ DUE_EVENTS,
  /** @deprecated */ DueLater,
  /** @deprecated */ evicted,
  /** @deprecated */ EvictionCost,
  /** @deprecated */ evictionUnderWay,
  /** @deprecated */ failureCounts,
  /** @deprecated */ inOrder,
  /** @deprecated */ inSyncEvent,
  /** @deprecated */ isLive,
  /** @deprecated */ isOptional,
  /** @deprecated */ isServing,
  /** @deprecated */ KINDS,
  /** @deprecated */ layoutFields,
  /** @deprecated */ layoutRow,
  /** @deprecated */ layoutToExport,
  /** @deprecated */ LIFECYCLES,
  /** @deprecated */ lostAtMs,
  /** @deprecated */ malformed,
  /** @deprecated */ malformedAim,
  /** @deprecated */ MAX_COUNTER,
  /** @deprecated */ MAX_FAILURES,
  /** @deprecated */ MAX_STOPPING_MS,
  /** @deprecated */ mayHold,
  /** @deprecated */ minInSyncProblem,
  /** @deprecated */ MODE_ENDS,
  /** @deprecated */ modeChangeFields,
  /** @deprecated */ modeRefusal,
  /** @deprecated */ MODES,
  /** @deprecated */ modesOf,
  /** @deprecated */ MOST_TRIES,
  /** @deprecated */ MOVE_ROLES,
  /** @deprecated */ moveFields,
  /** @deprecated */ MoveSlots,
  /** @deprecated */ newResourceFields,
  /** @deprecated */ nextModeEndMs,
  /** @deprecated */ nextPauseEndMs,
  /** @deprecated */ orderingOf,
  /** @deprecated */ OVERRIDABLE,
  /** @deprecated */ overridableFields,
  /** @deprecated */ overrideFields,
  /** @deprecated */ overridesOver,
  /** @deprecated */ patched,
  /** @deprecated */ patchLabels,
  /** @deprecated */ patchOf,
  /** @deprecated */ pauseFields,
  /** @deprecated */ pendingFields,
  /** @deprecated */ policyEvent,
  /** @deprecated */ policyFields,
  /** @deprecated */ policyInForce,
  /** @deprecated */ policyOfLog,
  /** @deprecated */ policyRow,
  /** @deprecated */ readmitted,
  /** @deprecated */ REASONS,
  /** @deprecated */ refusalOf,
  /** @deprecated */ registrationFields,
  /** @deprecated */ renamed,
  /** @deprecated */ reopened,
  /** @deprecated */ replacedAtMs,
  /** @deprecated */ resourceEvent,
  /** @deprecated */ resourceFields,
  /** @deprecated */ resourceId,
  /** @deprecated */ resourceKey,
  /** @deprecated */ resourceRow,
  /** @deprecated */ resourceSettings,
  /** @deprecated */ scopeFields,
  /** @deprecated */ settingsOf,
  /** @deprecated */ shardKey,
  /** @deprecated */ silenced,
  /** @deprecated */ splitShard,
  /** @deprecated */ stepEvent,
  /** @deprecated */ stepFields,
  /** @deprecated */ STEPS,
  /** @deprecated */ stopFields,
  /** @deprecated */ stopRow,
  /** @deprecated */ stopsAfter,
  /** @deprecated */ stopsAfterLayout,
  /** @deprecated */ stopsAt,
  /** @deprecated */ stopsRenamed,
  /** @deprecated */ stopText,
  /** @deprecated */ synced,
  /** @deprecated */ tooManyStops,
  /** @deprecated */ verdictRefusal,
  /** @deprecated */ WAITS,
  /** @deprecated */ whyLeadsNothing,
  /** @deprecated */ whyNoNewCopies,
  /** @deprecated */ whyNoNewLeaders,
  /** @deprecated */ withAim,
  /** @deprecated */ withCancellation,
  /** @deprecated */ withCondition,
  /** @deprecated */ withDrain,
  /** @deprecated */ withEvent,
  /** @deprecated */ withFreeId,
  /** @deprecated */ withHome,
  /** @deprecated */ withMode,
  /** @deprecated */ WITHOUT_LAYOUT,
  /** @deprecated */ withoutCondition,
  /** @deprecated */ withoutCopy,
  /** @deprecated */ withoutOptional,
  /** @deprecated */ withOverride,
  /** @deprecated */ withPause,
  /** @deprecated */ writeStep,
  /** @deprecated */ ZONE_POLICIES,
  /** @deprecated */ type Aim,
  /** @deprecated */ type AimRow,
  /** @deprecated */ type AssignmentState,
  /** @deprecated */ type BrokerRegistration,
  /** @deprecated */ type BrokerSettings,
  /** @deprecated */ type Cause,
  /** @deprecated */ type ConflictRow,
  /** @deprecated */ type Constraints,
  /** @deprecated */ type DecidedAssignment,
  /** @deprecated */ type DecidedLayout,
  /** @deprecated */ type DecidedStep,
  /** @deprecated */ type DiskHealth,
  /** @deprecated */ type DueRow,
  /** @deprecated */ type Failure,
  /** @deprecated */ type Field,
  /** @deprecated */ type FieldTable,
  /** @deprecated */ type Findings,
  /** @deprecated */ type Hold,
  /** @deprecated */ type LayoutHeader,
  /** @deprecated */ type LeadBar,
  /** @deprecated */ type LeftOut,
  /** @deprecated */ type Levels,
  /** @deprecated */ type Lifecycle,
  /** @deprecated */ type Mode,
  /** @deprecated */ type ModeChange,
  /** @deprecated */ type Move,
  /** @deprecated */ type MoveRole,
  /** @deprecated */ type MoveStep,
  /** @deprecated */ type Override,
  /** @deprecated */ type PassResult,
  /** @deprecated */ type PauseChange,
  /** @deprecated */ type PendingEvent,
  /** @deprecated */ type Reason,
  /** @deprecated */ type ResourceKind,
  /** @deprecated */ type ResourceSettings,
  /** @deprecated */ type RowChange,
  /** @deprecated */ type RowOf,
  /** @deprecated */ type RuleConflict,
  /** @deprecated */ type Scope,
  /** @deprecated */ type Shape,
  /** @deprecated */ type ShardReport,
  /** @deprecated */ type SlotUse,
  /** @deprecated Use `PlacementSnapshot`. */ type PlacementSnapshot as Snapshot,
  /** @deprecated */ type Spreads,
  /** @deprecated */ type StepName,
  /** @deprecated */ type Stop,
  /** @deprecated */ type StoppedMoves,
  /** @deprecated */ type UnspreadRow,
  /** @deprecated */ type ValueOf,
  /** @deprecated */ type WaitReason as Wait,
  /** @deprecated */ type WaitingRow,
  /** @deprecated */ type Why,
  /** @deprecated */ type WriteContext,
  /** @deprecated */ type WriteRefusal,
  /** @deprecated */ type ZoneConflict,
  /** @deprecated */ type ZonePolicy,
} from './model/index.ts';
export { /** @deprecated */ Balance, /** @deprecated */ NO_CAP } from './layout/index.ts';
export {
  /** @deprecated */ isNearEnough,
  /** @deprecated */ operatorCancelAll,
  /** @deprecated */ stopWait,
  /** @deprecated */ type Cancellations,
  /** @deprecated */ type Facts,
  /** @deprecated */ type MoveRequest,
  /** @deprecated */ type OperatorAnswer,
} from './walk/index.ts';
export {
  /** @deprecated */ type WhatIfMove as FinishedMove,
  /** @deprecated */ type WhatIfAction as SimAction,
  /** @deprecated */ type WhatIfChange as SimChange,
  /** @deprecated Use `WhatIfEvent`. */ type WhatIfEvent as SimEvent,
  /** @deprecated */ type WhatIfObserver as SimObserver,
  /** @deprecated */ type WhatIfRows as SimRows,
  /** @deprecated */ type WhatIfStep as SimStep,
  /** @deprecated */ type SimulateOptions,
} from './what-if/index.ts';

/** @deprecated No row has `moved`: `aim` says where a shard is going. */
export interface Moved {
  readonly phase: number;
  readonly leader: boolean;
  readonly copies: readonly MovedCopy[];
}

/** @deprecated No row has `moved`. */
export interface MovedCopy {
  readonly from: string;
  readonly to: string;
}

/** @deprecated No step has a `vector`: `why` explains it. */
export type Vector = readonly [number, number, number, number, number, number];

/** @deprecated */
export function moveRow({
  role,
  from,
  to,
  step,
  reason,
  copied,
  drops,
  startedAtMs,
  progressAtMs,
}: Move): Move {
  return { role, from, to, step, reason, copied, drops, startedAtMs, progressAtMs };
}

/** @deprecated */
export interface Shares extends layout.Shares {
  /** The sum of all brokers' floors. */
  readonly whole: number;
  /** The number of brokers whose ceiling is above their floor. */
  readonly open: number;
  /** Whether a cap keeps some broker below the share that its weight would give it. */
  readonly capped: boolean;
  /** The function `shares` never sets this field. */
  readonly toll?: Int32Array;
}

/** @deprecated */
export function shares(
  total: number,
  brokers: { readonly live: Uint8Array; readonly weight: Int32Array; readonly cap: Int32Array },
): Shares {
  const { live, weight, cap } = brokers;
  const { floor, ceiling, exact } = layout.shares(total, brokers);
  const weights = weight.reduce((sum, each, b) => sum + each * live[b]!, 0);
  return {
    floor,
    ceiling,
    exact,
    whole: floor.reduce((sum, each) => sum + each, 0),
    open: ceiling.filter((each, b) => each > floor[b]!).length,
    capped: cap.some((each, b) => live[b] === 1 && each * weights < total * weight[b]!),
  };
}

/** @deprecated */
export function operatorMove(
  snapshot: PlacementSnapshot | OlderSnapshot,
  reports: Reports | OlderReports,
  request: walk.MoveRequest,
): walk.OperatorAnswer {
  return walk.operatorMove(wholeSnapshot(snapshot), wholeReports(reports), request);
}

/** @deprecated */
export function operatorCancel(
  snapshot: PlacementSnapshot | OlderSnapshot,
  reports: Reports | OlderReports,
  shard: string,
): walk.OperatorAnswer {
  return walk.operatorCancel(wholeSnapshot(snapshot), wholeReports(reports), shard);
}

/** @deprecated */
export function abandonRefusal(
  snapshot: PlacementSnapshot | OlderSnapshot,
  reports: Reports | OlderReports,
  shard: string,
): string | null {
  return walk.abandonRefusal(wholeSnapshot(snapshot), wholeReports(reports), shard);
}

type StepOrRefusal = Step | { readonly refused: string };

/** @deprecated */
export interface Operator {
  /** Returns the first step of a move that an operator asks for, or why it is refused. */
  startMove(snapshot: OlderSnapshot, reports: OlderReports, request: walk.MoveRequest): StepOrRefusal;
  /** Returns the step that cancels a shard's move, or why it is refused. */
  cancelMove(snapshot: OlderSnapshot, reports: OlderReports, shard: string): StepOrRefusal;
}

/** @deprecated `simulate` needs no operator. */
export const operator: Operator = {
  startMove: (snapshot, reports, request) => stepOf(operatorMove(snapshot, reports, request)),
  cancelMove: (snapshot, reports, shard) => stepOf(operatorCancel(snapshot, reports, shard)),
};

function stepOf(answer: walk.OperatorAnswer): StepOrRefusal {
  return 'refused' in answer ? answer : answer.step;
}

/** @deprecated A `Planner` follows a `Cluster` row by row. */
export interface QuietCluster {
  /** Tells the cluster about a row that has changed. */
  write(row: Assignment): void;
  /** Whether a new plan would still be empty. */
  wantsNothing(): boolean;
}

/** @deprecated Use `plan`, or a `Planner`. `quiet` is always `null`, so the caller plans again after each change. */
export function planAndFollow(
  snapshot: PlacementSnapshot | OlderSnapshot,
  reports: Reports | OlderReports,
): { readonly plan: Plan; readonly quiet: QuietCluster | null } {
  return { plan: plan(snapshot, reports), quiet: null };
}

/** @deprecated A fingerprint of rows, for the `phaseOf` of a cluster file. Readers ignore that key. */
export class PhaseMark {
  #high = 0;
  #low = 0;

  constructor(policy: OlderPolicy) {
    this.add(policy);
  }

  /** Mixes a row into the fingerprint. */
  add(row: Broker | Resource | OlderPolicy): void {
    const text = JSON.stringify(row);
    this.#high = hashText(`${this.#high}${text}`);
    this.#low = hashText(`${text}${this.#low}`);
  }

  /** The fingerprint, as 16 hexadecimal digits. */
  get text(): string {
    return [this.#high, this.#low].map((half) => (half >>> 0).toString(16).padStart(8, '0')).join('');
  }
}
