import type { Broker } from '../broker/broker.ts';
import { hasFeature, type Versioned } from '../features.ts';
import { policyInForce, type Policy } from '../policy.ts';
import type { Resource } from './resource.ts';

/** A cold start waits for brokers that keep arriving for at most this many settle times. */
const MOST_COLD_SETTLES = 30;
/** The longer brokers have been arriving, the longer a pause may be that does not end their arrival. */
const PAUSE_PER_ARRIVAL = 0.1;

/** How fast the shards of an ephemeral resource move. No data moves with them, so no disk needs protection. */
export interface Pace {
  readonly settleMs: number;
  readonly movesPerBroker: number;
}

/** Whether a resource has a pace of its own. */
export function hasOwnPace(resource: Pick<Resource, 'durable'> | undefined, cluster: Versioned): boolean {
  return resource?.durable === false && hasFeature(cluster, 'ownPace');
}

/** Returns the pace of a resource for which `hasOwnPace` holds. */
export function paceOf(resource: Resource, policy: Policy): Pace {
  const { ephemeralSettleMs, ephemeralMovesPerBroker } = policyInForce(policy);
  return {
    settleMs: resource.settleMs ?? ephemeralSettleMs,
    movesPerBroker: resource.movesPerBroker ?? ephemeralMovesPerBroker,
  };
}

/** What is wrong with the pace that a resource sets, or `null`. */
export function paceProblem(resource: Resource): string | null {
  const key = (['settleMs', 'movesPerBroker'] as const).find((each) => (resource[each] ?? null) !== null);
  if (key === undefined || !resource.durable) return null;
  return `resource ${resource.name} is durable, and only an ephemeral resource can set ${key}: change the policy instead`;
}

/** The arrival of a resource's brokers, in cluster time, ms. */
export interface ColdStart {
  readonly beganAtMs: number;
  /** Shards that are placed before this time would probably have to move again. */
  readonly endsAtMs: number;
}

/**
 * Returns the cold start of these brokers, which may be long over; `null` if none has a known time of registration.
 *
 * @param live the live brokers that may have shards of the resource
 */
export function coldStartOf(
  live: readonly Pick<Broker, 'registeredAtMs'>[],
  { settleMs }: Pace,
): ColdStart | null {
  const beganAtMs = live.reduce((first, { registeredAtMs }) => Math.min(first, registeredAtMs), Infinity);
  const lastMs = live.reduce((last, { registeredAtMs }) => Math.max(last, registeredAtMs), 0);
  if (lastMs === 0) return null;
  const pauseMs = settleMs + Math.floor((lastMs - beganAtMs) * PAUSE_PER_ARRIVAL);
  return { beganAtMs, endsAtMs: Math.min(lastMs + pauseMs, beganAtMs + MOST_COLD_SETTLES * settleMs) };
}
