import { isService } from '../../../placement/model/index.ts';
import type { Step } from '../../../placement/model/index.ts';
import { ResettableTimer } from '../../platform/resettable-timer.ts';
import { unawaited } from '../../platform/unawaited.ts';
import { generateStepEntries } from '../placement-rows.ts';
import type { PlannerHost } from '../planner/host.ts';
import type { PlanInput } from '../planner/messages.ts';
import { Premises } from './premises.ts';
import { writeEntries, type WriteOptions } from './write.ts';

/** How long urgent work waits for a layout, which chooses better, ms. */
export const LAYOUT_PATIENCE_MS = 2_000;
/** Services wait only about as long as a layout of their own shards may take, ms. */
const SERVICE_PATIENCE_MS = { least: 200, perShard: 0.1 };

/** Returns how long the most urgent work of this cluster waits for a pass, ms. */
export function patienceMs({ resources }: WriteOptions['state']): number {
  let shards = 0;
  for (const resource of resources.values()) if (isService(resource)) shards += resource.shards;
  const { least, perShard } = SERVICE_PATIENCE_MS;
  return Math.min(shards === 0 ? Infinity : least + perShard * shards, LAYOUT_PATIENCE_MS);
}

/**
 * Runs interim passes (`placement/walk/interim.ts`) for as long as one pass waits for its plan. It ends nothing: the late plan
 * is written when it comes, without the steps that no longer hold.
 */
export class InterimPasses {
  readonly #options: WriteOptions & { readonly host: PlannerHost };
  readonly #input: () => PlanInput;
  readonly #timer: ResettableTimer;
  readonly #beganAtMs: number;
  #notBeforeMs: number;
  #isWoken = true;
  #isOver = false;
  #turn: Promise<void> | null = null;

  constructor(options: WriteOptions & { readonly host: PlannerHost }, input: () => PlanInput) {
    this.#options = options;
    this.#input = input;
    this.#timer = new ResettableTimer(options.clock);
    this.#beganAtMs = options.clock.now();
    this.#notBeforeMs = this.#beganAtMs + SERVICE_PATIENCE_MS.least;
    this.#arm(0);
  }

  wake(): void {
    if (!this.#isWoken && this.#turn === null) this.#arm(0);
    this.#isWoken = true;
  }

  /** Resolves once the steps that are being written are applied or refused. */
  async end(): Promise<void> {
    this.#isOver = true;
    this.#timer.clear();
    await this.#turn;
  }

  #arm(inMs: number): void {
    if (this.#isOver) return;
    const begin = (): void => unawaited((this.#turn = this.#takeTurn()));
    this.#timer.set(begin, Math.max(0, inMs, this.#notBeforeMs - this.#options.clock.now()));
  }

  async #takeTurn(): Promise<void> {
    const { clock, state, log } = this.#options;
    let dueInMs = 0;
    try {
      dueInMs = await this.#passIfLate();
    } catch (error) {
      this.#notBeforeMs = clock.now() + state.policy.passIntervalMs;
      if (!this.#isOver) log.warn({ error: String(error) }, 'an interim pass failed and will be retried');
    }
    this.#turn = null;
    this.#arm(this.#isWoken ? 0 : Math.min(dueInMs, LAYOUT_PATIENCE_MS));
  }

  /** Returns in how many ms time alone asks for another interim pass. */
  async #passIfLate(): Promise<number> {
    const { clock, host, nowMs } = this.#options;
    const askedAtMs = clock.now();
    this.#notBeforeMs = this.#beganAtMs + patienceMs(this.#options.state);
    if (Math.ceil(askedAtMs) < Math.floor(this.#notBeforeMs)) return 0;
    this.#isWoken = false;
    const allInMs = Math.floor(this.#beganAtMs + LAYOUT_PATIENCE_MS - askedAtMs);
    let premises: Premises | undefined;
    const result = await host.interim?.(allInMs > 0 ? 'services' : 'all', () => {
      premises = new Premises(this.#options.state);
      return this.#input();
    });
    // The layout stands still during an interim pass. This rest leaves it half of the time, so that it ends.
    this.#notBeforeMs = clock.now() + (clock.now() - askedAtMs);
    if (result && premises) await this.#write(result.steps, premises);
    return Math.min(
      allInMs > 0 ? allInMs : Infinity,
      Math.max(1, (result?.nextDeadlineMs ?? Infinity) - nowMs()),
    );
  }

  async #write(steps: readonly Step[], premises: Premises): Promise<void> {
    const { clock, state, log } = this.#options;
    const entries = generateStepEntries([steps], state);
    const totals = await writeEntries(entries, premises, this.#options, () => this.#isOver);
    if (totals.accepted > 0) log.info(totals, 'interim pass written, while a layout is computed');
    else if (totals.refused > 0) this.#notBeforeMs = clock.now() + SERVICE_PATIENCE_MS.least;
  }
}
