import {
  compareStrings,
  rankCopyHealth,
  shardKey,
  zonesOf,
  type Assignment,
  type Move,
} from '../model/index.ts';
import type { Pass } from './pass.ts';

/**
 * Returns the replica to remove when `to` takes over, or `null` if the shard stays within its replication
 * factor.
 *
 * The planned choice in `drops` normally stands. The choice is made again if that copy is healthy while
 * another copy is lost, or while another copy is unhealthy and the shard has no aim. An operator's move comes
 * without a planned choice.
 */
export function dropAtCutOver(
  pass: Pass,
  row: Assignment,
  { to, drops, copied }: Pick<Move, 'to' | 'drops'> & { readonly copied?: boolean },
): string | null {
  const { cluster } = pass;
  const resource = cluster.resourceOf(row.shard);
  const others = row.replicas.filter((id) => id !== to);
  if (others.length < resource.replicationFactor) return null;
  // This move added no copy, so leave it to the layout to choose the surplus copy.
  if (drops === null && copied === false && resource.durable) return null;
  const isFit = (id: string): boolean => pass.mayHold(row, id) && row.inSync.includes(id);
  const { aim } = row;
  // With an aim, only a lost copy overrides the plan. Dropping any other copy than the planned one might
  // leave the shard in a single zone.
  const mayStay = (id: string): boolean => (aim === undefined ? isFit(id) : pass.serves(id));
  if (drops !== null && (!isFit(drops) || others.every(mayStay))) return drops;
  // Return early if there is no choice, because choosing reads all rows of the resource.
  if (others.length === 1) return others[0] ?? null;
  const rows = Array.from({ length: resource.shards }, (_, n) =>
    cluster.assignments.get(shardKey(resource, n)),
  );
  const candidates = others.map((id) => ({
    id,
    condition: rankCopyHealth(row, id, cluster.brokers, resource),
    isAimedAt: Number(row.aim?.replicas.includes(id) === true),
    zonesLeft: zonesOf([to, ...others.filter((other) => other !== id)], cluster.brokers),
    copies: rows.filter((other) => other?.replicas.includes(id)).length,
    weight: cluster.brokers.get(id)?.weight ?? 1,
  }));
  candidates.sort(
    (a, b) =>
      a.condition - b.condition ||
      a.isAimedAt - b.isAimedAt ||
      b.zonesLeft - a.zonesLeft ||
      b.copies * a.weight - a.copies * b.weight ||
      cluster.copiesOn(b.id) * a.weight - cluster.copiesOn(a.id) * b.weight ||
      Number(a.id === row.leader) - Number(b.id === row.leader) ||
      compareStrings(a.id, b.id),
  );
  return candidates[0]?.id ?? null;
}
