import type { Explanation } from '../../../placement/plan/index.ts';
import type { Plan, WaitingRow } from '../../../placement/model/index.ts';
import type { Postponement } from '../../node/index.ts';
import type { PlanInput } from '../planner/messages.ts';
import type { LongLayout, Prompt } from './long-layout.ts';
import type { LastPlan, PassResults } from './results.ts';
import type { PassesOptions, PassRunner } from './runner.ts';

type FullPlan = Plan & { readonly revision: number };
type Answer<T> = Prompt<T> & { readonly postponed?: Postponement };

/** Answers the commands that show a plan. While a new layout is postponed or takes long, they get the current one. */
export class PlanReads {
  readonly #options: PassesOptions;
  readonly #results: PassResults;
  readonly #longLayout: LongLayout;
  readonly #input: () => PlanInput;
  /** The plan that callers of `planNow` are waiting for. It stays current until the state changes after the planner has read it. */
  #fullPlan: { readonly plan: Promise<FullPlan>; readonly isCurrent: () => boolean } | null = null;

  constructor(options: PassesOptions, results: PassResults, { longLayout, input }: PassRunner) {
    this.#options = options;
    this.#results = results;
    this.#longLayout = longLayout;
    this.#input = input;
  }

  async summary(): Promise<Answer<Omit<LastPlan, 'revision'>>> {
    const { host, state } = this.#options;
    const answer = await this.#longLayout.answer<Omit<LastPlan, 'revision'>>(
      () => this.#results.current(),
      async () => {
        const plan = await host.standingSummary(this.#input);
        // Only a layout finds out which shards fit nowhere, so the answer repeats what the last layout
        // found.
        const { unplaceable, unspread } = this.#results.last?.plan ?? plan;
        return { plan: { ...plan, unplaceable, unspread }, layout: state.layout };
      },
    );
    const postponed = this.#postponement();
    return { ...answer, ...(postponed !== null && { postponed }) };
  }

  async plan(): Promise<Answer<FullPlan>> {
    const { host, state } = this.#options;
    const current = async (): Promise<FullPlan> => ({
      revision: state.revision,
      ...(await host.standingPlan(this.#input)),
    });
    // A fresh plan needs a layout of its own, which would take the CPU that a postponement is meant to save.
    const postponed = this.#postponement();
    return postponed === null
      ? this.#longLayout.answer(() => this.planNow(), current)
      : { value: await current(), postponed };
  }

  /** Explains a shard by the stored layout, and adds what the last layout has found about the shard. */
  async explain(shard: string): Promise<Answer<Explanation | null>> {
    const { host } = this.#options;
    const [explained, findings = []] = await Promise.all([
      host.ask('explain', shard, this.#input),
      host.findingsOf?.(shard, this.#input),
    ]);
    const isNew = ({ reason }: WaitingRow): boolean =>
      !explained?.waiting.some((row) => row.reason === reason);
    const { planningForMs } = this.#longLayout;
    const postponed = this.#postponement();
    return {
      value: explained && { ...explained, waiting: [...explained.waiting, ...findings.filter(isNew)] },
      ...(planningForMs !== null && { planningForMs }),
      ...(postponed !== null && { postponed }),
    };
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

  #postponement(): Postponement | null {
    return this.#options.gate?.().postponement ?? null;
  }
}
