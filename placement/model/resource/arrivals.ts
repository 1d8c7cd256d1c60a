// From when a broker may get shards of a resource. Shards that go to the first of several arriving brokers would have to
// move again, so they wait. A repair, a failover and a hand-over from a stopping worker never do.
import { isLive, type Broker } from '../broker/broker.ts';
import type { Versioned } from '../features.ts';
import type { Policy } from '../policy.ts';
import { hasOwnPace, paceOf } from './pace.ts';
import type { Resource } from './resource.ts';

/** A cold start waits for brokers that keep arriving for at most this many settle times. */
const MOST_COLD_SETTLES = 30;
/** The longer brokers have been arriving, the longer a pause may be that does not end their arrival. */
const PAUSE_PER_ARRIVAL = 0.1;
/** The part of `settleMs` without a new registration after which a new cluster counts as complete. */
const CALM_PART = 0.2;

interface Circumstances extends Versioned {
  readonly policy: Policy;
  readonly firstRegisteredAtMs: number | null;
  readonly nowMs: number;
}

/** All times are cluster time, ms. */
export interface Arrivals {
  /** When the resource's fleet began to arrive; `-Infinity` if it counts as having always been there. */
  readonly beganAtMs: number;
  /** From when shards that have no owner get one. */
  readonly placesAtMs: number;
  /** From when a broker gets shards for balance. */
  balancesAtMs(broker: Pick<Broker, 'registeredAtMs'>): number;
}

/**
 * Says from when the brokers of a resource may get its shards. An ephemeral resource waits for its first owners whenever all
 * its brokers are new. Any other waits only in a new cluster, also for as many brokers as it has copies.
 *
 * @param brokers those that may have shards of the resource
 */
export function arrivalsOf(resource: Resource, brokers: readonly Broker[], cluster: Circumstances): Arrivals {
  const { policy, nowMs } = cluster;
  const times = brokers.filter(isLive).map(({ registeredAtMs }) => registeredAtMs);
  const lastMs = times.reduce((last, atMs) => Math.max(last, atMs), 0);
  const isEnough = times.length >= resource.replicationFactor;
  // Without a time of its own, a resource waits only for its layout, as `walk/settling.ts` says.
  const joinMs = resource.settleMs ?? 0;
  // A cluster file may have no time for a row or for itself, which reads as 0.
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
