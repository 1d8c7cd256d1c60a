import type { InterimResult, InterimScope } from '../../../placement/walk/index.ts';
import type { Plan, WaitingRow } from '../../../placement/model/index.ts';
import { ResettableTimer } from '../../platform/resettable-timer.ts';
import type { StateView } from '../../state/index.ts';
import type { ChangeFeed } from '../../watch/index.ts';
import type { OpenPlan, PlannerHost } from './host.ts';
import type { PlanInput } from './messages.ts';
import type { PlanSummary } from './plan-summary.ts';
import type { PlannerAnswers, PlannerSubjects } from './questions.ts';
import { WorkerPlanner, type WorkerPlannerOptions } from './worker-planner.ts';

/** The questions that only read. */
const READS: ReadonlySet<keyof PlannerSubjects> = new Set(['explain', 'preview']);
/**
 * The thread for reads ends after this long without a read. An open console reads the plan at least once a
 * minute, so it keeps the thread alive.
 */
const IDLE_MS = 120_000;

/**
 * Plans in two threads, because a layout takes seconds in a large cluster. One thread makes the passes
 * and decides operators' writes. The other thread answers reads, so that no reader delays a pass or a
 * failover. That thread needs its own copy of the state, and therefore runs only while somebody reads.
 */
export class SplitPlanner implements PlannerHost {
  readonly #writes: WorkerPlanner;
  readonly #reads: WorkerPlanner;
  #isLeading = false;
  #hasReadThread = false;
  #openReads = 0;
  readonly #idleTimer: ResettableTimer;

  constructor(state: StateView, feed: ChangeFeed, options: Omit<WorkerPlannerOptions, 'fallback'>) {
    this.#idleTimer = new ResettableTimer(options.clock);
    this.#writes = new WorkerPlanner(state, feed, options);
    this.#reads = new WorkerPlanner(state, feed, { ...options, fallback: this.#writes });
  }

  start(): void {
    this.#isLeading = true;
    this.#writes.start();
  }

  plan(input: () => PlanInput): Promise<OpenPlan> {
    return this.#writes.plan(input);
  }

  interim(scope: InterimScope, input: () => PlanInput): Promise<InterimResult | null> {
    return this.#writes.interim(scope, input);
  }

  fullPlan(input: () => PlanInput): Promise<Plan> {
    return this.#read(async (host) => host.fullPlan(input, await this.#writes.memo(input)));
  }

  standingPlan(input: () => PlanInput): Promise<Plan> {
    return this.#read((host) => host.standingPlan(input));
  }

  /** The summary is cheap, and is not worth the start of the other thread. */
  standingSummary(input: () => PlanInput): Promise<PlanSummary> {
    return this.#writes.standingSummary(input);
  }

  ask<K extends keyof PlannerSubjects>(
    kind: K,
    subject: PlannerSubjects[K],
    input: () => PlanInput,
  ): Promise<PlannerAnswers[K]> {
    if (READS.has(kind)) return this.#read((host) => host.ask(kind, subject, input));
    return this.#writes.ask(kind, subject, input);
  }

  /** Only the thread of the passes has computed the stored layout. */
  findingsOf(shard: string, input: () => PlanInput): Promise<readonly WaitingRow[]> {
    return this.#writes.findingsOf(shard, input);
  }

  stop(): void {
    this.#isLeading = false;
    this.#endReadThread();
    this.#writes.stop();
  }

  async close(): Promise<void> {
    this.stop();
    await Promise.all([this.#writes.close(), this.#reads.close()]);
  }

  async #read<T>(work: (host: WorkerPlanner) => Promise<T>): Promise<T> {
    this.#idleTimer.clear();
    if (this.#isLeading && !this.#hasReadThread) {
      this.#reads.start();
      this.#hasReadThread = true;
    }
    this.#openReads++;
    try {
      return await work(this.#reads);
    } finally {
      this.#openReads--;
      if (this.#openReads === 0 && this.#hasReadThread)
        this.#idleTimer.set(() => this.#endReadThread(), IDLE_MS);
    }
  }

  #endReadThread(): void {
    this.#idleTimer.clear();
    this.#hasReadThread = false;
    this.#reads.stop();
  }
}
