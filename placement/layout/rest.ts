import { whyLeadsNothing } from '../model/index.ts';
import type { Cluster } from './cluster.ts';
import { chooseLeaders } from './leaders.ts';
import { compareObjectives, objectiveOf } from './objective.ts';
import type { Targets } from './targets.ts';

/**
 * The brokers whose leaderships are away for a while. A copy that is made for balance meanwhile would be in vain once
 * they are back. Under leader zones any absence counts: the rest of the zone would copy all that the broker led.
 */
export function restingBrokers({ brokers, snapshot, pools, catchingUp, awaited, copies }: Cluster): number[] {
  const distinct = [...new Set(pools)];
  const resting = [...brokers.rows.keys()].filter((b) => {
    const row = brokers.rows[b]!;
    const isAwaited = awaited[b] === 1;
    if (row.drain || (brokers.live[b] === 0 && !isAwaited)) return false;
    if (whyLeadsNothing(row) !== null || row.damping !== undefined) return true;
    if (catchingUp[b] === 1 && snapshot.layout?.sparesCopies !== undefined) return true;
    return isAwaited && distinct.some(({ leaderZones }) => leaderZones.includes(row.zone ?? ''));
  });
  if (resting.length === 0) return resting;
  const counts = copies.tally(brokers.counts());
  return resting.filter((b) => counts[b]! > 0);
}

/** Sets `cluster.sparesCopies`. Leaderships come home without copies if that ends as level, even if more of them move. */
export function spareCopies(cluster: Cluster, targets: Targets): void {
  const { layout, assignments } = cluster.snapshot;
  const last = layout?.sparesCopies;
  if (restingBrokers(cluster).length > 0) cluster.sparesCopies = 'resting';
  else if (last === 'resting' || (last === 'returning' && assignments.some(({ aim }) => aim !== undefined))) {
    const balance = (): number[] => {
      const leader = chooseLeaders(cluster, targets, () => 0);
      return objectiveOf(cluster, targets, { leader, copies: cluster.copies }).slice(0, 3);
    };
    const withCopies = balance();
    cluster.sparesCopies = 'returning';
    if (compareObjectives(balance(), withCopies) > 0) cluster.sparesCopies = undefined;
  }
}
