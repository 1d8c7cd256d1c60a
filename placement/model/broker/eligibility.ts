import type { Broker } from './broker.ts';
import type { Policy } from '../policy.ts';

/** Why a broker should lead nothing. */
export type LeadBar = 'maintenance' | 'stopping' | 'disk_slow' | 'disk_failed';

/**
 * Returns why the broker should hand all its leaderships to copies in sync, or `null`. The broker keeps its
 * copies, and still leads a shard that no other broker can lead. Like the other rules in this file, this rule
 * ignores the lifecycle, so check `isLive` too.
 */
export function whyLeadsNothing(broker: Broker | undefined): LeadBar | null {
  if (broker?.shutdown !== undefined) return 'stopping';
  if (broker?.disk !== undefined) return `disk_${broker.disk}`;
  return broker?.maintenance === undefined ? null : 'maintenance';
}

/**
 * Returns why the broker gets no new leadership, or `null` if it may get one. Such a broker can still be the
 * last choice in a failover.
 */
export function whyNoNewLeaders(broker: Broker | undefined): LeadBar | 'cordon' | 'damping' | null {
  return whyNoNewCopies(broker) ?? (broker?.damping === undefined ? null : 'damping');
}

/**
 * Returns why the broker gets no new copy, or `null` if it may get one. Balance does not take away the copies
 * that such a broker has.
 */
export function whyNoNewCopies(broker: Broker | undefined): LeadBar | 'cordon' | null {
  return whyLeadsNothing(broker) ?? (broker?.cordon === undefined ? null : 'cordon');
}

/**
 * Returns the cluster time (ms) from which the copies of a broker that is down or has left are replaced.
 * During maintenance the result is `Infinity`, because the end of maintenance triggers a new layout anyway.
 */
export function lostAtMs(broker: Broker, { restoreAfterMs }: Pick<Policy, 'restoreAfterMs'>): number {
  if (broker.maintenance !== undefined && !broker.drain && broker.evicted === undefined) return Infinity;
  return (broker.downSinceMs ?? 0) + (broker.lifecycle === 'left' ? 0 : restoreAfterMs);
}

/**
 * Returns when the copies of a broker that is gone will be replaced if nobody acts, cluster time in ms.
 * Unlike `lostAtMs`, it counts on maintenance ending as planned.
 */
export function replacedAtMs(broker: Broker, policy: Policy): number {
  const atMs = lostAtMs(broker, policy);
  const { maintenance, ...afterwards } = broker;
  return atMs < Infinity ? atMs : Math.max(maintenance?.untilMs ?? 0, lostAtMs(afterwards, policy));
}
