import type { AimRow, Assignment, Broker, Plan, Resource } from '../../../placement/model/index.ts';
import type { Facts } from '../../../placement/walk/index.ts';
import type { CallName, InputOf } from './calls.ts';
import type { PlanSummary } from './plan-summary.ts';

/**
 * The most rows of the state in one message to the planner's thread. A message of 100,000 rows would block
 * the sender for 80 ms.
 */
export const ROWS_PER_MESSAGE = 1_000;
/**
 * The most items of a plan's list in one message from the planner's thread. The limit is lower than
 * `ROWS_PER_MESSAGE`, because these items are larger.
 */
export const STEPS_PER_MESSAGE = 250;
/** The most counts of `Levels.leaders` in one message. A message always has at least one resource. */
export const COUNTS_PER_MESSAGE = 5_000;

/** The lists of a plan that grow with the cluster. Each list is read once, in slices, from its start. */
export interface PlanLists extends Pick<
  Plan,
  'moves' | 'steps' | 'waiting' | 'unplaceable' | 'unspread' | 'conflicts'
> {
  readonly aims: readonly AimRow[];
  /** `Levels.leaders` as entries. */
  readonly leaders: readonly (readonly [resource: string, byBroker: Readonly<Record<string, number>>])[];
}

/** The parts of a plan that do not grow with the number of shards. */
export interface PlanRest extends Omit<Plan, keyof PlanLists | 'levels'> {
  readonly levels: Omit<Plan['levels'], 'leaders'>;
}

/** The thread keeps the lists of a plan under the plan's number, until they are read or until the next plan of the same kind. */
export interface DecidedPlan {
  readonly plan: number;
  readonly summary: PlanSummary;
}

export interface ShownPlan {
  readonly plan: number;
  readonly rest: PlanRest;
}

/** Rows of the current state, and the ids of rows that were removed. */
export interface StatePart {
  readonly brokers: readonly Broker[];
  readonly resources: readonly Resource[];
  readonly assignments: readonly Assignment[];
  readonly gone: {
    readonly brokers: readonly string[];
    readonly resources: readonly string[];
    readonly assignments: readonly string[];
  };
}

/** A `StatePart` on its way to the thread, with its assignments packed by `packAssignments`. */
export type PackedPart = Omit<StatePart, 'assignments'> & { readonly assignments: string };

/** The next rows of a plan's list, and the number of rows that remain. Steps are sent as `PackedSteps`. */
export interface Slice {
  readonly rows: unknown;
  readonly left: number;
}

export type PlannerCall =
  | {
      readonly call: CallName;
      readonly params: { readonly input: InputOf<CallName>; readonly facts?: Facts };
    }
  | { readonly call: 'rows'; readonly params: { readonly plan: number; readonly list: keyof PlanLists } };

export type ToPlanner =
  /** Empties the copy of the state, and frees its memory. The planner still remembers its last layout. */
  | { readonly type: 'reset' }
  | { readonly type: 'part'; readonly part: PackedPart }
  | { readonly type: 'call'; readonly id: number; readonly call: PlannerCall };

export type FromPlanner =
  | { readonly type: 'answered'; readonly id: number; readonly answer: unknown }
  | { readonly type: 'failed'; readonly id: number; readonly message: string };
