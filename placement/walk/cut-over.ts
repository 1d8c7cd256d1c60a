import type { PlacementSnapshot, Reports, Step } from '../model/index.ts';
import { Cluster } from './cluster.ts';
import { advanceMove } from './moves.ts';
import { Pass } from './pass.ts';

/**
 * Returns the fences and cut-overs that a pass would decide for these shards, without the other steps of that pass.
 *
 * @param snapshot Only the shards in question, with their resources and brokers. Each shard must have its
 * leader and the destination as its only copies, because a choice among more copies would need all rows.
 */
export function cutOvers(snapshot: PlacementSnapshot, reports: Reports): Step[] {
  const pass = new Pass(new Cluster(snapshot), snapshot.nowMs, reports);
  for (const row of pass.cluster.moving) advanceMove(pass, row);
  return pass.steps.filter(({ step }) => step === 'fence' || step === 'cutOver');
}
