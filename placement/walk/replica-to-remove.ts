import {
  compareStrings,
  conditionOf,
  shardKey,
  zonesOf,
  type Assignment,
  type Move,
} from '../model/index.ts';
import type { Pass } from './pass.ts';

/**
 * The replica to remove when `to` takes over; `null` if the shard stays within its replication factor. The choice
 * in `drops` stands unless it is fit and another copy is lost, or is unfit and the shard has no aim.
 * A move by hand comes without a choice.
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
  // This move added no copy, so the layout chooses which one is surplus.
  if (drops === null && copied === false && resource.durable) return null;
  const isFit = (id: string): boolean => pass.mayHold(row, id) && row.inSync.includes(id);
  const { aim } = row;
  // Dropping another copy than the route says might leave the shard in one zone.
  const mayStay = (id: string): boolean => (aim === undefined ? isFit(id) : pass.serves(id));
  if (drops !== null && (!isFit(drops) || others.every(mayStay))) return drops;
  // Choosing reads all rows of the resource.
  if (others.length === 1) return others[0] ?? null;
  const rows = Array.from({ length: resource.shards }, (_, n) =>
    cluster.assignments.get(shardKey(resource, n)),
  );
  const candidates = others.map((id) => ({
    id,
    condition: conditionOf(row, id, cluster.brokers, resource),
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
