import type { LayoutHeader } from '../../../placement/model/index.ts';
import { EvenkeelError } from '../../errors.ts';
import type { PlanSummary } from '../planner/plan-summary.ts';
import { TimeLeft } from './time-left.ts';
import type { WriteOptions } from './write.ts';

/** Writing a pass with more steps than this takes long, so `current` returns that pass instead of waiting for the next. */
const LONG_PASS_STEPS = 5_000;

/** The summary of a plan, and the revision of the state that the plan was made from. */
export interface LastPlan {
  readonly plan: PlanSummary;
  /** The layout that the pass was moving the shards towards. */
  readonly layout: LayoutHeader | null;
  readonly revision: number;
  /** The revision up to which no change waits for a layout that is about to come. */
  readonly laidOutRevision: number;
}

/** Keeps what the passes have found, for the status, health and metrics. */
export class PassResults {
  readonly #options: WriteOptions;
  readonly #timeLeft = new TimeLeft();
  /** Callers of `current` that wait for the next plan. */
  readonly #waiters: (() => void)[] = [];
  #last: LastPlan | null = null;
  /** The revision of the last change that affects a plan. */
  #changedAtRevision = 0;
  #isClosed = false;

  constructor(options: WriteOptions) {
    this.#options = options;
  }

  /** The plan of the last pass; `null` before the first. */
  get last(): LastPlan | null {
    return this.#last;
  }

  /** Whether the last plan has seen every change that affects it. */
  get isCurrent(): boolean {
    return this.#last !== null && this.#last.revision >= this.#changedAtRevision;
  }

  /** The time until the layout is reached at the pace of the last moves, ms; `null` if that is not known. */
  get timeLeftMs(): number | null {
    return this.#timeLeft.ms(this.#options.nowMs());
  }

  /**
   * Resolves with a plan that has seen every change before the call, and the layout for those changes. While a large pass
   * is being written, it resolves with that pass instead.
   *
   * @param seen - with `revision`, it does not wait for the layout
   */
  async current(seen: 'revision' | 'laidOutRevision' = 'laidOutRevision'): Promise<LastPlan> {
    const { stats } = this.#options;
    const revision = this.#changedAtRevision;
    const { failedPasses } = stats;
    while (!this.#isClosed) {
      if (stats.failedPasses > failedPasses) {
        throw new EvenkeelError(
          'unavailable',
          'a placement pass has failed; retry, or see the log of the Raft leader',
        );
      }
      const last = this.#last;
      if (last !== null && (last[seen] >= revision || last.plan.steps > LONG_PASS_STEPS)) return last;
      await new Promise<void>((resolve) => this.#waiters.push(resolve));
    }
    throw new EvenkeelError('no_leader', 'this node has just lost its leadership; retry');
  }

  noteChange(): void {
    this.#changedAtRevision = this.#options.state.revision;
  }

  notePlan(last: LastPlan): void {
    const { state, nowMs } = this.#options;
    this.#timeLeft.note(last.plan, { layoutId: last.layout?.id, inFlight: state.moving.size, atMs: nowMs() });
    this.#last = last;
    this.#wakeWaiters();
  }

  noteSuccess(tookMs: number): void {
    const { stats } = this.#options;
    stats.passes++;
    stats.lastPassMs = tookMs;
  }

  noteFailure(): void {
    this.#options.stats.failedPasses++;
    this.#wakeWaiters();
  }

  close(): void {
    this.#isClosed = true;
    this.#wakeWaiters();
  }

  #wakeWaiters(): void {
    for (const resolve of this.#waiters.splice(0)) resolve();
  }
}
