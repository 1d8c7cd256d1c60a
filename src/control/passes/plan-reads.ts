import type { Explanation, Shown } from '../../../placement/plan/index.ts';
import type { Plan, WaitingRow } from '../../../placement/model/index.ts';
import type { Postponement } from '../../node/index.ts';
import { within } from '../../platform/waits.ts';
import type { PlanInput } from '../planner/input.ts';
import { LAYOUT_PATIENCE_MS, type Layouts } from './layouts.ts';
import type { LastPlan, PassResults } from './results.ts';
import type { PassesOptions } from './runner.ts';

type FullPlan = Plan & { readonly revision: number };

/** An answer, and why it comes from the current layout although another is needed. */
interface Answer<T> {
  readonly value: T;
  readonly planningForMs?: number;
  readonly postponed?: Postponement;
}

/** Answers the commands that show a plan. While a new layout is postponed or takes long, they get the current one. */
export class PlanReads {
  readonly #options: PassesOptions;
  readonly #results: PassResults;
  readonly #layouts: Layouts;
  readonly #input: () => PlanInput;
  /** The plan that callers of `planNow` are waiting for. It stays current until the state changes after the planner has read it. */
  #fullPlan: {
    readonly plan: Promise<FullPlan>;
    readonly isCurrent: () => boolean;
    readonly shown: Shown;
  } | null = null;

  constructor(options: PassesOptions, results: PassResults, layouts: Layouts, input: () => PlanInput) {
    this.#options = options;
    this.#results = results;
    this.#layouts = layouts;
    this.#input = input;
  }

  async summary(): Promise<Answer<LastPlan>> {
    const laidOut = await this.#layouts.unlessLate(() => this.#results.current());
    return this.#answer(laidOut ?? (await this.#results.current('revision')));
  }

  async plan(shown: Shown = {}): Promise<Answer<FullPlan>> {
    const { host, state } = this.#options;
    // A fresh plan needs a layout of its own, which would take the CPU that a postponement is meant to save.
    const isPostponed = this.#layouts.postponement !== null;
    const fresh = isPostponed ? null : await this.#layouts.unlessLate(() => this.planNow(shown));
    if (fresh !== null) return { value: fresh };
    const { value: revision, ...delay } = this.#answer(state.revision);
    return {
      value: { revision, ...(await host.call('standingPlan', () => ({ ...this.#input(), shown }))) },
      ...delay,
    };
  }

  /** Explains a shard by the stored layout, and adds what the last layout has found about the shard. */
  async explain(shard: string): Promise<Answer<Explanation | null>> {
    const { host, clock } = this.#options;
    // The thread of the layouts has the findings, and may be busy for long.
    const askSolver = (): Promise<readonly WaitingRow[]> =>
      within(
        clock,
        LAYOUT_PATIENCE_MS,
        host.call('findings', () => ({ subject: shard })),
        () => [],
      );
    const { waiting, unplaceable, unspread } = this.#layouts.latest ?? {};
    const hasFindings = [waiting, unplaceable, unspread].some((rows) => rows !== undefined && rows.size > 0);
    const [explained, findings] = await Promise.all([
      host.call('explain', () => ({ ...this.#input(), subject: shard })),
      hasFindings ? this.#layouts.unlessLate(askSolver) : null,
    ]);
    const isNew = ({ reason }: WaitingRow): boolean =>
      !explained?.waiting.some((row) => row.reason === reason);
    return this.#answer(
      explained && { ...explained, waiting: [...explained.waiting, ...(findings ?? []).filter(isNew)] },
    );
  }

  /**
   * Returns the plan that the next pass would write, with the revision of the state that the plan was made
   * from. It writes nothing. Callers share a plan that is being made, unless that plan lacks a change from
   * before their call.
   */
  async planNow(shown: Shown = {}): Promise<FullPlan> {
    const { state, host } = this.#options;
    const shared = this.#fullPlan;
    if (shared?.isCurrent() === true && shared.shown.omitRivals === shown.omitRivals) return shared.plan;
    let revision: number | undefined;
    const plan = host
      .call('fullPlan', () => {
        revision = state.revision;
        return { ...this.#input(), shown };
      })
      .then((made) => ({ ...made, revision: revision ?? state.revision }));
    this.#fullPlan = { plan, shown, isCurrent: () => revision === undefined || revision === state.revision };
    try {
      return await plan;
    } finally {
      // A finished plan is not cached, because time and reports change a plan too.
      if (this.#fullPlan?.plan === plan) this.#fullPlan = null;
    }
  }

  #answer<T>(value: T): Answer<T> {
    const { planningForMs, postponement: postponed } = this.#layouts;
    return {
      value,
      ...(planningForMs !== null && { planningForMs }),
      ...(postponed !== null && { postponed }),
    };
  }
}
