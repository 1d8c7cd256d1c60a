import type { Clock } from '../../platform/clock.ts';

/**
 * How long an unanswered registration may still be applied. Its node gives it 10 s, and a stalled quorum can
 * take longer.
 */
const MAY_APPLY_MS = 60_000;

/**
 * The registrations of this process that never got an answer. If the cluster knows a newer incarnation, one
 * of these may have created it, so that does not prove that another process has replaced this one.
 */
export class UnansweredRegistrations {
  readonly #clock: Pick<Clock, 'now'>;
  #sentAtMs: number[] = [];

  constructor(clock: Pick<Clock, 'now'>) {
    this.#clock = clock;
  }

  /**
   * Records that a registration is being sent.
   * @returns The time, which identifies the registration in `answered`.
   */
  sent(): number {
    const atMs = this.#clock.now();
    this.#sentAtMs.push(atMs);
    return atMs;
  }

  answered(sentAtMs: number): void {
    this.#sentAtMs = this.#sentAtMs.filter((atMs) => atMs !== sentAtMs);
  }

  /** Whether a recent unanswered registration may have created a newer incarnation. */
  get hasAny(): boolean {
    return this.#recent().length > 0;
  }

  /**
   * Like `hasAny`, but also forgets the oldest such registration, since each explains only one incarnation.
   */
  explainOne(): boolean {
    this.#sentAtMs = this.#recent();
    return this.#sentAtMs.shift() !== undefined;
  }

  #recent(): number[] {
    const sinceMs = this.#clock.now() - MAY_APPLY_MS;
    return this.#sentAtMs.filter((atMs) => atMs >= sinceMs);
  }
}
