import type { Explanation } from '../../../placement/index.ts';
import type { LayoutHeader, Plan } from '../../../placement/model/index.ts';
import type { StateView } from '../../state/index.ts';
import type { PlannerHost } from '../planner/host.ts';
import type { PlanSummary } from '../planner/plan-summary.ts';
import type { PlanInput } from '../planner/messages.ts';
import type { LongLayout, Prompt } from './long-layout.ts';

/** The summary of a plan, and the revision of the state that the plan was made from. */
export interface LastPlan {
  readonly plan: PlanSummary;
  /** The layout that the pass was moving the shards towards. */
  readonly layout: LayoutHeader | null;
  readonly revision: number;
}

interface ReadOptions {
  readonly state: StateView;
  readonly host: PlannerHost;
}

interface PassResults {
  readonly last: LastPlan | null;
  current(): Promise<LastPlan>;
}

type FullPlan = Plan & { readonly revision: number };

/** Answers the commands that show a plan. While a long layout is computed, they get the standing one. */
export class PlanReads {
  readonly #options: ReadOptions;
  readonly #passes: PassResults;
  readonly #longLayout: LongLayout;
  readonly #input: () => PlanInput;
  /** The plan that callers of `planNow` are waiting for. It stays current until the state changes after the planner has read it. */
  #fullPlan: { readonly plan: Promise<FullPlan>; readonly isCurrent: () => boolean } | null = null;

  constructor(options: ReadOptions, passes: PassResults, longLayout: LongLayout, input: () => PlanInput) {
    this.#options = options;
    this.#passes = passes;
    this.#longLayout = longLayout;
    this.#input = input;
  }

  summary(): Promise<Prompt<Omit<LastPlan, 'revision'>>> {
    const { host, state } = this.#options;
    return this.#longLayout.answer<Omit<LastPlan, 'revision'>>(
      () => this.#passes.current(),
      async () => {
        const plan = await host.standingSummary(this.#input);
        // Only a layout finds out which shards fit nowhere, so the last one's findings stand.
        const { unplaceable, unspread } = this.#passes.last?.plan ?? plan;
        return { plan: { ...plan, unplaceable, unspread }, layout: state.layout };
      },
    );
  }

  plan(): Promise<Prompt<FullPlan>> {
    const { host, state } = this.#options;
    return this.#longLayout.answer(
      () => this.planNow(),
      async () => ({ revision: state.revision, ...(await host.standingPlan(this.#input)) }),
    );
  }

  explain(shard: string): Promise<Prompt<Explanation | null>> {
    const { host } = this.#options;
    return this.#longLayout.answer(
      () => host.ask('explain', shard, this.#input),
      () => host.ask('explainStanding', shard, this.#input),
    );
  }

  /**
   * Returns the plan that the next pass would write, with the revision of the state that the plan was made
   * from. It writes nothing. Callers share a plan that is being made, unless that plan lacks a change from
   * before their call.
   */
  async planNow(): Promise<FullPlan> {
    const { state, host } = this.#options;
    const shared = this.#fullPlan;
    if (shared?.isCurrent() === true) return shared.plan;
    let revision: number | undefined;
    const plan = host
      .fullPlan(() => {
        revision = state.revision;
        return this.#input();
      })
      .then((made) => ({ ...made, revision: revision ?? state.revision }));
    this.#fullPlan = { plan, isCurrent: () => revision === undefined || revision === state.revision };
    try {
      return await plan;
    } finally {
      // A finished plan is not cached, because time and reports change a plan too.
      if (this.#fullPlan?.plan === plan) this.#fullPlan = null;
    }
  }
}
