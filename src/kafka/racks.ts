import { zoneTradeOf } from '../../placement/layout/index.ts';
import { DEFAULT_POLICY, ZoneLosses, type ZoneLoss, type ZoneTrade } from '../../placement/model/index.ts';
import type { Brokers } from './brokers.ts';
import type { Levels } from './levels.ts';
import { add, type Listing, type Partition, type RackPolicy } from './model.ts';
import { brokerOf, resourceOf, zonePolicyOf } from './plan/planner.ts';

export interface RackOptions {
  /** The `min.insync.replicas` of the topics whose listing shows none. Default: 1, as in Kafka. */
  readonly minInsyncReplicas?: number | undefined;
}

/** What the racks cost. Both are absent without racks. */
export interface RackFigures {
  /** What the loss of each rack would cost. */
  readonly rackLosses?: readonly ZoneLoss[];
  /** Absent unless uneven racks cost balance or racks. */
  readonly rackTrade?: ZoneTrade;
}

/** Counts the replicas in sync, or all replicas of a partition without a state. */
export function rackLossesOf(
  partitions: readonly Partition[],
  {
    listing,
    brokers: { racks },
    minInsyncReplicas,
  }: RackOptions & { readonly listing: Listing; readonly brokers: Brokers },
): Pick<RackFigures, 'rackLosses'> {
  if (racks.size === 0) return {};
  const minimums = new Map(listing.topics.map(({ name, minInSync }) => [name, minInSync]));
  const losses = new ZoneLosses();
  const rackOf = (id: number): string | null => racks.get(id) ?? null;
  for (const { topic, replicas, state } of partitions)
    losses.add((state?.isr ?? replicas).map(rackOf), minimums.get(topic) ?? minInsyncReplicas);
  return { rackLosses: losses.list() };
}

/** @param levels Those of the partitions. */
export function rackTradeOf(
  partitions: readonly Partition[],
  levels: Levels,
  brokers: Brokers,
  policy: RackPolicy,
): Pick<RackFigures, 'rackTrade'> {
  const byFactor = new Map<number, number>();
  for (const { replicas } of partitions) add(byFactor, replicas.length);
  const copies = new Map(levels.brokers.map((row) => [String(row.id), row.copies]));
  const trade = zoneTradeOf(
    {
      brokers: brokers.targets.map((id) => brokerOf(id, brokers.racks.get(id) ?? null, false)),
      resources: [...byFactor].map(([factor, count]) => resourceOf(String(factor), count, factor)),
      policy: { ...DEFAULT_POLICY, zonePolicy: zonePolicyOf(policy, brokers) },
    },
    { copiesOn: (id) => copies.get(id) ?? 0, onFewerZones: levels.rackViolations?.length ?? 0 },
  );
  return trade === null ? {} : { rackTrade: { ...trade, zonePolicy: policy } };
}
