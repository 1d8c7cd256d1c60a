import { hasFeature } from '../../model/index.ts';
import { IDLE, type LayoutInput } from '../input/input.ts';
import type { BrokerTable } from '../input/brokers.ts';
import type { Sets } from '../input/sets.ts';
import type { Shares } from '../input/shares.ts';
import type { Targets } from '../rules/targets.ts';

/** Returns the total size of the copies on each broker. */
export function bytesOn({ brokers }: LayoutInput, copies: Sets, sizes: Float64Array): Float64Array {
  const bytes = new Float64Array(brokers.nowhere + 1);
  for (let s = 0; s < sizes.length; s++) {
    for (let position = copies.first[s]!; position < copies.end[s]!; position++)
      bytes[copies.broker[position]!]! += sizes[s]!;
  }
  return bytes;
}

/**
 * Returns each broker's share of the bytes. That share follows from the broker's share of the copies, and so
 * from its weight, its cap and the zone rules. Resources with the same rules are treated together: their open
 * brokers divide the bytes that they hold.
 */
export function byteShares(cluster: LayoutInput, targets: Targets, copies: Sets): Float64Array {
  const { brokers, shards, pools, state } = cluster;
  // An older Raft leader divides bytes by weight alone. While the cluster may elect such a leader, use its
  // rule, or it would undo these moves.
  const isByWeight = !hasFeature(cluster.snapshot, 'byteShares');
  const kinds = new Map<
    object,
    { pool: BrokerTable; bytes: number; held: Int32Array; resources: Map<Shares, number> }
  >();
  pools.forEach((pool, r) => {
    const { takes } = pool;
    const rule = isByWeight ? pool : targets.zones[r]!;
    if (!kinds.has(rule)) kinds.set(rule, { pool, bytes: 0, held: brokers.counts(), resources: new Map() });
    const kind = kinds.get(rule)!;
    const { sizes } = shards;
    for (let s = shards.first[r]!; s < shards.first[r + 1]!; s++) {
      for (let position = copies.first[s]!; state[s] !== IDLE && position < copies.end[s]!; position++) {
        const b = copies.broker[position]!;
        kind.bytes += takes[b]! * sizes[s]!;
        kind.held[b]! += takes[b]!;
      }
    }
    const own = targets.copies.shares[r]!;
    kind.resources.set(own, (kind.resources.get(own) ?? 0) + 1);
  });
  const shares = new Float64Array(brokers.nowhere + 1);
  for (const { pool, bytes, held, resources } of kinds.values()) {
    const due = shares.map(
      (_, b) =>
        brokers.takes[b]! * [...resources].reduce((sum, [{ exact }, times]) => sum + times * exact[b]!, 0),
    );
    const parts = isByWeight
      ? due.map((_, b) => (pool.takes[b] === 1 && brokers.cap[b]! > 0 ? brokers.weight[b]! : 0))
      : withinReach(brokers, due, held);
    const all = parts.reduce((sum, part) => sum + part, 0);
    if (all > 0) parts.forEach((part, b) => (shares[b]! += (bytes * part) / all));
  }
  return shares;
}

/**
 * Scales the copies that are `due` to each zone to within one copy of what the zone has. Shards keep their
 * zones even if that leaves the counts uneven, so a zone cannot always reach its due.
 */
function withinReach({ rows, open }: BrokerTable, due: Float64Array, held: Int32Array): Float64Array {
  const zones = new Map(open.map((b) => [rows[b]!.zone, { due: 0, held: 0 }]));
  for (const b of open) {
    zones.get(rows[b]!.zone)!.due += due[b]!;
    zones.get(rows[b]!.zone)!.held += held[b]!;
  }
  return due.map((own, b) => {
    if (own === 0) return 0;
    const zone = zones.get(rows[b]!.zone)!;
    return (own / zone.due) * Math.min(Math.max(zone.due, zone.held - 1), zone.held + 1);
  });
}
