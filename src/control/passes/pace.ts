import { sleep } from '../../platform/waits.ts';
import { nextTurn } from '../../platform/slices.ts';
import type { QuorumRounds } from '../leases/rounds.ts';
import type { ControlOptions } from '../options.ts';

/** How many entries of a pass may be proposed and not yet applied. */
const ENTRIES_IN_FLIGHT = 4;
/**
 * Leases are at risk if a quorum round takes more than this fraction of a lease. A heartbeat needs about three
 * quorum rounds. At 1/12 of a lease each, that is a quarter of the lease.
 */
const SLOW_ROUND = 1 / 12;

type PaceOptions = Pick<ControlOptions, 'clock' | 'timings' | 'lacksCpu'>;
type Rounds = Pick<QuorumRounds, 'latestMs'>;

/**
 * Decides how fast the Raft leader writes a plan. While the leader lacks CPU, granting leases comes first.
 */
export class Pace {
  readonly #options: PaceOptions;
  readonly #rounds: Rounds;

  constructor(options: PaceOptions, rounds: Rounds) {
    this.#options = options;
    this.#rounds = rounds;
  }

  /**
   * How many entries may be in flight. While the leader lacks CPU it is one, so that no turn of the event
   * loop applies several entries.
   */
  get entriesInFlight(): number {
    return this.#lacksCpu ? 1 : ENTRIES_IN_FLIGHT;
  }

  /**
   * Whether heartbeats are answered so slowly that leases are at risk. The delay may be in the quorum rounds,
   * or in this thread, whose timers run `lateMs` late.
   */
  areHeartbeatsSlow(lateMs = 0): boolean {
    return Math.max(lateMs, this.#rounds.latestMs) > SLOW_ROUND * this.#options.timings.leaseMs;
  }

  /**
   * Lets other work run between two entries. While heartbeats are slow it also waits, for the length of a
   * lease at most.
   */
  async giveWay(): Promise<void> {
    const { clock, timings } = this.#options;
    const slowMs = SLOW_ROUND * timings.leaseMs;
    const endMs = clock.now() + timings.leaseMs;
    await nextTurn(clock);
    while (this.#lacksCpu && this.areHeartbeatsSlow() && clock.now() < endMs) await sleep(clock, slowMs);
  }

  get #lacksCpu(): boolean {
    return this.#options.lacksCpu?.() === true;
  }
}
