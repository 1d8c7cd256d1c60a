import type { Concerns } from '../../node/index.ts';
import { ResettableTimer } from '../../platform/resettable-timer.ts';
import { unawaited } from '../../platform/unawaited.ts';
import type { Outages } from '../outages/outages.ts';
import { withFindings } from '../planner/plan-summary.ts';
import type { InputOf, Question } from '../planner/calls.ts';
import type { AnswerOf } from '../planner/host.ts';
import { Layouts } from './layouts.ts';
import { PlanReads } from './plan-reads.ts';
import { PassResults } from './results.ts';
import { PlanRunner, type Outcome, type PassesOptions } from './runner.ts';
import { Trouble } from './trouble.ts';

/**
 * Runs the placement passes, one at a time. The next one starts when the state has changed or a deadline of the last plan has
 * come. A pass computes no layout: it asks `Layouts` for one.
 */
export class Passes {
  readonly results: PassResults;
  readonly reads: PlanReads;
  readonly layouts: Layouts;
  readonly #options: PassesOptions;
  readonly #outages: () => Outages;
  readonly #runner: PlanRunner;
  readonly #trouble: Trouble;
  readonly #timer: ResettableTimer;
  #phase: 'resting' | 'running' | 'closed' = 'resting';
  #hasChanged = true;
  #notBeforeMs = 0;

  constructor(options: PassesOptions, outages: () => Outages) {
    const runner = (this.#runner = new PlanRunner(options));
    const results = (this.results = new PassResults(options));
    this.#options = options;
    this.#outages = outages;
    this.#timer = new ResettableTimer(options.clock);
    this.#trouble = new Trouble(options.clock);
    this.layouts = new Layouts(options, { runner, results, outages, onProgress: () => this.#askForPass() });
    this.reads = new PlanReads(options, results, this.layouts, runner.input);
  }

  /** Why no pass or no layout is being written, or `undefined` if the planner works. */
  get trouble(): Concerns['planner'] {
    return this.#trouble.concern ?? this.layouts.trouble.concern;
  }

  /** Starts the passes. In a dry run they write nothing and ask for no layout, so the host's passes must include theirs. */
  start({ isDryRun = false } = {}): void {
    this.#runner.isMuted = isDryRun;
    if (!isDryRun) this.#outages().failover.start();
    this.#arm(0);
  }

  /** Asks for another pass, and for a look at failovers. Call it when something has changed that a step may be waiting for. */
  wake(): void {
    this.results.noteChange();
    this.#outages().failover.wake();
    this.#askForPass();
  }

  /** Returns the answer to an operator's question, from the same input that a pass uses. */
  ask<Name extends Question>(name: Name, subject: InputOf<Name>['subject']): Promise<AnswerOf<Name>> {
    return this.#options.host.call(name, () => ({ ...this.#runner.input(), subject }) as InputOf<Name>);
  }

  close(): void {
    this.#phase = 'closed';
    this.#timer.clear();
    this.#runner.isMuted = true;
    this.#outages().failover.close();
    this.layouts.close();
    this.results.close();
  }

  #askForPass(): void {
    if (this.#hasChanged) return;
    this.#hasChanged = true;
    if (this.#phase === 'resting') this.#arm(this.#delayMs());
  }

  #arm(delayMs: number): void {
    if (this.#phase === 'closed') return;
    this.#timer.set(() => unawaited(this.#turn()), Math.max(0, delayMs));
  }

  /** Runs a pass if one is due, and sets the timer for the next. */
  async #turn(): Promise<void> {
    if (this.#hasChanged || this.#untilDeadlineMs() <= 0) {
      this.#phase = 'running';
      this.#hasChanged = false;
      await this.#runPass();
      if (this.#phase === 'running') this.#phase = 'resting';
    }
    this.#arm(this.#delayMs());
  }

  async #runPass(): Promise<void> {
    const { clock, state, log } = this.#options;
    const beganAtMs = clock.now();
    try {
      const { hasWritten, restMs } = await this.#decideAndWrite();
      this.#trouble.noteSuccess();
      this.results.noteSuccess(clock.now() - beganAtMs);
      this.#hasChanged ||= hasWritten;
      this.#notBeforeMs = clock.now() + restMs;
    } catch (error) {
      this.#trouble.noteFailure(error, beganAtMs);
      this.results.noteFailure();
      this.#hasChanged = true;
      this.#notBeforeMs = clock.now() + state.policy.passIntervalMs;
      if (this.#phase !== 'closed')
        log.warn({ error: String(error) }, 'a placement pass failed and will be retried');
    }
  }

  async #decideAndWrite(): Promise<Outcome> {
    const { layouts } = this;
    let { progress, latest } = layouts;
    const decision = await this.#trouble.watch(
      this.#runner.decide((input) =>
        this.#options.host.call('plan', () => {
          ({ progress, latest } = layouts);
          return { ...input(), layouts: progress };
        }),
      ),
    );
    const { revision, layout, open } = decision;
    const { needsLayout = false, decided, pending } = open.summary;
    if (this.#phase !== 'closed') {
      const plan = latest === null ? open.summary : withFindings(open.summary, latest);
      const isLaidOut = !needsLayout || progress.delay === 'postponed';
      const laidOutRevision = isLaidOut ? revision : (latest?.revision ?? -1);
      this.results.notePlan({ plan, revision, laidOutRevision, layout: decided?.header ?? layout });
    }
    if (pending === null) this.#outages().serveFirst.noteAnswered();
    const outcome = await this.#runner.write(decision);
    if (needsLayout && !this.#runner.isMuted) layouts.request(progress);
    return outcome;
  }

  #delayMs(): number {
    const { clock, state } = this.#options;
    if (this.#hasChanged) return this.#notBeforeMs - clock.now();
    return Math.min(state.policy.passIntervalMs, Math.max(1, this.#untilDeadlineMs()));
  }

  #untilDeadlineMs(): number {
    return (this.results.last?.plan.nextDeadlineMs ?? Infinity) - this.#options.nowMs();
  }
}
