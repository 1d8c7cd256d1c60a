import { LOOK_EVERY_MS } from '../src/node/index.ts';
import type { SimCluster } from './cluster.ts';

/** When the last slow or failing write of a member ends. Healing does not change a write that has begun. */
export function disksHealedAtMs(cluster: SimCluster): number {
  return Math.max(...cluster.plan.members.map((id) => cluster.disk(id).faultyUntilMs));
}

/**
 * From when the leader must stay. It sees its last slow sync at the next look at its disk, and may then rightly hand
 * over, which takes at most an election timeout.
 */
export function leaderStaysFromMs(cluster: SimCluster): number {
  return disksHealedAtMs(cluster) + LOOK_EVERY_MS + cluster.plan.settings.electionTimeoutMs;
}
