import type { Reports } from '../../../placement/model/index.ts';
import type { Postponement } from '../../node/index.ts';
import { unawaited } from '../../platform/unawaited.ts';
import type { StateView } from '../../state/index.ts';
import { generateEntries } from '../placement-rows.ts';
import type { OpenPlan, PlannerHost } from '../planner/host.ts';
import type { PlanInput } from '../planner/messages.ts';
import type { PlanSummary } from '../planner/plan-summary.ts';
import { InterimPasses } from './interim-passes.ts';
import { LongLayout } from './long-layout.ts';
import { Premises } from './premises.ts';
import type { PassResults } from './results.ts';
import { countLayout } from './stats.ts';
import { writeEntries, type WriteOptions } from './write.ts';

/** Decides whether a new layout has to wait. See `outages/serve-first.ts`. */
export interface LayoutGate {
  /** Why the last pass went without its layout, or `null` if it did not. */
  readonly postponement: Postponement | null;
  /** Whether the pass that is about to be planned must go without a new layout. */
  postponesLayout(): boolean;
  /** Called when the planner takes the input of a pass. */
  noteInput(input: PlanInput): void;
  notePlan(summary: PlanSummary): void;
}

export interface PassesOptions extends WriteOptions {
  readonly host: PlannerHost;
  readonly gate?: () => LayoutGate;
  /** With `shards`, the reports may leave other shards out. That keeps each slice of a large failover cheap. */
  readonly reports: (nowMs: number, shards?: readonly string[]) => Reports;
}

/** How far a pass has come. */
export interface PassOutcome {
  /** Whether the pass has tried to write anything. The next pass then continues from there. */
  readonly hasWritten: boolean;
  /** Whether any step was accepted. */
  readonly hasMoved: boolean;
  /** Whether every step was refused although no broker has come or gone, so that the same plan would be refused again. */
  readonly isStuck: boolean;
}

/** The state that a plan was made from. */
interface Basis extends Pick<StateView, 'revision' | 'layout'> {
  readonly premises: Premises;
}

function basisOf(state: StateView): Basis {
  return { revision: state.revision, layout: state.layout, premises: new Premises(state) };
}

/** Does the work of one pass: it gets a plan, writes it, and waits until every step is applied or refused. */
export class PassRunner {
  readonly longLayout: LongLayout;
  readonly #options: PassesOptions;
  readonly #results: PassResults;
  #interim: InterimPasses | null = null;
  #isClosed = false;

  constructor(options: PassesOptions, results: PassResults) {
    this.#options = options;
    this.#results = results;
    this.longLayout = new LongLayout(options.clock);
  }

  readonly input = (): PlanInput => {
    const nowMs = this.#options.nowMs();
    return { nowMs, reports: this.#options.reports(nowMs) };
  };

  /** Runs a pass. In a dry run, it plans but writes nothing. */
  async run(isDryRun: boolean): Promise<PassOutcome> {
    const { state, clock } = this.#options;
    const gate = isDryRun ? undefined : this.#options.gate?.();
    const beganAtMs = clock.now();
    let basis: Basis | undefined;
    // The host calls this once its planner is free, so the state may have changed by then.
    const takeInput = (): PlanInput => {
      basis = basisOf(state);
      const input = { ...this.input(), ...(gate?.postponesLayout() === true && { postponesLayout: true }) };
      gate?.noteInput(input);
      return input;
    };
    this.#results.noteRequest();
    const open = await (isDryRun
      ? this.#options.host.plan(takeInput)
      : this.#planBesideInterimPasses(takeInput));
    const { revision, layout, premises } = basis ?? basisOf(state);
    const { summary } = open;
    const nothingWritten = { hasWritten: false, hasMoved: false, isStuck: summary.steps > 0 };
    if (this.#isClosed) return nothingWritten;
    gate?.notePlan(summary);
    this.#results.notePlan({ plan: summary, revision, layout: summary.decided?.header ?? layout });
    if (isDryRun || (summary.steps === 0 && summary.decided === null)) return nothingWritten;
    const isNewLayout = summary.decided !== null && summary.decided.header.id !== layout?.id;
    return this.#write(open, premises, { isNewLayout, planningMs: clock.now() - beganAtMs });
  }

  /** Tells a pass that is waiting for its plan that the state has changed. */
  noteChange(): void {
    this.#interim?.wake();
  }

  close(): void {
    this.#isClosed = true;
    this.longLayout.end();
    if (this.#interim !== null) unawaited(this.#interim.end());
  }

  /** Waits for the plan. If that takes long, interim passes do the urgent work meanwhile. */
  async #planBesideInterimPasses(input: () => PlanInput): Promise<OpenPlan> {
    const interim = new InterimPasses(this.#options, this.input);
    this.#interim = interim;
    this.longLayout.begin();
    try {
      return await this.#options.host.plan(input);
    } finally {
      this.longLayout.end();
      this.#interim = null;
      await interim.end();
    }
  }

  async #write(
    open: OpenPlan,
    premises: Premises,
    { isNewLayout, planningMs }: { isNewLayout: boolean; planningMs: number },
  ): Promise<PassOutcome> {
    const { state, clock, log, stats } = this.#options;
    const { steps: planned, decided } = open.summary;
    const header = decided?.header;
    const isStaleFrom = premises.staleFrom(header, clock, planningMs);
    const { accepted, refused, overtaken } = await writeEntries(
      generateEntries(open, state),
      premises,
      this.#options,
      (entry) => this.#isClosed || isStaleFrom(entry),
    );
    const hasMoved = accepted > 0;
    if (premises.undoesDiscard(header)) return { hasWritten: true, hasMoved, isStuck: false };
    if (header !== undefined && isNewLayout) {
      const { id, because, leaderMoves, copies } = header;
      countLayout(stats, header);
      log.info({ id, because, leaderMoves, copies }, 'layout written');
    }
    if (planned > 0)
      log.info({ planned, accepted, refused, ...(overtaken > 0 && { overtaken }) }, 'placement pass written');
    return {
      hasWritten: true,
      hasMoved,
      isStuck: !hasMoved && planned > overtaken && premises.hasSameBrokersUp,
    };
  }
}
