import type { HeartbeatParams } from '../../node/index.ts';
import type { ControlOptions } from '../options.ts';
import { UpkeepProposals, type Proposer } from '../upkeep/proposals.ts';

/**
 * The most stalls that are being written to the history at once. If a whole fleet has stalled, renewing its
 * leases matters more than recording each stall. The node's log still names every broker.
 */
const MOST_IN_FLIGHT = 16;

/**
 * Records in the history the stalls that have cost a broker its lease. A stall that ends before the broker is
 * declared down would otherwise leave no trace.
 */
export class Stalls {
  readonly #options: ControlOptions;
  readonly #proposals: UpkeepProposals;

  constructor(proposer: Proposer, options: ControlOptions) {
    this.#options = options;
    this.#proposals = new UpkeepProposals(proposer, options.log, 'could not record a stall');
  }

  note({ broker, stalledMs }: HeartbeatParams): void {
    if (stalledMs === undefined) return;
    const { log } = this.#options;
    log.info({ broker, stalledMs }, 'a stall has cost a broker its lease');
    if (!this.#proposals.has(broker) && this.#proposals.inFlight < MOST_IN_FLIGHT)
      this.#proposals.propose({ type: 'noteStall', broker, stalledMs }, { broker });
  }
}
