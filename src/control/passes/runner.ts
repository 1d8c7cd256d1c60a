import type { Reports } from '../../../placement/model/index.ts';
import type { StateView } from '../../state/index.ts';
import { generateEntries } from '../placement-rows.ts';
import type { OpenPlan, PlannerHost } from '../planner/host.ts';
import type { PlanInput } from '../planner/input.ts';
import { Premises } from './premises.ts';
import { countLayout } from './stats.ts';
import { writeEntries, type WriteOptions } from './write.ts';

/** A plan that has written nothing rests for as long as it took, to leave half of the CPU, but at most this long, ms. */
const MOST_REST_MS = 2_000;

export interface PassesOptions extends WriteOptions {
  readonly host: PlannerHost;
  /** With `shards`, the reports may leave other shards out. That keeps each slice of a large failover cheap. */
  readonly reports: (nowMs: number, shards?: readonly string[]) => Reports;
}

/** A pass or a layout that has been decided, and the state that it was made from. */
export interface Decision extends Pick<StateView, 'revision' | 'layout'> {
  readonly open: OpenPlan;
  readonly premises: Premises;
  /** When it was asked for, on this node's clock, ms. */
  readonly askedAtMs: number;
}

/** How far the writing of a decision has come. */
export interface Outcome {
  /** Whether it has tried to write anything. The next pass then continues from there. */
  readonly hasWritten: boolean;
  /** How long to pause before the next decision of its kind, ms. */
  readonly restMs: number;
}

/** Does the work of a pass or a layout: it gets a plan, writes it, and waits until every step is applied or refused. */
export class PlanRunner {
  readonly #options: PassesOptions;
  /** While this is true, nothing is written, as in a dry run or after the end of the term. */
  isMuted = false;

  constructor(options: PassesOptions) {
    this.#options = options;
  }

  readonly input = (): PlanInput => {
    const nowMs = this.#options.nowMs();
    return { nowMs, reports: this.#options.reports(nowMs) };
  };

  async decide(ask: (input: () => PlanInput) => Promise<OpenPlan>): Promise<Decision> {
    const { state, clock } = this.#options;
    const askedAtMs = clock.now();
    let basis: ReturnType<typeof basisOf> | undefined;
    // The host calls this once its planner is free, so the state may have changed by then.
    const open = await ask(() => {
      basis = basisOf(state);
      return this.input();
    });
    return { ...(basis ?? basisOf(state)), open, askedAtMs };
  }

  async write(decision: Decision): Promise<Outcome> {
    const { state, clock } = this.#options;
    const { steps, decided } = decision.open.summary;
    const hasWritten = !this.isMuted && (steps > 0 || decided !== null);
    try {
      const progress = hasWritten ? await this.#writeEntries(decision) : steps > 0 ? 'stuck' : 'none';
      const tookMs = clock.now() - decision.askedAtMs;
      const restMs = { moved: 0, none: Math.min(tookMs, MOST_REST_MS), stuck: state.policy.passIntervalMs };
      return { hasWritten, restMs: restMs[progress] };
    } finally {
      decision.open.close?.();
    }
  }

  /** Returns `stuck` if every step was refused although no broker has come or gone, so that the same plan would be refused again. */
  async #writeEntries({ open, premises, layout, askedAtMs }: Decision): Promise<'moved' | 'none' | 'stuck'> {
    const { state, clock, log, stats } = this.#options;
    const { steps: planned, decided } = open.summary;
    const header = decided?.header;
    const isStaleFrom = premises.staleFrom(header, clock, clock.now() - askedAtMs);
    const { accepted, refused, overtaken } = await writeEntries(
      generateEntries(open, state),
      premises,
      this.#options,
      (entry) => this.isMuted || isStaleFrom(entry),
    );
    if (premises.undoesDiscard(header)) return accepted > 0 ? 'moved' : 'none';
    if (header !== undefined && header.id !== layout?.id) {
      const { id, because, leaderMoves, copies } = header;
      countLayout(stats, header);
      log.info({ id, because, leaderMoves, copies }, 'layout written');
    }
    if (planned > 0)
      log.info({ planned, accepted, refused, ...(overtaken > 0 && { overtaken }) }, 'placement pass written');
    if (accepted > 0) return 'moved';
    return planned > overtaken && premises.hasSameBrokersUp ? 'stuck' : 'none';
  }
}

function basisOf(state: StateView): Omit<Decision, 'open' | 'askedAtMs'> {
  return { revision: state.revision, layout: state.layout, premises: new Premises(state) };
}
