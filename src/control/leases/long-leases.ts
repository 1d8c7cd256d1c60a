// A Raft leader that lacks CPU answers heartbeats late, so it grants longer leases and asks for fewer heartbeats. The log says
// first until when such leases may run. So every later leader waits them out, and they end without another entry.
import { hasFeature } from '../../../placement/model/index.ts';
import type { CommandOf } from '../../command/index.ts';
import type { StateView } from '../../state/index.ts';
import { silenceUntilFreeMs, type BrokerTimings } from './timings.ts';

/** How many times as long as usual a lease can be. The leader waits as many times as long for a word from a broker. */
export const LONG_LEASE_FACTOR = 3;
/** An entry lets the leader grant the longest leases for this many usual leases. */
const RENEW_AFTER_LEASES = 2;

type LongLeases = Pick<StateView, 'longLeasesUntilMs'>;

/** Like `silenceUntilFreeMs`, after the longest lease. It must not depend on `leaseMs`, which differs while nodes change it. */
export function longestSilenceUntilFreeMs(timings: BrokerTimings): number {
  return LONG_LEASE_FACTOR * silenceUntilFreeMs(timings);
}

/** Returns until when a broker that was last heard at `heardAtMs` may serve shards. Both are cluster time, ms. */
export function freeAtMs(heardAtMs: number, timings: BrokerTimings, state: LongLeases): number {
  const longMs = Math.min(heardAtMs + longestSilenceUntilFreeMs(timings), state.longLeasesUntilMs);
  return Math.max(heardAtMs + silenceUntilFreeMs(timings), longMs);
}

/** Returns how long the shards of a broker wait that falls silent now, at the most, ms. */
export function failoverMsAt(nowMs: number, timings: BrokerTimings, state: LongLeases): number {
  return nowMs < state.longLeasesUntilMs ? longestSilenceUntilFreeMs(timings) : silenceUntilFreeMs(timings);
}

/** Returns how much longer a restored cluster lets nobody register, since a lease of the lost cluster can run, ms. */
export function restoreWaitMs(
  nowMs: number,
  timings: BrokerTimings,
  { origin }: Pick<StateView, 'origin'>,
): number {
  if (origin.restore === undefined) return 0;
  return Math.max(0, origin.restore.atMs + longestSilenceUntilFreeMs(timings) - nowMs);
}

/** How long a lease lasts, and when the next heartbeat is due. */
export type Lease = Pick<BrokerTimings, 'leaseMs' | 'heartbeatMs'>;

/** Returns the lease that a heartbeat gets at this cluster time. It ends before `freeAtMs`. */
export function leaseAt(nowMs: number, timings: BrokerTimings, state: LongLeases): Lease {
  const factor = Math.min((state.longLeasesUntilMs - nowMs) / silenceUntilFreeMs(timings), LONG_LEASE_FACTOR);
  if (factor <= 1) return timings;
  return {
    leaseMs: Math.floor(factor * timings.leaseMs),
    heartbeatMs: Math.floor(factor * timings.heartbeatMs),
  };
}

/** Returns the entry that a leader without CPU needs to go on granting the longest leases, or `null` if it needs none yet. */
export function longLeasesEntry(
  nowMs: number,
  timings: BrokerTimings,
  state: LongLeases & Pick<StateView, 'clusterVersion'>,
): CommandOf<'allowLongLeases'> | null {
  const neededMs = nowMs + longestSilenceUntilFreeMs(timings);
  if (!hasFeature(state, 'longLeases') || state.longLeasesUntilMs >= neededMs) return null;
  return { type: 'allowLongLeases', untilMs: Math.ceil(neededMs + RENEW_AFTER_LEASES * timings.leaseMs) };
}
