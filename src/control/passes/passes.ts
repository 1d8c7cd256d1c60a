import type { Timer } from '../../platform/clock.ts';
import type { Reports } from '../../../placement/model/index.ts';
import { EvenkeelError } from '../../errors.ts';
import type { Concerns } from '../../node/index.ts';
import { unawaited } from '../../platform/unawaited.ts';
import { messageOf } from '../../platform/thrown.ts';
import type { OpenPlan, PlannerHost } from '../planner/host.ts';
import type { PlanInput } from '../planner/messages.ts';
import type { PlannerAnswers, PlannerSubjects } from '../planner/questions.ts';
import { generateEntries, placesNewShards, type PlanEntry } from '../placement-rows.ts';
import { Basis } from './basis.ts';
import { InterimPasses, patienceMs } from './interim-passes.ts';
import { LongLayout } from './long-layout.ts';
import { PlanReads, type LastPlan } from './plan-reads.ts';
import { countLayout } from './stats.ts';
import { TimeLeft } from './time-left.ts';
import { writeEntries, type WriteOptions } from './write.ts';

/**
 * Writing a pass with more steps than this takes long, so `current` returns that pass instead of waiting for
 * the next.
 */
const LONG_PASS_STEPS = 5_000;
/** A planner that takes longer than this for one plan counts as stuck, ms. */
const STUCK_AFTER_MS = 60_000;

/**
 * Writing a first placement is broken off and planned again if brokers have come or gone. That happens only
 * after this time, or after as long as the planning took if that is longer, ms.
 */
const REPLAN_AFTER_MS = 3_000;

export interface PassesOptions extends WriteOptions {
  readonly host: PlannerHost;
  /** See `outages/serve-first.ts`. */
  readonly serveFirst?: () => Promise<void> | null;
  /** With `shards`, the reports may leave other shards out. That keeps each slice of a large failover cheap. */
  readonly reports: (nowMs: number, shards?: readonly string[]) => Reports;
}

/**
 * Runs placement passes, one at a time. A pass makes a plan, writes it, and waits until every row is applied or
 * refused. The next pass starts when the state has changed or a deadline of the last plan has come.
 */
export class Passes {
  readonly reads: PlanReads;
  readonly #options: PassesOptions;
  #isDryRun = false;
  #closed = false;
  #running = false;
  #changed = true;
  /** The revision at the last `wake`. */
  #wokenAtRevision = 0;
  #timer: Timer | null = null;
  #notBeforeMs = 0;
  #last: LastPlan | null = null;
  /**
   * Since when the passes have been failing, and with what error. `#askedAtMs` is when the current plan was
   * requested. Both times are on this node's clock, ms.
   */
  #failing: { readonly sinceMs: number; readonly error: string } | null = null;
  #askedAtMs = Infinity;
  /** For how long the present pass has waited for a failover, which is no time of its own, ms. */
  #heldMs = 0;
  #interim: InterimPasses | null = null;
  readonly #longLayout: LongLayout;
  readonly #timeLeft = new TimeLeft();
  /** Callers of `current` that wait for the next plan. */
  readonly #waiters: (() => void)[] = [];

  constructor(options: PassesOptions) {
    this.#options = options;
    this.#longLayout = new LongLayout(options.clock);
    this.reads = new PlanReads(options, this, this.#longLayout, this.#input);
  }

  /** The plan of the last pass; `null` before the first. */
  get last(): LastPlan | null {
    return this.#last;
  }

  /** Whether the last plan has seen every change that affects it. */
  get isCurrent(): boolean {
    return this.#last !== null && this.#last.revision >= this.#wokenAtRevision;
  }

  /** Why no pass is being written, or `undefined` if the planner works. */
  get trouble(): Concerns['planner'] {
    const nowMs = this.#options.clock.now();
    if (this.#failing !== null) return { forMs: nowMs - this.#failing.sinceMs, error: this.#failing.error };
    const forMs = nowMs - this.#askedAtMs;
    return forMs > STUCK_AFTER_MS ? { forMs, error: null } : undefined;
  }

  /** See `LongLayout.planningForMs`. */
  get planningForMs(): number | null {
    return this.#longLayout.planningForMs;
  }

  /** The time until the layout is reached at the pace of the last moves, ms; `null` if that is not known. */
  get timeLeftMs(): number | null {
    return this.#timeLeft.ms(this.#options.nowMs());
  }

  /**
   * Resolves with a plan that has seen every change before the call. While a large first placement is being
   * written, it resolves with that plan instead.
   */
  async current(): Promise<LastPlan> {
    const { stats } = this.#options;
    const revision = this.#wokenAtRevision;
    const { failedPasses } = stats;
    while (!this.#closed) {
      if (stats.failedPasses > failedPasses) {
        throw new EvenkeelError(
          'unavailable',
          'a placement pass has failed; retry, or see the log of the Raft leader',
        );
      }
      const last = this.#last;
      if (last !== null && (last.revision >= revision || last.plan.steps > LONG_PASS_STEPS)) return last;
      await new Promise<void>((resolve) => this.#waiters.push(resolve));
    }
    throw new EvenkeelError('no_leader', 'this node has just lost its leadership; retry');
  }

  /** Starts the passes. In a dry run, passes plan but write nothing. */
  start({ isDryRun = false } = {}): void {
    this.#isDryRun = isDryRun;
    this.#arm(0);
  }

  /** Asks for another pass. Call it when something has changed that a step may be waiting for. */
  wake(): void {
    this.#wokenAtRevision = this.#options.state.revision;
    this.#interim?.wake();
    if (this.#changed || this.#closed) return;
    this.#changed = true;
    if (!this.#running) this.#arm(this.#notBeforeMs - this.#options.clock.now());
  }

  /** Returns the answer to an operator's question, from the same input that a pass uses. */
  ask<K extends keyof PlannerSubjects>(kind: K, subject: PlannerSubjects[K]): Promise<PlannerAnswers[K]> {
    return this.#options.host.ask(kind, subject, this.#input);
  }

  close(): void {
    this.#closed = true;
    this.#longLayout.end();
    if (this.#interim !== null) unawaited(this.#interim.end());
    for (const resolve of this.#waiters.splice(0)) resolve();
    if (this.#timer !== null) this.#options.clock.clearTimeout(this.#timer);
    this.#timer = null;
  }

  #arm(delayMs: number): void {
    const { clock } = this.#options;
    if (this.#timer !== null) clock.clearTimeout(this.#timer);
    this.#timer = clock.setTimeout(
      () => {
        this.#timer = null;
        unawaited(this.#turn());
      },
      Math.max(0, delayMs),
    );
  }

  /** Runs a pass if one is due, and sets the timer for the next. */
  async #turn(): Promise<void> {
    const { clock, state, log, stats } = this.#options;
    if (this.#closed) return;
    const deadline = this.#last?.plan.nextDeadlineMs ?? null;
    const isDue = this.#changed || (deadline !== null && this.#options.nowMs() >= deadline);
    if (isDue) {
      this.#running = true;
      this.#changed = false;
      const beganAtMs = clock.now();
      try {
        const brokersUp = idsOfBrokersUp(state).length;
        const { planned, accepted } = await this.#pass();
        this.#failing = null;
        stats.passes++;
        stats.lastPassMs = clock.now() - beganAtMs - this.#heldMs;
        // If every row was refused, wait one interval for the state to change, unless a broker has come or
        // gone. If there was nothing to write, rest for as long as the pass took.
        const isStuck = planned > 0 && accepted === 0 && idsOfBrokersUp(state).length === brokersUp;
        const restMs = isStuck ? state.policy.passIntervalMs : stats.lastPassMs;
        // Nothing does the urgent work during a rest, so a long layout does not earn a long one.
        const shortened = (mostMs: number): number => (stats.lastPassMs > mostMs ? mostMs : restMs);
        this.#notBeforeMs = accepted > 0 ? 0 : clock.now() + shortened(patienceMs(state));
      } catch (error) {
        this.#changed = true;
        stats.failedPasses++;
        const [firstLine = ''] = messageOf(error).split('\n');
        this.#failing = { sinceMs: this.#failing?.sinceMs ?? beganAtMs, error: firstLine };
        for (const resolve of this.#waiters.splice(0)) resolve();
        this.#notBeforeMs = clock.now() + state.policy.passIntervalMs;
        if (!this.#isClosed())
          log.warn({ error: String(error) }, 'a placement pass failed and will be retried');
      }
      this.#running = false;
      if (this.#isClosed()) return;
    }
    this.#arm(this.#delayMs());
  }

  #delayMs(): number {
    const { clock, state, nowMs } = this.#options;
    if (this.#changed) return this.#notBeforeMs - clock.now();
    const deadline = this.#last?.plan.nextDeadlineMs ?? null;
    const untilDeadlineMs = deadline === null ? Infinity : deadline - nowMs();
    return Math.min(state.policy.passIntervalMs, Math.max(1, untilDeadlineMs));
  }

  async #pass(): Promise<{ planned: number; accepted: number }> {
    const { state, log, clock } = this.#options;
    let { revision, layout } = state;
    let brokers: ReadonlySet<string> = new Set();
    let basis: Basis | undefined;
    this.#askedAtMs = clock.now();
    const open = await this.#plan(() => {
      ({ revision, layout } = state);
      brokers = new Set(idsOfBrokersUp(state));
      basis = new Basis(state);
      return this.#input();
    });
    const placingMs = Math.max(REPLAN_AFTER_MS, clock.now() - this.#askedAtMs);
    this.#askedAtMs = Infinity;
    const { summary } = open;
    const planned = summary.steps;
    if (this.#closed) return { planned, accepted: 0 };
    const header = summary.decided?.header;
    this.#note({ plan: summary, revision, layout: header ?? layout });
    if (this.#isDryRun || (planned === 0 && header === undefined)) return { planned, accepted: 0 };
    // Stop placing new shards if the set of brokers has changed. The remaining shards would go to the first
    // brokers only to be moved again, and a failover would wait for all of them.
    let replanAtMs: number | undefined;
    const isOutdated = (entry: PlanEntry): boolean => {
      if (!placesNewShards(entry)) return false;
      // The time counts from the first entry with placements, so that every pass places some shards.
      replanAtMs ??= clock.now() + placingMs;
      if (clock.now() < replanAtMs) return false;
      const now = idsOfBrokersUp(state);
      return now.length !== brokers.size || now.some((id) => !brokers.has(id));
    };
    // A new layout would bring back the moves that an operator has discarded meanwhile, so it is made again.
    const wasDiscarded = (): boolean =>
      header !== undefined &&
      header.id !== layout?.id &&
      layout?.discarded === false &&
      state.layout?.id === layout.id &&
      state.layout.discarded;
    const { accepted, refused, overtaken } = await writeEntries(
      generateEntries(open, state),
      basis ?? new Basis(state),
      this.#options,
      (entry) => this.#closed || isOutdated(entry) || wasDiscarded(),
    );
    this.#changed = true;
    if (wasDiscarded()) return { planned: 0, accepted };
    if (header !== undefined && header.id !== layout?.id) {
      const { id, because, leaderMoves, copies } = header;
      countLayout(this.#options.stats, header);
      log.info({ id, because, leaderMoves, copies }, 'layout written');
    }
    if (planned > 0)
      log.info({ planned, accepted, refused, ...(overtaken > 0 && { overtaken }) }, 'placement pass written');
    return { planned: planned - overtaken, accepted };
  }

  /** Waits for the plan of a pass. If that takes long, interim passes do the urgent work meanwhile. */
  async #plan(input: () => PlanInput): Promise<OpenPlan> {
    const { host, clock } = this.#options;
    this.#heldMs = 0;
    if (this.#isDryRun) return host.plan(input);
    const interim = (this.#interim = new InterimPasses(this.#options, this.#input));
    this.#longLayout.begin();
    try {
      const failover = this.#options.serveFirst?.() ?? null;
      if (failover !== null) {
        await interim.beside(failover);
        if (this.#closed) throw new EvenkeelError('no_leader', 'this node has just lost its leadership');
        this.#heldMs = clock.now() - this.#askedAtMs;
        this.#askedAtMs = clock.now();
      }
      return await host.plan(input);
    } finally {
      this.#longLayout.end();
      this.#interim = null;
      await interim.end();
    }
  }

  #note(last: LastPlan): void {
    const { state, nowMs } = this.#options;
    this.#timeLeft.note(last.plan, { layoutId: last.layout?.id, inFlight: state.moving.size, atMs: nowMs() });
    this.#last = last;
    for (const resolve of this.#waiters.splice(0)) resolve();
  }

  readonly #input = (): PlanInput => {
    const nowMs = this.#options.nowMs();
    return { nowMs, reports: this.#options.reports(nowMs) };
  };

  /**
   * Returns `#closed`. Use it after an `await`: `close` may have been called meanwhile, which the type
   * checker does not see.
   */
  #isClosed(): boolean {
    return this.#closed;
  }
}

function idsOfBrokersUp({ brokers }: PassesOptions['state']): string[] {
  return [...brokers.values()].filter(({ lifecycle }) => lifecycle !== 'down').map(({ id }) => id);
}
