import type { PlacementSnapshot } from '../../model/index.ts';
import { LayoutInput, type LayoutLocks } from '../input/input.ts';
import { computeTargets } from '../rules/targets.ts';
import { balanceLoad } from './stage.ts';

/**
 * Runs only the load stage, for a caller that has balanced the counts by steps of its own. The stage starts
 * from the leaders that the rows are aimed at, and counts moves from the current leaders.
 *
 * @returns the new leader of each shard whose leader differs from its aim, by shard key
 */
export function leadersForLoad(snapshot: PlacementSnapshot, locks: LayoutLocks): Map<string, string> {
  const cluster = new LayoutInput(snapshot, undefined, locks);
  const { brokers, shards, copies } = cluster;
  const aimed = cluster.aimedLeaders();
  const proofs = { fewestMoves: null, fewestCopies: 0, leadersFit: false };
  const { leader } = balanceLoad(cluster, computeTargets(cluster), {
    places: { leader: aimed, copies },
    proofs,
  }).places;
  const changed = [...leader.keys()].filter((s) => leader[s] !== aimed[s]);
  return new Map(changed.map((s) => [shards.key(s), brokers.id(leader[s]!)]));
}
