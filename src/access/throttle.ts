import type { Clock } from '../platform/clock.ts';
import { RateLimiter } from './rate-limiter.ts';

/** How many requests may pass without a wait after a quiet time. */
export const REQUEST_BURST = 250;
/** This many bytes of a message count as one more request. */
export const BYTES_PER_REQUEST = 4_096;
/**
 * The most requests of one principal in one turn of the event loop. That keeps turns short for everybody else
 * on a node that cannot keep up with the rate.
 */
export const REQUESTS_PER_TURN = 8;
/** For a watch that starts in the past, this many revisions count as one more request, up to a limit. */
const REVISIONS_PER_REQUEST = 10;
const MAX_REPLAY_COST = 100;

/**
 * Lets the messages of one principal through in order, at a limited rate and only a few in each turn of the
 * event loop.
 */
export class Throttle {
  readonly #clock: Clock;
  readonly #pace: RateLimiter;
  readonly #onWait: () => void;
  /** The callbacks of the waiting messages, each with its cost. */
  readonly #waiting = new Map<() => void, number>();
  #inTurn = 0;
  #isWaking = false;

  constructor(clock: Clock, perSecond: number, onWait: () => void) {
    this.#clock = clock;
    this.#pace = new RateLimiter(clock, { perSecond, burst: REQUEST_BURST });
    this.#onWait = onWait;
  }

  get isIdle(): boolean {
    return this.#pace.isPaid;
  }

  /** Returns true if the message may run now. Otherwise it calls `later` once it may. */
  admit(bytes: number, later: () => void): boolean {
    const cost = 1 + Math.floor(bytes / BYTES_PER_REQUEST);
    if (this.#waiting.size === 0 && this.#isOpen) {
      this.charge(cost);
      return true;
    }
    this.#onWait();
    this.#waiting.set(later, cost);
    this.#wake();
    return false;
  }

  cancel(later: () => void): void {
    this.#waiting.delete(later);
  }

  /** Charges for extra work, counted in requests. Later messages wait until it is paid off. */
  charge(requests: number): void {
    this.#pace.charge(requests);
    this.#inTurn += requests;
    this.#wake();
  }

  chargeReplay(revisions: number): void {
    if (revisions > 0) this.charge(Math.min(revisions / REVISIONS_PER_REQUEST, MAX_REPLAY_COST));
  }

  get #isOpen(): boolean {
    return this.#inTurn < REQUESTS_PER_TURN && this.#pace.waitMs === 0;
  }

  #wake(): void {
    if (this.#isWaking) return;
    this.#isWaking = true;
    const waitMs = this.#waiting.size === 0 ? 0 : Math.ceil(this.#pace.waitMs);
    if (waitMs > 0) this.#clock.setTimeout(() => this.#turn(), waitMs);
    else this.#clock.defer(() => this.#turn());
  }

  #turn(): void {
    this.#inTurn = 0;
    for (const [run, cost] of this.#waiting) {
      if (!this.#isOpen) break;
      this.#waiting.delete(run);
      this.charge(cost);
      run();
    }
    this.#isWaking = false;
    if (this.#inTurn > 0 || this.#waiting.size > 0) this.#wake();
  }
}
