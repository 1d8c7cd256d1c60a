import { estimateZoneTrade } from '../../placement/layout/index.ts';
import {
  DEFAULT_POLICY,
  raisedLosses,
  riskSentences,
  ZoneLosses,
  type ZoneLoss,
  type ZoneTrade,
} from '../../placement/model/index.ts';
import type { Brokers } from './brokers.ts';
import type { Levels } from './levels.ts';
import { type Listing, type Note, type Partition, type RackPolicy } from './model.ts';
import { toBroker, resourceOf, zonePolicyOf } from './plan/planner.ts';

export interface RackOptions {
  /** The `min.insync.replicas` of the topics whose listing shows none. Default: 1, as in Kafka. */
  readonly minInsyncReplicas?: number | undefined;
}

/** What the layout over racks costs. Both fields are absent if the cluster has no racks. */
export interface RackFigures {
  /** What the loss of each rack would cost. */
  readonly rackLosses?: readonly ZoneLoss[];
  /** What uneven racks cost in balance or in spread over racks. It is absent if they cost nothing. */
  readonly rackTrade?: ZoneTrade;
}

interface RackedCluster extends RackOptions {
  readonly listing: Listing;
  readonly brokers: Brokers;
}

/** Returns a function that gives the `min.insync.replicas` of a topic. */
function minimumsIn({ listing, minInsyncReplicas = 1 }: RackedCluster): (topic: string) => number {
  const minimums = new Map(listing.topics.map(({ name, minInSync }) => [name, minInSync]));
  return (topic) => minimums.get(topic) ?? minInsyncReplicas;
}

/**
 * Computes what the loss of each rack would cost. It counts the in-sync replicas, or all replicas if the
 * listing shows no state.
 */
export function computeRackLosses(
  partitions: readonly Partition[],
  cluster: RackedCluster,
): Pick<RackFigures, 'rackLosses'> {
  const { racks } = cluster.brokers;
  if (racks.size === 0) return {};
  const minimumOf = minimumsIn(cluster);
  const losses = new ZoneLosses();
  const rackOf = (id: number): string | null => racks.get(id) ?? null;
  for (const { topic, replicas, state } of partitions)
    losses.add((state?.isr ?? replicas).map(rackOf), minimumOf(topic));
  return { rackLosses: losses.list() };
}

/**
 * Computes what uneven racks cost these partitions under the policy.
 * `levels` and `rackLosses` must describe the same partitions.
 */
export function computeRackTrade(
  partitions: readonly Partition[],
  { levels, rackLosses = [] }: { levels: Levels; rackLosses?: readonly ZoneLoss[] | undefined },
  cluster: RackedCluster,
  policy: RackPolicy,
): Pick<RackFigures, 'rackTrade'> {
  const { brokers } = cluster;
  const minimumOf = minimumsIn(cluster);
  const kinds = Map.groupBy(partitions, ({ topic, replicas }) => `${replicas.length} ${minimumOf(topic)}`);
  const resources = [...kinds].map(([name, own]) => ({
    ...resourceOf(name, own.length, own[0]!.replicas.length),
    minInSync: minimumOf(own[0]!.topic),
  }));
  const copies = new Map(levels.brokers.map((row) => [String(row.id), row.copies]));
  const trade = estimateZoneTrade(
    {
      brokers: brokers.targets.map((id) => toBroker(id, brokers.racks.get(id) ?? null, false)),
      resources,
      policy: { ...DEFAULT_POLICY, zonePolicy: zonePolicyOf(policy, brokers) },
    },
    {
      copiesOn: (id) => copies.get(id) ?? 0,
      onFewerZones: levels.rackViolations?.length ?? 0,
      losses: rackLosses,
    },
    true,
  );
  return trade === null ? {} : { rackTrade: { ...trade, zonePolicy: policy } };
}

/** Returns a note if the loss of some rack would stop the writes of more partitions after a plan. */
export function rackLossNotes(before: readonly ZoneLoss[] = [], after: readonly ZoneLoss[] = []): Note[] {
  const risks = raisedLosses(before, after);
  const names = risks.map(({ zone }) => zone);
  return riskSentences(risks, { zone: 'rack', shard: 'partition', appends: 'writes' }).map((detail) => ({
    code: 'rack_loss',
    detail,
    names,
  }));
}
