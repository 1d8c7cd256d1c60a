// Decides from when a broker may get shards of a resource. If the first of several arriving brokers got all
// shards, most would have to move again, so the shards wait for the other brokers. Repairs, failovers and
// hand-overs from a stopping worker never wait.
import { isLive, type Broker } from '../broker/broker.ts';
import type { Versioned } from '../features.ts';
import type { Policy } from '../policy.ts';
import { hasOwnPace, paceOf } from './pace.ts';
import type { Resource } from './resource.ts';

/** A cold start waits for brokers that keep arriving for at most this many settle times. */
const MOST_COLD_SETTLES = 30;
/**
 * The pause that ends the arrival of a fleet grows by this fraction of the time for which its brokers have
 * been arriving.
 */
const PAUSE_PER_ARRIVAL = 0.1;
/** A new cluster counts as complete once no broker has registered for this fraction of `settleMs`. */
const CALM_PART = 0.2;

interface Circumstances extends Versioned {
  readonly policy: Policy;
  readonly firstRegisteredAtMs: number | null;
  readonly nowMs: number;
}

/** The times from which a resource's brokers may get its shards. All times are cluster time, ms. */
export interface Arrivals {
  /** When the resource's fleet began to arrive; `-Infinity` if it counts as having always been there. */
  readonly beganAtMs: number;
  /** The time from which shards without an owner are placed. */
  readonly placesAtMs: number;
  /** Returns the time from which the broker gets shards for the sake of balance. */
  balancesAtMs(broker: Pick<Broker, 'registeredAtMs'>): number;
}

/**
 * Returns from when the brokers of a resource may get its shards. An ephemeral resource waits for its first
 * owners whenever all its brokers are new. A durable resource waits only in a new cluster, where it also
 * waits for as many brokers as a shard has copies.
 *
 * @param brokers - the brokers that may have shards of the resource
 */
export function computeArrivals(
  resource: Resource,
  brokers: readonly Broker[],
  cluster: Circumstances,
): Arrivals {
  const { policy, nowMs } = cluster;
  const times = brokers.filter(isLive).map(({ registeredAtMs }) => registeredAtMs);
  const lastMs = times.reduce((last, atMs) => Math.max(last, atMs), 0);
  const isEnough = times.length >= resource.replicationFactor;
  // A resource without its own `settleMs` adds no wait here. It waits only for its layout (see
  // `walk/settling.ts`).
  const joinMs = resource.settleMs ?? 0;
  // A cluster file may lack the time of a registration, or its own time. Both read as 0, and then no broker
  // waits.
  const balancesAtMs: Arrivals['balancesAtMs'] = ({ registeredAtMs }) =>
    registeredAtMs === 0 || registeredAtMs > nowMs ? 0 : registeredAtMs + joinMs;
  if (!hasOwnPace(resource, cluster) || !isEnough) {
    const calmAtMs = isEnough ? lastMs + Math.ceil(policy.settleMs * CALM_PART) : Infinity;
    const latestMs = (cluster.firstRegisteredAtMs ?? -Infinity) + policy.settleMs;
    return { beganAtMs: -Infinity, placesAtMs: Math.min(calmAtMs, latestMs), balancesAtMs };
  }
  const { settleMs } = paceOf(resource, policy);
  const beganAtMs = times.reduce((first, atMs) => Math.min(first, atMs), Infinity);
  const calmAtMs = lastMs + settleMs + Math.floor((lastMs - beganAtMs) * PAUSE_PER_ARRIVAL);
  const latestMs = lastMs === 0 || nowMs === 0 ? 0 : beganAtMs + MOST_COLD_SETTLES * settleMs;
  return { beganAtMs, placesAtMs: Math.min(calmAtMs, latestMs), balancesAtMs };
}
