import { followLayout, type Course, type Run } from './follow.ts';
import { reasons, type Reasons } from './layout/index.ts';
import { isCurrent, vacancyKey, type LastLayout, type Memo, type Vacancies } from './memo.ts';
import { resourceKey, type PassResult, type Reports, type WaitingRow } from './model/index.ts';
import { givesLeaders, isDue, Solver, type Solution } from './solver.ts';
import {
  advanceMovesInFlight,
  failOverAll,
  giveOwners,
  listWithoutOwners,
  Pass,
  spreadSuspects,
  startUrgentHandOvers,
  vacancies,
  type Cluster,
} from './walk/index.ts';

/** What a pass knows of the layouts, which are computed elsewhere. */
export interface LayoutProgress {
  /** It is `null` before the first layout, and while another is computed or written. */
  readonly last: LastLayout | null;
  /** Whether the next layout is late, is being written after that, or has been put off until the shards are served again. */
  readonly delay?: 'late' | 'writing' | 'postponed';
}

/**
 * Decides what a cluster does next. `walk` takes the next steps towards the stored layout, and `layOut` computes
 * another layout. A running cluster calls them in two threads, and promotes copies on a third (`walk/failover.ts`).
 * `pass` does all three in turn.
 */
export class Planner {
  #cluster: Cluster;
  readonly #solver = new Solver();
  #reasons: Reasons | null = null;
  /** The id of the stored layout at the last walk, and whether it was current. */
  #followed = '';
  /** The last search for owners that has found none, which need not be repeated until something changes. */
  #vainSearch: { readonly key: string; readonly untilMs: number } | null = null;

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
    return this.run(new Pass(this.#cluster, nowMs, reports)).result;
  }

  /**
   * Like `pass`, and also returns the moves that are left, and their reasons.
   *
   * @internal
   */
  run(pass: Pass): Run {
    const vacant = vacancies(pass);
    const last = this.memo?.last ?? null;
    this.#takeUrgentSteps(pass, vacant, false);
    failOverAll(pass, vacant);
    const solution = needsLayout(pass, vacant, last) ? this.#solve(pass, vacant) : undefined;
    return this.#follow(pass, { solution, relieves: true });
  }

  /**
   * Decides the steps that need no new layout, and whether one is needed. It promotes no copy of a durable shard.
   *
   * @internal
   */
  walk(pass: Pass, { last, delay }: LayoutProgress): Run {
    const vacant = vacancies(pass);
    this.#takeUrgentSteps(pass, vacant, delay === 'late' || delay === 'postponed');
    const awaited = needsLayout(pass, vacant, last) ? (delay ?? 'due') : undefined;
    // The reasons count the rows from which the stored layout has started.
    const followed = `${pass.cluster.facts.layout?.id} ${awaited === undefined}`;
    if (followed !== this.#followed) this.#reasons = null;
    this.#followed = followed;
    pass.wakeAt(last?.expiresAtMs ?? 0);
    return this.#follow(pass, { awaited, relieves: true });
  }

  /**
   * Computes a layout. Its steps place the new shards, and start its first moves.
   *
   * @internal
   */
  layOut(pass: Pass): Run {
    return this.#follow(pass, { solution: this.#solve(pass, vacancies(pass)), relieves: false });
  }

  /**
   * What the planner remembers of its last layout. A planner of the same rows can take it over.
   *
   * @internal
   */
  get memo(): Memo | null {
    return this.#solver.memo && { ...this.#solver.memo, previewed: null };
  }

  /** @internal */
  set memo(memo: Memo | null) {
    this.#solver.memo = memo;
  }

  /**
   * Goes on with another copy of the rows, and frees all that refers to the old one.
   *
   * @internal
   */
  moveTo(cluster: Cluster): void {
    this.#cluster = cluster;
    this.#solver.memo = this.memo;
    this.#reasons = null;
  }

  /**
   * Returns what the last layout has found about a shard, such as that no broker can take it.
   *
   * @internal
   */
  findingsOf(shard: string): WaitingRow[] {
    const { waiting = [], unplaceable = [], unspread = [] } = this.memo?.findings ?? {};
    return [waiting, unplaceable, unspread].flatMap((rows) => rows.filter((row) => row.shard === shard));
  }

  #solve(pass: Pass, vacant: Vacancies): Solution {
    const solution = this.#solver.solve(pass, vacant);
    this.#reasons = solution.reasons ?? null;
    return solution;
  }

  #follow(pass: Pass, course: Omit<Course, 'findings' | 'explainer'>): Run {
    const { memo } = this.#solver;
    const { cluster, nowMs, reports } = pass;
    const explainer = (): Reasons => (this.#reasons ??= reasons(cluster.snapshotAt(nowMs), reports.late));
    pass.wakeAt(memo?.last.expiresAtMs ?? 0);
    return followLayout(pass, { ...course, findings: memo?.findings, explainer });
  }

  #takeUrgentSteps(pass: Pass, vacant: ReturnType<typeof vacancies>, isLayoutLate: boolean): void {
    advanceMovesInFlight(pass, vacant);
    spreadSuspects(pass, vacant);
    this.#giveOwners(pass, vacant, isLayoutLate);
    startUrgentHandOvers(pass);
  }

  #giveOwners(pass: Pass, vacant: Vacancies, isLayoutLate: boolean): void {
    const resources = listWithoutOwners(pass, vacant, isLayoutLate);
    const keys = [resources.lost, resources.fresh].map((each) => each.map(resourceKey));
    if (keys.flat().length === 0) return;
    const { layout, policy } = pass.cluster.facts;
    const key = JSON.stringify([keys, layout?.id, policy, vacancyKey(pass, vacant, false)]);
    if (this.#vainSearch?.key !== key || pass.nowMs >= this.#vainSearch.untilMs) {
      const untilMs = giveOwners(pass, resources, vacant);
      this.#vainSearch = givesLeaders(pass) ? null : { key, untilMs };
    }
    pass.wakeAt(this.#vainSearch?.untilMs ?? 0);
  }
}

function needsLayout(pass: Pass, vacant: Vacancies, last: LastLayout | null): boolean {
  return last === null || givesLeaders(pass) || isDue(pass) || !isCurrent(last, pass, vacant);
}
