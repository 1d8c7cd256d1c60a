// What the planner can be asked. The planner's threads and the inline planner all answer from this table.
import type { AimRow, Scope, Step } from '../../../placement/model/index.ts';
import {
  explainShard,
  planKnowing,
  Solver,
  standingPlan,
  Walker,
  type Run,
} from '../../../placement/plan/index.ts';
import {
  abandonRefusal,
  operatorCancel,
  operatorCancelAll,
  operatorMove,
  Pass,
  type Cluster,
  type MoveRequest,
} from '../../../placement/walk/index.ts';
import type { Intent } from '../../node/index.ts';
import type { PassInput, PlanInput } from './input.ts';
import { summarizeLayout, summarizePass, type PlanSummary } from './plan-summary.ts';
import { previewLayout } from './preview.ts';
import { inWriteOrder } from './write-order.ts';

/** A copy of the rows, and what is remembered from one call to the next. */
export interface Planning {
  readonly cluster: Cluster;
  readonly walker: Walker;
  readonly solver: Solver;
}

export function newPlanning(cluster: Cluster): Planning {
  return { cluster, walker: new Walker(), solver: new Solver() };
}

/** What a pass or a layout wants written. */
export interface Writes {
  readonly summary: PlanSummary;
  readonly steps: readonly Step[];
  /** The aims of `summary.decided`. */
  readonly aims: readonly AimRow[];
}

export function writesOf(run: Run, summary = summarizePass(run)): Writes {
  return { summary, steps: inWriteOrder(run.result.steps), aims: run.result.decided?.aims ?? [] };
}

type About<Subject> = PlanInput & { readonly subject: Subject };

export const CALLS = {
  /** Decides a pass. */
  plan: ({ cluster, walker }: Planning, { nowMs, reports, layouts }: PassInput) =>
    writesOf(walker.walk(new Pass(cluster, nowMs, reports), layouts)),
  /** Computes a new layout. Passes go on meanwhile. */
  layOut({ cluster, solver }: Planning, { nowMs, reports }: PlanInput) {
    const run = solver.layOut(new Pass(cluster, nowMs, reports));
    return writesOf(run, summarizeLayout(run, solver.memo!.last));
  },
  /** Makes a plan with all its lists and levels, to show to an operator. */
  fullPlan: ({ cluster, solver }: Planning, { nowMs, reports, shown }: PlanInput) =>
    planKnowing(cluster, nowMs, reports, solver.memo, shown),
  /** Like `fullPlan`, for the current layout. */
  standingPlan: ({ cluster }: Planning, { nowMs, reports, shown }: PlanInput) =>
    standingPlan(cluster, nowMs, reports, shown),
  /** It reads no rows, so it can be answered while they are out of date. */
  findings: ({ solver }: Planning, { subject }: { readonly subject: string }) => solver.findingsOf(subject),
  explain: ({ cluster }: Planning, { nowMs, reports, subject }: About<string>) =>
    explainShard(cluster, nowMs, reports, subject),
  move: ({ cluster }: Planning, { nowMs, reports, subject }: About<MoveRequest>) =>
    operatorMove(cluster.snapshotAt(nowMs), reports, subject),
  cancel: ({ cluster }: Planning, { nowMs, reports, subject }: About<string>) =>
    operatorCancel(cluster.snapshotAt(nowMs), reports, subject),
  cancelAll: ({ cluster }: Planning, { nowMs, reports, subject }: About<Scope>) =>
    operatorCancelAll(cluster.snapshotAt(nowMs), reports, subject),
  abandon: ({ cluster }: Planning, { nowMs, reports, subject }: About<string>) =>
    abandonRefusal(cluster.snapshotAt(nowMs), reports, subject),
  preview: ({ cluster }: Planning, { nowMs, reports, subject }: About<Intent>) =>
    previewLayout(cluster.snapshotAt(nowMs), reports, subject),
};

export type CallName = keyof typeof CALLS;
export type InputOf<Name extends CallName> = Parameters<(typeof CALLS)[Name]>[1];
/** The calls by which an operator asks about something. */
export type Question = { [Name in CallName]: InputOf<Name> extends About<unknown> ? Name : never }[CallName];
export type ResultOf<Name extends CallName> = ReturnType<(typeof CALLS)[Name]>;
/** The same table, in a form that TypeScript can call with any name. */
export type Calls = {
  readonly [Name in CallName]: (planning: Planning, input: InputOf<Name>) => ResultOf<Name>;
};
