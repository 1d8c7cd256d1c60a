import { sleep } from '../../platform/waits.ts';
import { nextTurn } from '../../platform/slices.ts';
import type { QuorumRounds } from '../leases/rounds.ts';
import type { ControlOptions } from '../options.ts';

/** How many entries of a pass may be proposed and not yet applied. */
const ENTRIES_IN_FLIGHT = 4;
/** A heartbeat's whole way is about three quorum rounds. If a round takes this part of a lease, leases are at risk. */
const SLOW_ROUND = 1 / 12;

type PaceOptions = Pick<ControlOptions, 'clock' | 'timings' | 'lacksCpu'>;
type Rounds = Pick<QuorumRounds, 'latestMs'>;

/** Decides how fast the leader writes a plan. While it lacks CPU, leases come first. */
export class Pace {
  readonly #options: PaceOptions;
  readonly #rounds: Rounds;

  constructor(options: PaceOptions, rounds: Rounds) {
    this.#options = options;
    this.#rounds = rounds;
  }

  /** Without CPU it is one, so that no turn applies several. */
  get entriesInFlight(): number {
    return this.#lacksCpu ? 1 : ENTRIES_IN_FLIGHT;
  }

  /** Whether heartbeats take so long that leases are at risk: in quorum rounds, or in waiting `lateMs` for this thread. */
  areHeartbeatsSlow(lateMs = 0): boolean {
    return Math.max(lateMs, this.#rounds.latestMs) > SLOW_ROUND * this.#options.timings.leaseMs;
  }

  /** Call this between two entries. While heartbeats are slow it waits, for a lease at most. */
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
