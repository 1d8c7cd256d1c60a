import {
  Cluster,
  interimPass,
  Pass,
  type Facts,
  type InterimResult,
  type InterimScope,
} from '../../../placement/walk/index.ts';
import { Planner } from '../../../placement/index.ts';
import { plan } from '../../../placement/plan/index.ts';
import { runCurrent, standingPlan } from '../../../placement/meanwhile/index.ts';
import type { AimRow, Plan, PlacementSnapshot, Step, WaitingRow } from '../../../placement/model/index.ts';
import type { StateView } from '../../state/index.ts';
import { summarizePass, type PlanSummary } from './plan-summary.ts';
import { answerQuestion, makeQuestion, type PlannerAnswers, type PlannerSubjects } from './questions.ts';
import { STEPS_PER_MESSAGE, type PlanInput } from './messages.ts';
import { inWriteOrder } from './write-order.ts';

/** A plan whose steps are read in slices, because there may be a million steps. */
export interface OpenPlan {
  readonly summary: PlanSummary;
  /**
   * The steps in order, at most 250 in a slice. They can be read once. Rejects if the host stops or makes another
   * plan before all are read.
   */
  readonly slices: AsyncIterable<readonly Step[]>;
  /** The aims of `summary.decided`, in slices like the steps. */
  readonly aims: AsyncIterable<readonly AimRow[]>;
}

/**
 * Makes plans: on this thread (`InlinePlanner`), in one worker thread (`WorkerPlanner`), or in two worker
 * threads (`SplitPlanner`).
 */
export interface PlannerHost {
  /** Makes the host follow the state. Call it when a leader term starts. */
  start(): void;
  /**
   * Makes a plan from the state and the input, both read at the same moment after the call. Only one plan is made at
   * a time. Rejects if the host stops first.
   */
  plan(input: () => PlanInput): Promise<OpenPlan>;
  /** Decides an interim pass while `plan` is under way, from the present state. `null`: that plan is finished. */
  interim?(scope: InterimScope, input: () => PlanInput): Promise<InterimResult | null>;
  /** Makes a plan with all its lists and levels, to show to an operator. */
  fullPlan(input: () => PlanInput): Promise<Plan>;
  /**
   * Like `fullPlan`, for the current layout. It does not wait for a layout that is being computed. This method and the next
   * keep their names because a program may pass its own host to `NodeOptions.planner`.
   */
  standingPlan(input: () => PlanInput): Promise<Plan>;
  /** Returns the summary of that plan. */
  standingSummary(input: () => PlanInput): Promise<PlanSummary>;
  /** Returns the answer to an operator's question, from the state and the input, both read at the same moment. */
  ask<K extends keyof PlannerSubjects>(
    kind: K,
    subject: PlannerSubjects[K],
    input: () => PlanInput,
  ): Promise<PlannerAnswers[K]>;
  /** Returns what the layout of the last `plan` has found about a shard. It does not wait for the next layout. */
  findingsOf?(shard: string, input: () => PlanInput): Promise<readonly WaitingRow[]>;
  /** Stops following the state, and rejects the open calls. Call it when the leader term ends. */
  stop(): void;
  /** Stops the host, and waits for its threads to end. Call it when the node stops. */
  close(): Promise<void>;
}

export function factsOf(state: StateView): Facts {
  const { policy, firstRegisteredAtMs, layout, stops, clusterVersion } = state;
  // A refused step needs no new layout. It was refused because of a later change, and a change that matters
  // to the layout raises its own event.
  const events = state.events.filter(({ cause }) => cause.event !== 'row_refused');
  return { policy, firstRegisteredAtMs, layout, events, stops, clusterVersion };
}

/** Returns the planner's input from this node's state. */
export function takeSnapshot(state: StateView, nowMs: number): PlacementSnapshot {
  return {
    nowMs,
    brokers: [...state.brokers.values()],
    resources: [...state.resources.values()],
    assignments: state.assignments.list(),
    ...factsOf(state),
  };
}

/** Makes plans on the calling thread: for the simulator, for tests, and if no worker thread survives. */
export class InlinePlanner implements PlannerHost {
  readonly #state: StateView;
  readonly #cluster = new Cluster();
  #planner = new Planner(this.#cluster);

  constructor(state: StateView) {
    this.#state = state;
  }

  start(): void {
    this.#planner = new Planner(this.#cluster);
  }

  async plan(input: () => PlanInput): Promise<OpenPlan> {
    const { nowMs, reports, postponesLayout } = input();
    this.#cluster.follow(takeSnapshot(this.#state, nowMs));
    const { result, isPostponed } = this.#planner.run(
      new Pass(this.#cluster, nowMs, reports),
      postponesLayout,
    );
    return {
      summary: summarizePass(result, isPostponed),
      slices: sliceRows(inWriteOrder(result.steps)),
      aims: sliceRows(result.decided?.aims ?? []),
    };
  }

  async interim(scope: InterimScope, input: () => PlanInput): Promise<InterimResult> {
    const { nowMs, reports } = input();
    return interimPass(new Cluster(takeSnapshot(this.#state, nowMs)), nowMs, reports, scope);
  }

  async fullPlan(input: () => PlanInput): Promise<Plan> {
    const { nowMs, reports } = input();
    return plan(takeSnapshot(this.#state, nowMs), reports);
  }

  async standingPlan(input: () => PlanInput): Promise<Plan> {
    const { nowMs, reports } = input();
    return standingPlan(takeSnapshot(this.#state, nowMs), reports);
  }

  async standingSummary(input: () => PlanInput): Promise<PlanSummary> {
    const { nowMs, reports } = input();
    return summarizePass(
      runCurrent(new Pass(new Cluster(takeSnapshot(this.#state, nowMs)), nowMs, reports)).result,
    );
  }

  async ask<K extends keyof PlannerSubjects>(
    kind: K,
    subject: PlannerSubjects[K],
    input: () => PlanInput,
  ): Promise<PlannerAnswers[K]> {
    const given = input();
    const cluster = new Cluster(takeSnapshot(this.#state, given.nowMs));
    return answerQuestion(cluster, given, makeQuestion(kind, subject)) as PlannerAnswers[K];
  }

  async findingsOf(shard: string): Promise<readonly WaitingRow[]> {
    return this.#planner.findingsOf(shard);
  }

  stop(): void {}

  async close(): Promise<void> {}
}

async function* sliceRows<Row>(rows: readonly Row[]): AsyncGenerator<readonly Row[], void> {
  for (let at = 0; at < rows.length; at += STEPS_PER_MESSAGE) yield rows.slice(at, at + STEPS_PER_MESSAGE);
}
