/**
 * Leases keep two brokers from serving one shard at the same time (Gray and Cheriton, 1989).
 *
 * The Raft leader cannot tell a dead broker from a broker that is cut off, and cannot order a cut-off broker
 * to stop. Simply promoting another copy after a timeout could therefore give the shard two owners. So a
 * broker serves only while it has a lease, and stops by its own clock when the lease runs out. The leader
 * waits longer than that before it gives the shards to another broker.
 *
 * Example, with the default times:
 *
 *     0.0 s   b1 sends a heartbeat, and is then cut off. The leader's answer grants 4 s from the sending.
 *     4.0 s   b1's lease ends, and b1 stops serving.
 *     6.5 s   The leader has not heard b1 for `expiryMs` + `marginMs`. It declares b1 down, and promotes b2.
 *
 * A replicated shard of the kit fails over sooner, because its copies fence the old leader (docs/internals/failover.md).
 *
 * Three rules keep this safe when the Raft leader changes. A lease is granted only after a quorum has confirmed
 * the leadership (`heartbeats.ts`), a new leader counts every silence from zero (`liveness.ts`), and it waits for
 * the longest lease that the log records (`longest-lease.ts`).
 */
import { type Reports } from '../../../placement/model/index.ts';
import { keepsRecords } from '../../command/index.ts';
import type { AssignmentRow, BrokerRow, Change } from '../../state/index.ts';
import type { ControlOptions } from '../options.ts';
import type { Proposer } from '../upkeep/proposals.ts';
import { earlierLeaseEndMs, leasedUntil, leaseEndMs, Liveness } from './liveness.ts';
import { Leaseless } from './leaseless.ts';
import { LongestLease } from './longest-lease.ts';
import { RestartLoops } from './restart-loops.ts';
import { QuorumRounds } from './rounds.ts';
import { Stalls } from './stalls.ts';

/**
 * Knows which brokers may still serve on a lease, during one term of the Raft leader. The guarantee of a
 * single owner rests on this class, so code that merely guesses belongs in `outages/`.
 */
export class Leases {
  readonly liveness: Liveness;
  readonly longest: LongestLease;
  readonly leaseless: Leaseless;
  readonly rounds: QuorumRounds;
  readonly restartLoops: RestartLoops;
  readonly stalls: Stalls;
  readonly #options: ControlOptions;

  constructor(proposer: Proposer & { nowMs(): number }, options: ControlOptions) {
    const { node, clock, timings } = options;
    this.#options = options;
    this.liveness = new Liveness(clock, timings, node.state);
    this.longest = new LongestLease(proposer, node.state, timings);
    this.leaseless = new Leaseless(this.liveness, () => proposer.nowMs(), options);
    this.rounds = new QuorumRounds(clock, () => node.confirmLeadership(timings.leaseMs));
    this.restartLoops = new RestartLoops(node.state, timings);
    this.stalls = new Stalls(proposer, options);
  }

  note(change: Change): void {
    this.restartLoops.note(change);
    if (change.kind === 'brokerRemoved')
      for (const each of [this.liveness, this.leaseless]) each.forget(change.id);
  }

  /** Whether every process of the broker that may have a lease confirms its epoch before it answers a read. */
  confirmsReads(row: BrokerRow, nowMs: number): boolean {
    const { node, timings } = this.#options;
    return this.liveness.confirmsReads(row) && earlierLeaseEndMs(row, timings, node.state) <= nowMs;
  }

  /**
   * Returns a function that says for how long an earlier leader of a shard may still have a lease, ms. That may be any other
   * of its copies, or any broker that is down, since a move may have dropped its copy meanwhile.
   */
  earlierLeaders(nowMs: number): (row: AssignmentRow) => number {
    const { node, timings } = this.#options;
    const { brokers } = node.state;
    const leftMs = (row: BrokerRow | undefined): number =>
      row === undefined || row.imported ? 0 : leaseEndMs(row, timings, node.state) - nowMs;
    const down = [...brokers.values()].filter((row) => row.lifecycle === 'down' && keepsRecords(row));
    const ofDownMs = Math.max(0, ...down.map(leftMs));
    return ({ leader, replicas }) =>
      Math.max(ofDownMs, ...replicas.map((id) => (id === leader ? 0 : leftMs(brokers.get(id)))));
  }

  forPlanner(
    nowMs: number,
    shards?: readonly string[],
  ): Pick<
    Reports,
    'leasedUntilMs' | 'leaderLeasedUntilMs' | 'nonExclusive' | 'confirmsReads' | 'unheard' | 'patience'
  > {
    const {
      node: { state },
      timings,
    } = this.#options;
    const leasedUntilMs = leasedUntil(state, nowMs, timings);
    // An evicted worker saves its keys until its lease ends, so no next owner may load them earlier.
    const savesOnLease = (id: string): boolean => {
      const row = state.brokers.get(id);
      return row?.evicted === 'operator' && !keepsRecords(row);
    };
    return {
      leasedUntilMs,
      leaderLeasedUntilMs: this.restartLoops.leases(state, shards),
      nonExclusive: new Set(
        [...leasedUntilMs.keys()].filter(
          (id) => this.liveness.understandsNonExclusive(id) && !savesOnLease(id),
        ),
      ),
      confirmsReads: new Set(
        leasedUntilMs.size === 0
          ? []
          : [...state.brokers.values()].flatMap((row) => (this.confirmsReads(row, nowMs) ? row.id : [])),
      ),
      unheard: new Set([...this.liveness.unheard(state.brokers.values()), ...this.leaseless.distrusted]),
      patience: this.liveness.patience,
    };
  }
}
