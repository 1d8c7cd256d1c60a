import type { Reports } from '../../../placement/model/index.ts';
import type { Change } from '../../state/index.ts';
import type { ControlOptions } from '../options.ts';
import type { Proposer } from '../upkeep/proposals.ts';
import { leasedUntil, Liveness } from './liveness.ts';
import { RestartLoops } from './restart-loops.ts';
import { QuorumRounds } from './rounds.ts';
import { Stalls } from './stalls.ts';

/** Who may still serve on a lease, as one term knows it. A shard's single owner rests on this, so guesses belong in `outages/`. */
export class Leases {
  readonly liveness: Liveness;
  readonly rounds: QuorumRounds;
  readonly restartLoops: RestartLoops;
  readonly stalls: Stalls;
  readonly #options: ControlOptions;

  constructor(proposer: Proposer, options: ControlOptions) {
    const { node, clock, timings } = options;
    this.#options = options;
    this.liveness = new Liveness(clock, timings);
    this.rounds = new QuorumRounds(clock, () => node.confirmLeadership(timings.leaseMs));
    this.restartLoops = new RestartLoops(node.state, timings);
    this.stalls = new Stalls(proposer, options);
  }

  note(change: Change): void {
    this.restartLoops.note(change);
    if (change.kind === 'brokerRemoved') this.liveness.forget(change.id);
  }

  forPlanner(
    nowMs: number,
  ): Pick<Reports, 'leasedUntilMs' | 'leaderLeasedUntilMs' | 'nonExclusive' | 'unheard' | 'patience'> {
    const {
      node: { state },
      timings,
    } = this.#options;
    const leasedUntilMs = leasedUntil(state, nowMs, timings);
    return {
      leasedUntilMs,
      leaderLeasedUntilMs: this.restartLoops.leases(state),
      nonExclusive: new Set(
        [...leasedUntilMs.keys()].filter((id) => this.liveness.understandsNonExclusive(id)),
      ),
      unheard: new Set(this.liveness.unheard(state.brokers.values())),
      patience: this.liveness.patience,
    };
  }
}
