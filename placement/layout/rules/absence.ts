import { lendsLeaderships, type PlacementSnapshot } from '../../model/index.ts';
import type { LayoutInput } from '../input/input.ts';
import { chooseLeaders } from './leaders.ts';
import { compareObjectives, objectiveOf } from './objective.ts';
import type { Targets } from './targets.ts';
import type { ComputedLayout } from '../types.ts';

type LayOut = (snapshot: PlacementSnapshot) => ComputedLayout;

/**
 * The brokers whose leaderships are away for a while. A copy that makes up for them would be in vain once they are
 * back. Under leader zones any absence counts: the rest of the zone would copy all that the broker led.
 */
function restingBrokers(cluster: LayoutInput): number[] {
  const { brokers, snapshot, catchingUp, awaited, copies } = cluster;
  const [homes, zones] = [new Set(cluster.homes.values()), leaderZonesOf(cluster)];
  const resting = [...brokers.rows.keys()].filter((b) => {
    const row = brokers.rows[b]!;
    if (row.drain || (brokers.live[b] === 0 && awaited[b] === 0)) return false;
    if (lendsLeaderships(row) || row.shutdown !== undefined) return true;
    if (catchingUp[b] === 1) return homes.has(b) || snapshot.layout?.sparesCopies !== undefined;
    return awaited[b] === 1 && (homes.has(b) || zones.has(row.zone));
  });
  if (resting.length === 0) return resting;
  const counts = copies.tally(brokers.counts());
  return resting.filter((b) => counts[b]! > 0);
}

/** Sets `cluster.sparesCopies`. Leaderships come home without copies if that ends as level, even if more of them move. */
export function spareCopies(cluster: LayoutInput, targets: Targets, layOut: LayOut): void {
  const { layout, assignments } = cluster.snapshot;
  const last = cluster.homes.size > 0 ? 'resting' : layout?.sparesCopies;
  cluster.resting = restingBrokers(cluster);
  if (cluster.keepsLeaders) {
    cluster.sparesCopies = layout?.sparesCopies;
  } else if (cluster.resting.length > 0) {
    if (!copiesAnyway(cluster, targets, layOut)) cluster.sparesCopies = 'resting';
  } else if (
    last === 'resting' ||
    (last === 'returning' && assignments.some(({ aim }) => aim !== undefined))
  ) {
    const balance = (): number[] => {
      const leader = chooseLeaders(cluster, targets, () => 0);
      return objectiveOf(cluster, targets, { leader, copies: cluster.copies }).slice(0, 3);
    };
    const withCopies = balance();
    cluster.sparesCopies = 'returning';
    if (compareObjectives(balance(), withCopies) > 0) cluster.sparesCopies = undefined;
  }
}

/** Whether open brokers would get copies even if nobody rested, as after a join. Only a short rest holds those back. */
function copiesAnyway(cluster: LayoutInput, targets: Targets, layOut: LayOut): boolean {
  const { brokers, shards, snapshot, awaited, resting, copies } = cluster;
  const zones = leaderZonesOf(cluster);
  // Balance would take from a damped broker the copies that it has for its leader zone.
  const isShort = (b: number): boolean =>
    !lendsLeaderships(brokers.rows[b]) || (brokers.takes[b] === 1 && zones.has(brokers.rows[b]!.zone));
  if (awaited.includes(1) || resting.some(isShort)) return false;
  const { 0: unmet, 3: spread, 4: perResource, 6: totals } = objectiveOf(cluster, targets, cluster);
  if (zones.size + unmet + spread + perResource + totals === 0) return false;
  const { aims } = layOut({
    ...snapshot,
    brokers: brokers.rows.map(({ maintenance: _maintenance, disk: _disk, damping: _damping, ...row }) => row),
  });
  return aims.some(({ shard, place, replicas }) => {
    const gains = (b: number): boolean => brokers.takes[b] === 1 && !copies.has(shards.indexOf(shard), b);
    return place === null && replicas.some((id) => gains(brokers.indexOf(id)));
  });
}

function leaderZonesOf({ pools }: LayoutInput): Set<string | null> {
  return new Set(pools.flatMap(({ leaderZones }) => leaderZones));
}
