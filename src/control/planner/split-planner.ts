import type { Plan, WaitingRow } from '../../../placement/model/index.ts';
import type { StateView } from '../../state/index.ts';
import type { ChangeFeed } from '../../watch/index.ts';
import type { OpenPlan, PlannerHost } from './host.ts';
import type { PassInput, PlanInput } from './messages.ts';
import type { PlannerAnswers, PlannerSubjects } from './questions.ts';
import { WorkerPlanner, type WorkerPlannerOptions } from './worker-planner.ts';

/**
 * Plans in three threads, because a layout takes seconds in a large cluster, and a read of all shards nearly as long.
 * Neither may delay a pass, and a read must be answered during a layout. Each thread needs its own copy of the state,
 * so only that of the passes has one all the time.
 */
export class SplitPlanner implements PlannerHost {
  /** It also decides operators' writes. */
  readonly #passes: WorkerPlanner;
  /** It also computes the layouts that operators only want to see. */
  readonly #layouts: WorkerPlanner;
  readonly #reads: WorkerPlanner;

  constructor(
    state: StateView,
    feed: ChangeFeed,
    options: Omit<WorkerPlannerOptions, 'fallback' | 'isOnDemand'>,
  ) {
    this.#passes = new WorkerPlanner(state, feed, options);
    this.#layouts = new WorkerPlanner(state, feed, { ...options, isOnDemand: true });
    this.#reads = new WorkerPlanner(state, feed, { ...options, isOnDemand: true, fallback: this.#passes });
  }

  start(): void {
    for (const host of this.#hosts) host.start();
  }

  plan(input: () => PassInput): Promise<OpenPlan> {
    return this.#passes.plan(input);
  }

  layOut(input: () => PlanInput): Promise<OpenPlan> {
    return this.#layouts.layOut(input);
  }

  fullPlan(input: () => PlanInput): Promise<Plan> {
    return this.#layouts.fullPlan(input);
  }

  standingPlan(input: () => PlanInput): Promise<Plan> {
    return this.#reads.standingPlan(input);
  }

  ask<K extends keyof PlannerSubjects>(
    kind: K,
    subject: PlannerSubjects[K],
    input: () => PlanInput,
  ): Promise<PlannerAnswers[K]> {
    if (kind === 'preview') return this.#layouts.ask(kind, subject, input);
    return (kind === 'explain' ? this.#reads : this.#passes).ask(kind, subject, input);
  }

  findingsOf(shard: string, input: () => PlanInput): Promise<readonly WaitingRow[]> {
    return this.#layouts.findingsOf(shard, input);
  }

  stop(): void {
    for (const host of this.#hosts) host.stop();
  }

  async close(): Promise<void> {
    await Promise.all(this.#hosts.map((host) => host.close()));
  }

  get #hosts(): WorkerPlanner[] {
    return [this.#passes, this.#layouts, this.#reads];
  }
}
