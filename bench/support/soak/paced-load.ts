// A load that starts its steps at a fixed rate, and notices when they stop succeeding.
import { unawaited } from '../../../src/platform/unawaited.ts';

/** A load without a successful step for this long has stopped working. */
const STALL_MS = 60_000;
/** A load must finish this share of its planned steps, or flat figures would prove nothing. */
const LEAST_SHARE = 0.5;

export interface LoadPlan {
  readonly name: string;
  /** Describes one step in the output. */
  readonly text: string;
  readonly everyMs: number;
  /** A step is skipped while this many are running, so that a slow cluster does not build up a backlog. */
  readonly maxRunning: number;
  /** Rejects if the step has failed. `n` counts the steps from 0. */
  step(n: number): Promise<unknown>;
}

export class PacedLoad {
  readonly plan: LoadPlan;
  done = 0;
  failed = 0;
  lastError = 'none';
  #started = 0;
  #running = 0;
  #doneAtMs = performance.now();
  #mark = { done: 0, atMs: performance.now() };

  /** Starts the load, which runs until the process exits. */
  constructor(plan: LoadPlan) {
    this.plan = plan;
    setInterval(() => unawaited(this.#step()), plan.everyMs);
  }

  /** Begins the period that `shortfall` judges. */
  mark(): void {
    this.#mark = { done: this.done, atMs: performance.now() };
  }

  /** Returns a failure's text if no step has succeeded lately. */
  stall(): string | null {
    if (performance.now() - this.#doneAtMs < STALL_MS) return null;
    return `${this.plan.name}: no step has succeeded for ${STALL_MS / 1_000} s. Last error: ${this.lastError}`;
  }

  /** Returns a failure's text if too few steps have succeeded since `mark`. */
  shortfall(): string | null {
    const planned = Math.floor((performance.now() - this.#mark.atMs) / this.plan.everyMs);
    const done = this.done - this.#mark.done;
    if (done >= LEAST_SHARE * planned) return null;
    return `${this.plan.name}: only ${done} of the last ${planned} planned steps succeeded. Last error: ${this.lastError}`;
  }

  async #step(): Promise<void> {
    if (this.#running >= this.plan.maxRunning) return;
    this.#running++;
    try {
      await this.plan.step(this.#started++);
      this.done++;
      this.#doneAtMs = performance.now();
    } catch (error) {
      this.failed++;
      this.lastError = String(error);
    } finally {
      this.#running--;
    }
  }
}
