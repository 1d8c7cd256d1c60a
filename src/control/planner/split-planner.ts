import type { StateView } from '../../state/index.ts';
import type { ChangeFeed } from '../../watch/index.ts';
import type { CallName, InputOf } from './calls.ts';
import type { AnswerOf, PlannerHost } from './host.ts';
import { WorkerPlanner, type WorkerPlannerOptions } from './worker-planner.ts';

const THREADS = {
  plan: 'passes',
  move: 'passes',
  cancel: 'passes',
  cancelAll: 'passes',
  abandon: 'passes',
  layOut: 'layouts',
  fullPlan: 'layouts',
  preview: 'layouts',
  findings: 'layouts',
  standingPlan: 'reads',
  explain: 'reads',
} as const satisfies Record<CallName, string>;

/**
 * Plans in three threads, because a layout takes seconds in a large cluster, and a read of all shards nearly as long.
 * Neither may delay a pass, and a read must be answered during a layout. Each thread needs its own copy of the state,
 * so only that of the passes has one all the time.
 */
export class SplitPlanner implements PlannerHost {
  readonly #hosts: Record<(typeof THREADS)[CallName], WorkerPlanner>;

  constructor(
    state: StateView,
    feed: ChangeFeed,
    options: Omit<WorkerPlannerOptions, 'fallback' | 'isOnDemand'>,
  ) {
    const passes = new WorkerPlanner(state, feed, options);
    const layouts = new WorkerPlanner(state, feed, { ...options, isOnDemand: true });
    const reads = new WorkerPlanner(state, feed, { ...options, isOnDemand: true, fallback: passes });
    this.#hosts = { passes, layouts, reads };
  }

  start(): void {
    for (const host of Object.values(this.#hosts)) host.start();
  }

  call<Name extends CallName>(name: Name, input: () => InputOf<Name>): Promise<AnswerOf<Name>> {
    return this.#hosts[THREADS[name]].call(name, input);
  }

  stop(): void {
    for (const host of Object.values(this.#hosts)) host.stop();
  }

  async close(): Promise<void> {
    await Promise.all(Object.values(this.#hosts).map((host) => host.close()));
  }
}
