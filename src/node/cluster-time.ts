import type { Clock } from '../platform/clock.ts';

/**
 * Cluster time on one member. On the leader it runs with the member's monotonic clock, starting from the last applied time.
 * On every other member it is the last applied time.
 */
export class ClusterTime {
  readonly #clock: Pick<Clock, 'now'>;
  readonly #appliedMs: () => number;
  #base: { readonly clusterMs: number; readonly clockMs: number } | null = null;

  /** `appliedMs` returns the highest time in the applied state. */
  constructor(clock: Pick<Clock, 'now'>, appliedMs: () => number) {
    this.#clock = clock;
    this.#appliedMs = appliedMs;
  }

  /** Starts the clock: this member is the established leader. */
  run(): void {
    this.#base = { clusterMs: this.#appliedMs(), clockMs: this.#clock.now() };
  }

  /** Stops the clock: this member is not the leader. */
  stop(): void {
    this.#base = null;
  }

  /** Whole ms. */
  nowMs(): number {
    const appliedMs = this.#appliedMs();
    if (this.#base === null) return appliedMs;
    const { clusterMs, clockMs } = this.#base;
    const nowMs = clusterMs + Math.floor(this.#clock.now() - clockMs);
    if (appliedMs <= nowMs) return nowMs;
    // An entry carried a later time. Continue from there instead of standing still until the clock reaches it.
    this.run();
    return appliedMs;
  }
}
