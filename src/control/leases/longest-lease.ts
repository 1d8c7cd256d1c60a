import type { StateView } from '../../state/index.ts';
import type { Proposer } from '../upkeep/proposals.ts';
import { freeAtMs, restoreWaitMs } from './long-leases.ts';
import { leaseWithMarginsMs, type BrokerTimings } from './timings.ts';

/**
 * Keeps the length of the longest lease in the log, so that one owner does not depend on equal timings. A Raft leader with
 * a longer lease raises the record before it grants a lease. One with a shorter lease waits by the record, and lowers it
 * once the leases of all earlier leaders are over. The only cost of a difference is a slower failover.
 */
export class LongestLease {
  readonly #term: Proposer & { nowMs(): number };
  readonly #state: StateView;
  readonly #timings: BrokerTimings;
  readonly #ownMs: number;
  readonly #beganAtMs: number;
  #writing: Promise<void> | null = null;

  constructor(term: Proposer & { nowMs(): number }, state: StateView, timings: BrokerTimings) {
    this.#term = term;
    this.#state = state;
    this.#timings = timings;
    this.#ownMs = Math.ceil(leaseWithMarginsMs(timings));
    this.#beganAtMs = term.nowMs();
  }

  /** Whether this leader may grant leases. */
  get isCovered(): boolean {
    return this.#state.longestLeaseMs >= this.#ownMs;
  }

  /** Writes this leader's lease to the log. The promise resolves even if that fails, so ask `isCovered` afterwards. */
  record(): Promise<void> {
    const end = (): void => void (this.#writing = null);
    this.#writing ??= this.#term.propose({ type: 'setLongestLease', ms: this.#ownMs }).then(end, end);
    return this.#writing;
  }

  /** Whether the record is higher than any lease that can still run. */
  get mayLower(): boolean {
    if (this.#state.longestLeaseMs <= this.#ownMs) return false;
    const nowMs = this.#term.nowMs();
    const areOver = nowMs >= freeAtMs(this.#beganAtMs, this.#timings, this.#state);
    return areOver && restoreWaitMs(nowMs, this.#timings, this.#state) === 0;
  }
}
