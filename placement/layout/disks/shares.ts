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
  const { brokers } = cluster;
  const shares = new Float64Array(brokers.nowhere + 1);
  for (const group of groupByRules(cluster, targets, copies)) {
    const parts = withinReach(brokers, copiesDue(brokers, group), group.copies);
    const allParts = parts.reduce((sum, part) => sum + part, 0);
    if (allParts > 0) parts.forEach((part, b) => (shares[b]! += (group.bytes * part) / allParts));
  }
  return shares;
}

/** Resources with the same rules, whose bytes are divided together. */
interface RuleGroup {
  /** The bytes of these resources on brokers that take copies. */
  bytes: number;
  /** The copies of these resources on each broker that takes copies. */
  readonly copies: Int32Array;
  /** How many of the resources have each division of copies among the brokers. */
  readonly resourcesByShares: Map<Shares, number>;
}

function groupByRules(cluster: LayoutInput, targets: Targets, copies: Sets): RuleGroup[] {
  const groups = new Map<object, RuleGroup>();
  for (const r of cluster.pools.keys()) {
    const rules = targets.zones[r]!;
    if (!groups.has(rules))
      groups.set(rules, { bytes: 0, copies: cluster.brokers.counts(), resourcesByShares: new Map() });
    const group = groups.get(rules)!;
    addCopies(group, cluster, copies, r);
    const shares = targets.copies.shares[r]!;
    group.resourcesByShares.set(shares, (group.resourcesByShares.get(shares) ?? 0) + 1);
  }
  return [...groups.values()];
}

/** Adds the copies and bytes of resource `r` to its group. */
function addCopies(group: RuleGroup, { shards, state, pools }: LayoutInput, copies: Sets, r: number): void {
  const { takes } = pools[r]!;
  const { sizes } = shards;
  for (let s = shards.first[r]!; s < shards.first[r + 1]!; s++) {
    if (state[s] === IDLE) continue;
    for (let position = copies.first[s]!; position < copies.end[s]!; position++) {
      const b = copies.broker[position]!;
      group.bytes += takes[b]! * sizes[s]!;
      group.copies[b]! += takes[b]!;
    }
  }
}

/** Returns how many copies of the group's resources each broker should have. */
function copiesDue(brokers: BrokerTable, { resourcesByShares }: RuleGroup): Float64Array {
  return Float64Array.from(brokers.counts(), (_, b) => {
    let due = 0;
    for (const [{ exact }, resources] of resourcesByShares) due += resources * exact[b]!;
    return brokers.takes[b]! * due;
  });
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
