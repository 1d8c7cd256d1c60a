import type { Clock } from '../../platform/clock.ts';

/**
 * A registration without an answer may still be applied for this long: its node gives it 10 s, a stalled quorum more.
 */
const MAY_APPLY_MS = 60_000;

/**
 * Registrations of this process whose answer never came. If the cluster knows a newer incarnation, one of them may have made
 * it, and no other process has taken this broker's place.
 */
export class UnansweredRegistrations {
  readonly #clock: Pick<Clock, 'now'>;
  #sentAtMs: number[] = [];

  constructor(clock: Pick<Clock, 'now'>) {
    this.#clock = clock;
  }

  /** @returns when it was sent, which names it in `answered` */
  sent(): number {
    const atMs = this.#clock.now();
    this.#sentAtMs.push(atMs);
    return atMs;
  }

  answered(sentAtMs: number): void {
    this.#sentAtMs = this.#sentAtMs.filter((atMs) => atMs !== sentAtMs);
  }

  /** Whether one of them may have made a newer incarnation. */
  get hasAny(): boolean {
    return this.#recent().length > 0;
  }

  /** Like `hasAny`, and uses that registration up: each explains one incarnation only. */
  explainOne(): boolean {
    this.#sentAtMs = this.#recent();
    return this.#sentAtMs.shift() !== undefined;
  }

  #recent(): number[] {
    const sinceMs = this.#clock.now() - MAY_APPLY_MS;
    return this.#sentAtMs.filter((atMs) => atMs >= sinceMs);
  }
}
