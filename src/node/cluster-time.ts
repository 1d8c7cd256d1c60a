import type { Clock } from '../platform/clock.ts';

/**
 * How often a follower asks the leader for the cluster time, ms. It also assumes that the leader lived at
 * most this long after its last answer.
 */
export const ASK_TIME_EVERY_MS = 1_000;

/** A cluster time, and what this member's monotonic clock showed at that moment. */
interface Reading {
  readonly clusterMs: number;
  readonly clockMs: number;
}

/**
 * Cluster time on one member. On the leader it runs with the member's monotonic clock. On every other member it is the
 * time of the last applied entry.
 *
 * A quiet log does not show that time passes, so a new leader continues from the time that it last heard from the old one.
 *
 * Invariant: after any entry, cluster time runs no faster than real time. The ends of leases rest on that.
 */
export class ClusterTime {
  readonly #clock: Pick<Clock, 'now'>;
  readonly #appliedMs: () => number;
  /** The reading at which this member began to lead, or `null` while it does not lead. */
  #base: Reading | null = null;
  /**
   * The time last heard from the leader. It counts only while the applied time is still `appliedMs`, since a
   * later entry has a better one.
   */
  #heard: (Reading & { readonly appliedMs: number }) | null = null;

  /** `appliedMs` returns the highest time in the applied state. */
  constructor(clock: Pick<Clock, 'now'>, appliedMs: () => number) {
    this.#clock = clock;
    this.#appliedMs = appliedMs;
  }

  /** Starts the clock: this member is the established leader. */
  run(): void {
    this.stop();
    this.#base = this.#readingOf(this.#inheritedMs());
  }

  /** Stops the clock: this member is not the leader. If it is elected again next, it continues from here. */
  stop(): void {
    if (this.#base !== null) this.hear(this.nowMs());
    this.#base = null;
  }

  /** Notes the time that the current leader has just told. */
  hear(clusterMs: number): void {
    this.#heard = { ...this.#readingOf(clusterMs), appliedMs: this.#appliedMs() };
  }

  /**
   * Forgets the time that was heard. Call it when another member begins to lead, since that one's time may be
   * behind the last leader's.
   */
  forget(): void {
    this.#heard = null;
  }

  /** Returns the cluster time, in whole ms. */
  nowMs(): number {
    const appliedMs = this.#appliedMs();
    if (this.#base === null) return appliedMs;
    const nowMs = this.#base.clusterMs + this.#sinceMs(this.#base);
    if (appliedMs <= nowMs) return nowMs;
    // An entry has carried a later time, so the clock continues from there and does not stand still.
    this.#base = this.#readingOf(appliedMs);
    return appliedMs;
  }

  #inheritedMs(): number {
    const appliedMs = this.#appliedMs();
    const heard = this.#heard;
    if (heard?.appliedMs !== appliedMs) return appliedMs;
    return Math.max(appliedMs, heard.clusterMs + Math.min(this.#sinceMs(heard), ASK_TIME_EVERY_MS));
  }

  #readingOf(clusterMs: number): Reading {
    return { clusterMs, clockMs: this.#clock.now() };
  }

  #sinceMs({ clockMs }: Reading): number {
    return Math.floor(this.#clock.now() - clockMs);
  }
}
