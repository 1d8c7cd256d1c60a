import type { Broker } from './broker.ts';
import type { Policy } from '../policy.ts';

/** Why a broker should lead nothing. */
export type LeadBar = 'maintenance' | 'stopping' | 'disk_slow' | 'disk_failed';

/**
 * Why the broker should hand all its leaderships to copies in sync, or `null`. Its copies stay. It still leads a shard
 * that no other broker can lead. Like the other rules here, this one adds to `isLive` and ignores the lifecycle.
 */
export function whyLeadsNothing(broker: Broker | undefined): LeadBar | null {
  if (broker?.shutdown !== undefined) return 'stopping';
  if (broker?.disk !== undefined) return `disk_${broker.disk}`;
  return broker?.maintenance === undefined ? null : 'maintenance';
}

/** Why the broker gets no leadership that it does not have, except as the last choice of a failover, or `null`. */
export function whyNoNewLeaders(broker: Broker | undefined): LeadBar | 'cordon' | 'damping' | null {
  return whyNoNewCopies(broker) ?? (broker?.damping === undefined ? null : 'damping');
}

/** Why the broker gets no new copy, or `null`. Balance does not take away the copies that it has. */
export function whyNoNewCopies(broker: Broker | undefined): LeadBar | 'cordon' | null {
  return whyLeadsNothing(broker) ?? (broker?.cordon === undefined ? null : 'cordon');
}

/**
 * The cluster time (ms) from which the copies of a broker that is down or has left are replaced. `Infinity` during
 * maintenance, whose end is an event.
 */
export function lostAtMs(broker: Broker, { restoreAfterMs }: Pick<Policy, 'restoreAfterMs'>): number {
  if (broker.maintenance !== undefined && !broker.drain && broker.evicted === undefined) return Infinity;
  return (broker.downSinceMs ?? 0) + (broker.lifecycle === 'left' ? 0 : restoreAfterMs);
}

/** When the copies of a broker that is gone are replaced if nobody acts, cluster time in ms. */
export function replacedAtMs(broker: Broker, policy: Policy): number {
  const atMs = lostAtMs(broker, policy);
  const { maintenance, ...afterwards } = broker;
  return atMs < Infinity ? atMs : Math.max(maintenance?.untilMs ?? 0, lostAtMs(afterwards, policy));
}
