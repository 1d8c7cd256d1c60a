import { Cluster, Pass, type Facts } from '../../../placement/walk/index.ts';
import { Planner } from '../../../placement/index.ts';
import { planKnowing, standingPlan, type Run } from '../../../placement/plan/index.ts';
import type { AimRow, Plan, PlacementSnapshot, Step, WaitingRow } from '../../../placement/model/index.ts';
import type { StateView } from '../../state/index.ts';
import { summarizeLayout, summarizePass, type PlanSummary } from './plan-summary.ts';
import { answerQuestion, makeQuestion, type PlannerAnswers, type PlannerSubjects } from './questions.ts';
import { STEPS_PER_MESSAGE, type PassInput, type PlanInput } from './messages.ts';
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
  /** Call it once nothing more is read. The host may keep other work waiting until then. */
  readonly close?: () => void;
}

/**
 * Makes plans: on this thread (`InlinePlanner`), in one worker thread (`WorkerPlanner`), or in several worker
 * threads (`SplitPlanner`).
 */
export interface PlannerHost {
  /** Makes the host follow the state. Call it when a leader term starts. */
  start(): void;
  /**
   * Decides a pass from the state and the input, both read at the same moment after the call. Only one pass is decided at
   * a time. Rejects if the host stops first.
   */
  plan(input: () => PassInput): Promise<OpenPlan>;
  /** Like `plan`, for a new layout. Passes go on meanwhile. */
  layOut(input: () => PlanInput): Promise<OpenPlan>;
  /** Makes a plan with all its lists and levels, to show to an operator. */
  fullPlan(input: () => PlanInput): Promise<Plan>;
  /** Like `fullPlan`, for the current layout. It does not wait for a layout that is being computed. */
  standingPlan(input: () => PlanInput): Promise<Plan>;
  /** Returns the answer to an operator's question, from the state and the input, both read at the same moment. */
  ask<K extends keyof PlannerSubjects>(
    kind: K,
    subject: PlannerSubjects[K],
    input: () => PlanInput,
  ): Promise<PlannerAnswers[K]>;
  /** Returns what the last layout has found about a shard. */
  findingsOf(shard: string, input: () => PlanInput): Promise<readonly WaitingRow[]>;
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
  #walker = new Planner(this.#cluster);
  #solver = new Planner(this.#cluster);

  constructor(state: StateView) {
    this.#state = state;
  }

  start(): void {
    this.#walker = new Planner(this.#cluster);
    this.#solver = new Planner(this.#cluster);
  }

  async plan(input: () => PassInput): Promise<OpenPlan> {
    const given = input();
    const run = this.#walker.walk(this.#begin(given), given.layouts);
    return openPlan(run, summarizePass(run));
  }

  async layOut(input: () => PlanInput): Promise<OpenPlan> {
    const run = this.#solver.layOut(this.#begin(input()));
    return openPlan(run, summarizeLayout(run, this.#solver.memo!.last));
  }

  async fullPlan(input: () => PlanInput): Promise<Plan> {
    const { nowMs, reports, shown } = input();
    return planKnowing(new Cluster(takeSnapshot(this.#state, nowMs)), nowMs, reports, null, shown);
  }

  async standingPlan(input: () => PlanInput): Promise<Plan> {
    const { nowMs, reports, shown } = input();
    return standingPlan(new Cluster(takeSnapshot(this.#state, nowMs)), nowMs, reports, shown);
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
    return this.#solver.findingsOf(shard);
  }

  stop(): void {}

  async close(): Promise<void> {}

  #begin({ nowMs, reports }: PlanInput): Pass {
    this.#cluster.follow(takeSnapshot(this.#state, nowMs));
    return new Pass(this.#cluster, nowMs, reports);
  }
}

export function openPlan({ result: { steps, decided } }: Run, summary: PlanSummary): OpenPlan {
  return { summary, slices: sliceRows(inWriteOrder(steps)), aims: sliceRows(decided?.aims ?? []) };
}

async function* sliceRows<Row>(rows: readonly Row[]): AsyncGenerator<readonly Row[], void> {
  for (let at = 0; at < rows.length; at += STEPS_PER_MESSAGE) yield rows.slice(at, at + STEPS_PER_MESSAGE);
}
