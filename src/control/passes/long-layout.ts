import type { Clock } from '../../platform/clock.ts';
import { ResettableTimer } from '../../platform/resettable-timer.ts';
import { LAYOUT_PATIENCE_MS } from './interim-passes.ts';

/** An answer. It has `planningForMs` if it comes from the current layout, while another is computed. */
export interface Prompt<T> {
  readonly value: T;
  readonly planningForMs?: number;
}

/** Knows whether the present pass computes a long layout, so that no command waits for one. */
export class LongLayout {
  readonly #clock: Clock;
  readonly #timer: ResettableTimer;
  readonly #waiters = new Set<() => void>();
  #beganAtMs = 0;
  #isLong = false;

  constructor(clock: Clock) {
    this.#clock = clock;
    this.#timer = new ResettableTimer(clock);
  }

  /** For how long the pass has been computing its plan, ms; `null` unless that is unusually long. */
  get planningForMs(): number | null {
    return this.#isLong ? this.#elapsedMs() : null;
  }

  begin(): void {
    this.#beganAtMs = this.#clock.now();
    this.#timer.set(() => {
      this.#isLong = true;
      for (const wake of this.#waiters) wake();
    }, LAYOUT_PATIENCE_MS);
  }

  end(): void {
    this.#timer.clear();
    this.#isLong = false;
  }

  /** Returns the answer of `fresh`. If a layout is long, or becomes so first, it returns that of `current`, and says so. */
  async answer<T>(fresh: () => Promise<T>, current: () => Promise<T>): Promise<Prompt<T>> {
    if (!this.#isLong) {
      let wake = (): void => {};
      const becomesLong = new Promise<null>((resolve) => this.#waiters.add((wake = () => resolve(null))));
      const answered = fresh().then((value) => ({ value }));
      const first = await Promise.race([answered, becomesLong]).finally(() => this.#waiters.delete(wake));
      if (first !== null) return first;
    }
    const planningForMs = this.#elapsedMs();
    return { value: await current(), planningForMs };
  }

  #elapsedMs(): number {
    return Math.max(LAYOUT_PATIENCE_MS, Math.round(this.#clock.now() - this.#beganAtMs));
  }
}
