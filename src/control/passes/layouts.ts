import type { LayoutProgress } from '../../../placement/plan/index.ts';
import type { Postponement } from '../../node/index.ts';
import { ResettableTimer } from '../../platform/resettable-timer.ts';
import { unawaited } from '../../platform/unawaited.ts';
import type { Outages } from '../outages/outages.ts';
import type { OpenPlan } from '../planner/host.ts';
import type { PlanInput } from '../planner/input.ts';
import type { LaidOut } from '../planner/plan-summary.ts';
import type { PassResults } from './results.ts';
import type { PassesOptions, PlanRunner } from './runner.ts';
import { Trouble } from './trouble.ts';

/** A layout is *late* once it has taken this long, ms. No command and no new shard waits for it any longer. */
export const LAYOUT_PATIENCE_MS = 2_000;
/** How often a postponed layout asks whether it may begin, ms. */
const LOOK_EVERY_MS = 50;

interface Parts {
  readonly runner: PlanRunner;
  readonly results: PassResults;
  readonly outages: () => Pick<Outages, 'failover' | 'serveFirst'>;
  /** Called whenever `progress` has changed. */
  readonly onProgress: () => void;
}

/**
 * Computes and writes a layout whenever a pass has found that one is needed. Layouts run one at a time, beside the passes.
 * No event restarts one, so every layout ends. It is then written without the steps that no longer hold.
 */
export class Layouts {
  readonly trouble: Trouble;
  /** Each change makes a new object, so that a pass can tell whether it has seen the latest. */
  progress: LayoutProgress = { last: null };
  /** What the last layout has found, and the revision of the state that it was made from. */
  latest: (LaidOut & { readonly revision: number }) | null = null;
  readonly #options: PassesOptions;
  readonly #parts: Parts;
  readonly #timer: ResettableTimer;
  readonly #patience: ResettableTimer;
  readonly #waiters = new Set<() => void>();
  #phase: 'idle' | 'computing' | 'writing' | 'closed' = 'idle';
  #beganAtMs = 0;
  #notBeforeMs = 0;
  #isLate = false;

  constructor(options: PassesOptions, parts: Parts) {
    this.#options = options;
    this.#parts = parts;
    this.#timer = new ResettableTimer(options.clock);
    this.#patience = new ResettableTimer(options.clock);
    this.trouble = new Trouble(options.clock);
  }

  /** For how long the layout has been under way, ms; `null` unless it is late. */
  get planningForMs(): number | null {
    const elapsedMs = Math.round(this.#options.clock.now() - this.#beganAtMs);
    return this.#isLate ? Math.max(LAYOUT_PATIENCE_MS, elapsedMs) : null;
  }

  get postponement(): Postponement | null {
    return this.progress.delay === 'postponed' ? this.#parts.outages().serveFirst.describe() : null;
  }

  /**
   * Begins a layout, unless it has to wait. Call it between two passes, so that no pass starts a move of which the layout
   * does not know.
   *
   * @param seen - the progress on which the pass was decided
   */
  request(seen: LayoutProgress): void {
    if (seen !== this.progress || this.#phase !== 'idle' || seen.delay === 'postponed') return;
    if (this.#parts.outages().serveFirst.postpones()) return this.#postpone();
    this.#phase = 'computing';
    this.progress = { last: null };
    this.#beganAtMs = this.#options.clock.now();
    this.#patience.set(() => this.#noteLate(), LAYOUT_PATIENCE_MS);
    this.#timer.set(() => unawaited(this.#run()), Math.max(0, this.#notBeforeMs - this.#beganAtMs));
  }

  /** Returns the answer of `fresh`, or `null` if a layout is late or becomes so first. */
  async unlessLate<T>(fresh: () => Promise<T>): Promise<T | null> {
    if (this.#isLate) return null;
    const { promise: becomesLate, resolve } = Promise.withResolvers<null>();
    const wake = (): void => resolve(null);
    this.#waiters.add(wake);
    return Promise.race([fresh(), becomesLate]).finally(() => this.#waiters.delete(wake));
  }

  close(): void {
    this.#phase = 'closed';
    this.#isLate = false;
    this.#timer.clear();
    this.#patience.clear();
  }

  #postpone(): void {
    const { last } = this.progress;
    const look = (): void => {
      if (this.#parts.outages().serveFirst.postpones()) this.#timer.set(look, LOOK_EVERY_MS);
      else this.#report({ last });
    };
    this.#timer.set(look, LOOK_EVERY_MS);
    this.#report({ last, delay: 'postponed' });
  }

  async #run(): Promise<void> {
    const { clock, state, log } = this.#options;
    let last: LayoutProgress['last'] = null;
    try {
      last = await this.#layOut();
      this.trouble.noteSuccess();
    } catch (error) {
      this.trouble.noteFailure(error, this.#beganAtMs);
      this.#parts.results.noteFailure();
      this.#notBeforeMs = clock.now() + state.policy.passIntervalMs;
      if (this.#phase !== 'closed') log.warn({ error: String(error) }, 'a layout failed and will be retried');
    }
    if (this.#phase === 'closed') return;
    this.#patience.clear();
    this.#phase = 'idle';
    this.#isLate = false;
    this.#report({ last });
  }

  async #layOut(): Promise<LayoutProgress['last']> {
    const { host, clock, state } = this.#options;
    const { runner, outages } = this.#parts;
    // A promotion would outdate the layout at once.
    await outages().failover.finishRound();
    const ask = (input: () => PlanInput): Promise<OpenPlan> =>
      host.call('layOut', () => {
        this.progress = { ...this.progress, answers: state.events.at(-1)?.serial ?? 0 };
        return input();
      });
    const decision = await this.trouble.watch(runner.decide(ask));
    const { laidOut, pending } = decision.open.summary;
    if (this.#phase === 'computing') this.#phase = 'writing';
    // The layout places the new shards now, so the passes no longer do.
    if (this.#isLate) this.progress = { ...this.progress, delay: 'writing' };
    if (pending === null) outages().serveFirst.noteAnswered();
    this.latest = { ...laidOut!, revision: this.latest?.revision ?? -1 };
    const { restMs } = await runner.write(decision);
    this.latest = { ...laidOut!, revision: decision.revision };
    this.#notBeforeMs = clock.now() + restMs;
    return laidOut!.last;
  }

  #noteLate(): void {
    this.#isLate = true;
    for (const wake of this.#waiters) wake();
    this.#report({ ...this.progress, delay: this.#phase === 'computing' ? 'late' : 'writing' });
  }

  #report(progress: LayoutProgress): void {
    this.progress = progress;
    this.#parts.onProgress();
  }
}
