import { hasFeature, type Versioned } from '../features.ts';
import { policyInForce, type Policy } from '../policy.ts';
import type { Resource } from './resource.ts';

/**
 * How fast the shards of an ephemeral resource move. Such shards can move faster than durable shards, because
 * no data is copied.
 */
export interface Pace {
  readonly settleMs: number;
  readonly movesPerBroker: number;
}

/**
 * Whether a resource moves at its own `Pace` instead of using the policy's slots. Ephemeral resources do,
 * once the cluster version allows it.
 */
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
