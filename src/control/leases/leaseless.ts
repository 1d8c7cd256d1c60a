// A broker can be heard and still get no lease, as when a wrong MTU blocks the way back to it. It says so in its messages.
// If that goes on for as long as a silence may, while most other brokers get their leases, the Raft leader ignores the
// broker until its shards have failed over. The broker may then register again, but gets no leadership until it has a lease.
//
// - An answer that comes late, or any part of the watch, is progress. So a link counts only if no message gets through
//   for two leases.
// - Nothing happens while the nodes are slow, or if most brokers are affected, since the fault is then not the broker's.
// - An ignored broker gets no lease, so its failover is exactly that of a silent one.
// - The state ends with the first message that does not make the claim.
import { isServing } from '../../../placement/model/index.ts';
import { EvenkeelError } from '../../errors.ts';
import type { BrokerRow } from '../../state/index.ts';
import type { ControlOptions } from '../options.ts';
import { leaseEndMs, type Liveness } from './liveness.ts';
import { silenceUntilFreeMs } from './timings.ts';

/** After an ignored broker's lease has ended, the planner gets this many heartbeats to promote other copies. */
const BEATS_TO_FAIL_OVER = 2;
/** After an outage of the nodes, a sound broker goes on making the claim for fewer heartbeats than this. */
const BEATS_TO_RECOVER = 2.5;

/** One broker that says it gets no lease. Times are cluster time, ms. */
interface Claim {
  readonly firstAtMs: number;
  /** Since when the broker has had a fair chance to get a lease. */
  sinceMs: number;
  lastAtMs: number;
  isIgnored: boolean;
  isDistrusted: boolean;
}

export class Leaseless {
  readonly #liveness: Liveness;
  readonly #nowMs: () => number;
  readonly #options: ControlOptions;
  readonly #claims = new Map<string, Claim>();
  #distrustedAtTick = '';

  constructor(liveness: Liveness, nowMs: () => number, options: ControlOptions) {
    this.#liveness = liveness;
    this.#nowMs = nowMs;
    this.#options = options;
  }

  /** The brokers that must get no leadership, because they have gone without a lease for too long. */
  get distrusted(): string[] {
    return [...this.#claims].flatMap(([broker, { isDistrusted }]) => (isDistrusted ? broker : []));
  }

  /** Returns the brokers that have said for several heartbeats that they get no lease. */
  list(): { broker: string; forMs: number }[] {
    return [...this.#claims]
      .filter(
        ([, { firstAtMs, lastAtMs }]) => lastAtMs - firstAtMs > BEATS_TO_RECOVER * this.#liveness.heartbeatMs,
      )
      .map(([broker, { firstAtMs }]) => ({
        broker,
        forMs: this.#nowMs() - firstAtMs + this.#options.timings.leaseMs,
      }));
  }

  /** Throws `unavailable` if this message of the broker is to be ignored. */
  assertHeard(broker: string, isLeaseless = false): void {
    const claim = this.#claims.get(broker);
    if (!isLeaseless || claim?.isIgnored !== true) return;
    claim.lastAtMs = this.#nowMs();
    const message = `broker ${broker} gets no lease although the nodes hear it, so its shards fail over: check the MTU of its link to the nodes`;
    throw new EvenkeelError('unavailable', message);
  }

  /** Takes what a heartbeat of the broker's current registration says. */
  note(broker: string, isLeaseless = false): void {
    if (!isLeaseless) return this.forget(broker);
    const nowMs = this.#nowMs();
    const fresh = { firstAtMs: nowMs, sinceMs: nowMs, isIgnored: false, isDistrusted: false };
    this.#claims.set(broker, { ...fresh, ...this.#claims.get(broker), lastAtMs: nowMs });
  }

  forget(broker: string): void {
    this.#claims.delete(broker);
  }

  /** Judges the claims. Returns whether `distrusted` has changed. */
  tick(): boolean {
    const { node, timings } = this.#options;
    for (const [broker, claim] of this.#claims) {
      const row = node.state.brokers.get(broker);
      // A broker that has stopped trying is simply silent.
      const isGone =
        this.#nowMs() - claim.lastAtMs > 2 * this.#liveness.patience * silenceUntilFreeMs(timings);
      if (row === undefined || isGone) this.forget(broker);
      else if (claim.isIgnored) this.#endIfFailedOver(row, claim);
      else this.#judge(row, claim);
    }
    const before = this.#distrustedAtTick;
    this.#distrustedAtTick = this.distrusted.join();
    return this.#distrustedAtTick !== before;
  }

  #judge(row: BrokerRow, claim: Claim): void {
    const { node, timings, log } = this.#options;
    if (this.#liveness.patience > 1 || !this.#areOthersLeased(row.id)) claim.sinceMs = this.#nowMs();
    if (claim.lastAtMs - claim.sinceMs < silenceUntilFreeMs(timings)) return;
    if (!claim.isDistrusted) log.warn({ broker: row.id }, 'a broker is heard, but gets no lease');
    claim.isDistrusted = true;
    claim.sinceMs = this.#nowMs();
    const { assignments } = node.state;
    // A broker that leads nothing harms nobody, so it stays registered, and is back as soon as its link works.
    claim.isIgnored =
      isServing(row) &&
      [...node.state.shardsOn(row.id)].some((shard) => assignments.get(shard)?.leader === row.id);
  }

  #endIfFailedOver(row: BrokerRow, claim: Claim): void {
    const { node, timings } = this.#options;
    claim.sinceMs = this.#nowMs();
    const doneAtMs = leaseEndMs(row, timings, node.state) + BEATS_TO_FAIL_OVER * timings.heartbeatMs;
    if (!isServing(row) && claim.sinceMs >= doneAtMs) claim.isIgnored = false;
  }

  #areOthersLeased(broker: string): boolean {
    const others = [...this.#options.node.state.brokers.values()].filter(
      (row) => row.id !== broker && isServing(row),
    );
    const leased = others.filter((row) => !this.#claims.has(row.id) && this.#liveness.isConnected(row));
    return leased.length > others.length / 2;
  }
}
