import { ResettableTimer } from '../../platform/resettable-timer.ts';
import { unawaited } from '../../platform/unawaited.ts';
import type { PlannerAnswers, PlannerSubjects } from '../planner/questions.ts';
import { patienceMs } from './interim-passes.ts';
import { PlanReads } from './plan-reads.ts';
import { PassResults } from './results.ts';
import { PassRunner, type PassesOptions, type PassOutcome } from './runner.ts';

/**
 * Decides when a placement pass runs. Passes run one at a time, and the next one starts when the state has changed or
 * a deadline of the last plan has come. `PassRunner` does the work of a pass.
 */
export class Passes {
  readonly results: PassResults;
  readonly reads: PlanReads;
  readonly #options: PassesOptions;
  readonly #runner: PassRunner;
  readonly #timer: ResettableTimer;
  #phase: 'resting' | 'running' | 'closed' = 'resting';
  #isDryRun = false;
  #hasChanged = true;
  #notBeforeMs = 0;

  constructor(options: PassesOptions) {
    this.#options = options;
    this.#timer = new ResettableTimer(options.clock);
    this.results = new PassResults(options);
    this.#runner = new PassRunner(options, this.results);
    this.reads = new PlanReads(options, this.results, this.#runner);
  }

  /** See `LongLayout.planningForMs`. */
  get planningForMs(): number | null {
    return this.#runner.longLayout.planningForMs;
  }

  /** Starts the passes. In a dry run, passes plan but write nothing. */
  start({ isDryRun = false } = {}): void {
    this.#isDryRun = isDryRun;
    this.#arm(0);
  }

  /** Asks for another pass. Call it when something has changed that a step may be waiting for. */
  wake(): void {
    this.results.noteChange();
    this.#runner.noteChange();
    if (this.#hasChanged) return;
    this.#hasChanged = true;
    if (this.#phase === 'resting') this.#arm(this.#delayMs());
  }

  /** Returns the answer to an operator's question, from the same input that a pass uses. */
  ask<K extends keyof PlannerSubjects>(kind: K, subject: PlannerSubjects[K]): Promise<PlannerAnswers[K]> {
    return this.#options.host.ask(kind, subject, this.#runner.input);
  }

  close(): void {
    this.#phase = 'closed';
    this.#timer.clear();
    this.#runner.close();
    this.results.close();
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
      const outcome = await this.#runner.run(this.#isDryRun);
      const tookMs = clock.now() - beganAtMs;
      this.results.noteSuccess(tookMs);
      this.#hasChanged ||= outcome.hasWritten;
      this.#notBeforeMs = clock.now() + this.#restMs(outcome, tookMs);
    } catch (error) {
      this.results.noteFailure(error, beganAtMs);
      this.#hasChanged = true;
      this.#notBeforeMs = clock.now() + state.policy.passIntervalMs;
      if (this.#phase !== 'closed')
        log.warn({ error: String(error) }, 'a placement pass failed and will be retried');
    }
  }

  /** Returns the pause after a pass. A pass that had nothing to write rests for as long as it took, to leave half of the CPU. */
  #restMs({ hasMoved, isStuck }: PassOutcome, tookMs: number): number {
    const { state } = this.#options;
    if (hasMoved) return 0;
    // No failover is planned during the pause, so the pause after a long layout is kept short.
    const mostMs = patienceMs(state);
    if (tookMs > mostMs) return mostMs;
    return isStuck ? state.policy.passIntervalMs : tookMs;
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
