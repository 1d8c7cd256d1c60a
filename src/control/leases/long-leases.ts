// A Raft leader that lacks CPU answers heartbeats late, so it grants longer leases and asks for fewer
// heartbeats. Before it does, it writes to the log until when long leases may run. So every later leader
// waits them out, and they end without another entry.
import { freeAfter, LONG_LEASE_FACTOR, type CommandOf } from '../../command/index.ts';
import type { StateView } from '../../state/index.ts';
import { silenceUntilFreeMs, type BrokerTimings } from './timings.ts';

/** One entry lets the leader grant the longest leases for the duration of this many usual leases. */
const RENEW_AFTER_LEASES = 2;

/** What the log says about the leases that may be running. */
export type LeaseRecord = Pick<StateView, 'longLeasesUntilMs'> & Partial<Pick<StateView, 'longestLeaseMs'>>;

/** Like `silenceUntilFreeMs`, but it also covers the usual leases of an earlier Raft leader with other timings. */
export function usualWaitMs(timings: BrokerTimings, { longestLeaseMs = 0 }: Partial<LeaseRecord>): number {
  return Math.max(silenceUntilFreeMs(timings), longestLeaseMs);
}

/** Like `usualWaitMs`, but for the longest possible lease. Without `state`, it covers only this node's leases. */
export function longestSilenceUntilFreeMs(timings: BrokerTimings, state: Partial<LeaseRecord> = {}): number {
  return LONG_LEASE_FACTOR * usualWaitMs(timings, state);
}

/** Returns until when a broker that was last heard at `heardAtMs` may serve shards. Both are cluster time, ms. */
export function freeAtMs(heardAtMs: number, timings: BrokerTimings, state: LeaseRecord): number {
  return freeAfter(heardAtMs, leaseLengths(timings, state));
}

/** Returns the lengths that the log states, or this node's own where they are longer. */
export function leaseLengths(timings: BrokerTimings, state: LeaseRecord): Required<LeaseRecord> {
  return { longestLeaseMs: usualWaitMs(timings, state), longLeasesUntilMs: state.longLeasesUntilMs };
}

/** Returns the longest time that the shards of a broker would wait if the broker fell silent now, ms. */
export function failoverMsAt(nowMs: number, timings: BrokerTimings, state: LeaseRecord): number {
  return nowMs < state.longLeasesUntilMs
    ? longestSilenceUntilFreeMs(timings, state)
    : usualWaitMs(timings, state);
}

/**
 * Returns how much longer a restored cluster refuses all registrations, ms. It waits because a lease of the
 * lost cluster may still be running.
 */
export function restoreWaitMs(
  nowMs: number,
  timings: BrokerTimings,
  state: Pick<StateView, 'origin'> & Partial<LeaseRecord>,
): number {
  const { restore } = state.origin;
  if (restore === undefined) return 0;
  return Math.max(0, restore.atMs + longestSilenceUntilFreeMs(timings, state) - nowMs);
}

/** How long a lease lasts, and when the next heartbeat is due. */
export type Lease = Pick<BrokerTimings, 'leaseMs' | 'heartbeatMs'>;

/** Returns the lease that a heartbeat gets at this cluster time. The lease always ends before `freeAtMs`. */
export function leaseAt(nowMs: number, timings: BrokerTimings, state: LeaseRecord): Lease {
  const factor = Math.min((state.longLeasesUntilMs - nowMs) / silenceUntilFreeMs(timings), LONG_LEASE_FACTOR);
  if (factor <= 1) return timings;
  return {
    leaseMs: Math.floor(factor * timings.leaseMs),
    heartbeatMs: Math.floor(factor * timings.heartbeatMs),
  };
}

/**
 * Returns the entry that a leader without enough CPU must write to go on granting long leases, or `null` if
 * no entry is needed yet.
 */
export function longLeasesEntry(
  nowMs: number,
  timings: BrokerTimings,
  state: LeaseRecord,
): CommandOf<'allowLongLeases'> | null {
  const neededMs = nowMs + longestSilenceUntilFreeMs(timings);
  if (state.longLeasesUntilMs >= neededMs) return null;
  return { type: 'allowLongLeases', untilMs: Math.ceil(neededMs + RENEW_AFTER_LEASES * timings.leaseMs) };
}
