import type { Clock } from '../../platform/clock.ts';

/**
 * Fractions of the lease. When `inDanger` is left, a worker saves what it has only in memory. When `inOrder` is left, it begins
 * to end its shards in order. When `atOnce` is left, it aborts all their signals.
 */
export const LEASE_RESERVE = { inDanger: 3 / 8, inOrder: 1 / 8, atOnce: 1 / 64 };

/** One moment, read from both of the machine's clocks. */
export interface Moment {
  readonly monotonicMs: number;
  readonly wallMs: number;
}

/** The terms of a lease, as the cluster has granted them. */
export interface LeaseTerms {
  readonly leaseMs: number;
  /** How far the wall clock and the monotonic clock may drift apart during the lease. */
  readonly marginMs: number;
}

/**
 * A broker's right to serve as leader. It lasts `leaseMs` from when the broker sent the last heartbeat that
 * was answered, by the broker's own monotonic clock. It ends early if the wall clock and the monotonic clock
 * drift apart by more than `marginMs`, which means that the machine was suspended.
 */
export class Lease {
  readonly #clock: Clock;
  #since: Moment | null = null;
  #terms: LeaseTerms = { leaseMs: 0, marginMs: 0 };
  #isGivenUp = false;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Reads both clocks. Call it right before sending a heartbeat. */
  moment(): Moment {
    return { monotonicMs: this.#clock.now(), wallMs: this.#clock.wallNow() };
  }

  /**
   * Extends the lease, because the heartbeat that was sent at `sentAt` has been answered. A late answer to an
   * older heartbeat never shortens it.
   */
  renew(sentAt: Moment, terms: LeaseTerms): void {
    const before = this.#since === null ? -Infinity : this.#since.monotonicMs + this.#terms.leaseMs;
    if (this.isValid() && sentAt.monotonicMs + terms.leaseMs < before) return;
    this.#since = sentAt;
    this.#terms = terms;
  }

  /** Ends the lease, because its registration is over. A new registration can renew it again. */
  end(): void {
    this.#since = null;
  }

  /** Ends the lease for good. No answer renews it, not even one that is already under way. */
  giveUp(): void {
    this.#isGivenUp = true;
  }

  /** Whether `giveUp` was called. */
  get isGivenUp(): boolean {
    return this.#isGivenUp;
  }

  /** Returns how much longer the broker may serve as leader without a renewal, ms. */
  leftMs(): number {
    if (this.#since === null || !this.isValid()) return 0;
    return Math.max(0, this.#since.monotonicMs + this.#terms.leaseMs - this.#clock.now());
  }

  /** Returns whether the broker may serve as leader now. */
  isValid(): boolean {
    if (this.#since === null || this.#isGivenUp) return false;
    const ranMs = this.#clock.now() - this.#since.monotonicMs;
    const { leaseMs, marginMs } = this.#terms;
    if (ranMs >= leaseMs) return false;
    return Math.abs(this.#clock.wallNow() - this.#since.wallMs - ranMs) <= marginMs;
  }
}
