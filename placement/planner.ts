import type { Run } from './follow.ts';
import type { PassResult, Reports } from './model/index.ts';
import { needsLayout, Solver } from './solver.ts';
import { failOverAll, Pass, vacancies, type Cluster } from './walk/index.ts';
import { Walker } from './walker.ts';

/**
 * Takes the walker's steps, promotes copies, and lets the solver compute a layout if one is needed. A running cluster
 * does these three in three threads.
 */
export function runWholePass(pass: Pass, solver = new Solver(), walker = new Walker()): Run {
  const vacant = vacancies(pass);
  walker.takeUrgentSteps(pass, vacant, false);
  failOverAll(pass, vacant);
  const isNeeded = needsLayout(pass, vacant, solver.memo?.last ?? null);
  return solver.follow(pass, { solution: isNeeded ? solver.solve(pass, vacant) : undefined, relieves: true });
}

/** Decides what a cluster does next. */
export class Planner {
  readonly #cluster: Cluster;
  readonly #solver = new Solver();
  readonly #walker = new Walker();

  /**
   * @param cluster The rows to plan. The caller must write the results of each pass to it, and every other
   * change too.
   */
  constructor(cluster: Cluster) {
    this.#cluster = cluster;
  }

  /**
   * Decides one pass, without changing the cluster. Unless an event asks for a layout, the cost of a pass
   * depends only on the moves that are in flight or that it starts.
   *
   * @param nowMs Cluster time, ms.
   * @param reports What leaders have reported to this Raft leader.
   */
  pass(nowMs: number, reports: Reports): PassResult {
    return runWholePass(new Pass(this.#cluster, nowMs, reports), this.#solver, this.#walker).result;
  }
}
