import type {
  ZonePolicy,
  Assignment,
  Broker,
  Policy,
  PlacementSnapshot,
} from '../../../placement/model/index.ts';
import { layout, type ComputedLayout } from '../../../placement/layout/index.ts';
import { fewestHandOvers } from '../oracle.ts';
import { assignment, broker, resource, snapshot } from '../support/rows.ts';

export interface BrokerSpec {
  readonly id: string;
  readonly zone?: string | null;
  readonly weight?: number;
  readonly cap?: number | null;
  readonly lifecycle?: Broker['lifecycle'];
}

interface ResourceSpec {
  readonly name: string;
  readonly shards: number;
  readonly factor: number;
  readonly policy?: ZonePolicy;
}

export function cluster(
  brokers: readonly BrokerSpec[],
  resources: readonly ResourceSpec[],
  policy: Partial<Policy> = {},
): PlacementSnapshot {
  return snapshot({
    brokers: brokers.map(({ id, cap, ...fields }) => broker(id, { ...fields, maxShards: cap ?? null })),
    resources: resources.map((r) =>
      resource(r.name, r.shards, { replicationFactor: r.factor, zonePolicy: r.policy ?? null }),
    ),
    policy,
  });
}

/** `racks('AABBC')`: brokers b1, b2, … in those racks; `-` means no rack. */
export function racks(letters: string): BrokerSpec[] {
  return letters.split('').map((zone, i) => ({ id: `b${i + 1}`, zone: zone === '-' ? null : zone }));
}

export function withRows(from: PlacementSnapshot, assignments: readonly Assignment[]): PlacementSnapshot {
  return { ...from, assignments };
}

/** Makes a layout. Returns it, the cluster once every shard has arrived, and the aims of another layout then. */
export function place(
  from: PlacementSnapshot,
  locks?: Parameters<typeof layout>[2],
): {
  made: ComputedLayout;
  end: PlacementSnapshot;
  later: ComputedLayout['aims'];
} {
  const made = layout(from, undefined, locks);
  const rows = new Map(from.assignments.map((row) => [row.shard, row]));
  for (const { shard, replicas } of made.aims) rows.set(shard, assignment(shard, replicas));
  const end = withRows(from, [...rows.values()]);
  return { made, end, later: layout(end, undefined, locks).aims };
}

/** The fewest hand-overs from `start` that the copies of `end` allow, by the oracle. */
export function fewestHandOversTo(start: PlacementSnapshot, end: PlacementSnapshot): number {
  const before = new Map(start.assignments.map(({ shard, leader }) => [shard, leader]));
  const weights = new Map(end.brokers.map(({ id, weight }) => [id, weight]));
  return fewestHandOvers(
    end.assignments.map(({ shard, leader, replicas }) => ({
      resource: shard.split('/')[0]!,
      from: before.get(shard)!,
      to: leader,
      copies: replicas,
    })),
    (id) => weights.get(id)!,
  );
}

export function countOf(keys: readonly (string | number)[]): Record<string, number> {
  const counts: Record<string, number> = {};
  for (const key of keys.map(String).sort()) counts[key] = (counts[key] ?? 0) + 1;
  return counts;
}

export function copiesById({ assignments }: PlacementSnapshot): Record<string, number> {
  return countOf(assignments.flatMap(({ replicas }) => replicas));
}

export function shardsByZones({ assignments, brokers }: PlacementSnapshot): Record<number, number> {
  const zones = new Map(brokers.map(({ id, zone }) => [id, zone ?? id]));
  return countOf(assignments.map(({ replicas }) => new Set(replicas.map((id) => zones.get(id))).size));
}

/** For every pair of brokers: the shards of which both have a copy. */
export function pairCounts({ assignments, brokers }: PlacementSnapshot): number[] {
  const pairs = brokers.flatMap((a, i) => brokers.slice(0, i).map((b) => [a.id, b.id]));
  return pairs.map(
    (pair) => assignments.filter(({ replicas }) => pair.every((id) => replicas.includes(id))).length,
  );
}
