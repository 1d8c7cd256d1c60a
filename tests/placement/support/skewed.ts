import type { Assignment, ClusterFile, Policy, Resource } from '../../../placement/index.ts';
import { layout } from '../../../placement/layout/index.ts';
import { dice } from './random-cluster.ts';
import { assignment, broker, clusterOf, resource, snapshot } from './rows.ts';

/** Brokers, streams, shards in each, and the skew. Then the ratio that must be reached, and with how many hand-overs at most. */
export const SKEWS = [
  { brokers: 3, streams: 5, shards: 12, skew: 1, ratio: 1.02, handOvers: 4 },
  { brokers: 6, streams: 20, shards: 24, skew: 1, ratio: 1.04, handOvers: 12 },
  { brokers: 12, streams: 40, shards: 48, skew: 0.8, ratio: 1.04, handOvers: 26 },
  { brokers: 12, streams: 40, shards: 48, skew: 1.1, ratio: 1.05, handOvers: 100 },
  { brokers: 30, streams: 100, shards: 60, skew: 0.8, ratio: 1.05, handOvers: 200 },
  // One shard is hotter than a broker's share. Most of the hand-overs level the other 29 brokers.
  { brokers: 30, streams: 100, shards: 60, skew: 1, ratio: 1.2, handOvers: 750 },
] as const;

/** A cluster in three zones that is level by count, with three copies of each shard. */
export function levelCluster(
  size: { readonly brokers: number; readonly streams: number; readonly shards: number },
  policy: Partial<Policy> = {},
  settings: Partial<Resource> = {},
): ClusterFile {
  const brokers = Array.from({ length: size.brokers }, (_, b) => broker(`b${b + 1}`, { zone: `z${b % 3}` }));
  const resources = Array.from({ length: size.streams }, (_, r) =>
    resource(`s${r}`, size.shards, { replicationFactor: 3, ...settings }),
  );
  const { aims } = layout(snapshot({ brokers, resources }));
  const assignments = aims.map(({ shard, replicas }) => assignment(shard, replicas));
  const slots = { maxConcurrentHandovers: 1_000, maxConcurrentMoves: 1_000 };
  return clusterOf({ brokers, resources, assignments, policy: { ...slots, ...policy } });
}

/** Gives the i-th shard, in a random order, a value in proportion to 1 / (i + 3)^skew. */
export function skewed(
  file: ClusterFile,
  field: 'load' | 'sizeBytes',
  { skew, seed }: { skew: number; seed: number },
): ClusterFile {
  const roll = dice(2 * seed);
  const order = [...file.assignments.keys()];
  for (let i = order.length - 1; i > 0; i--) {
    const j = roll(i + 1);
    [order[i], order[j]] = [order[j]!, order[i]!];
  }
  const scale = field === 'load' ? 1e6 : 1e11;
  const assignments = file.assignments.map((row, s): Assignment => ({
    ...row,
    [field]: Math.round(scale / ((order[s] ?? 0) + 3) ** skew),
  }));
  return { ...file, assignments };
}

/** Counts the shards that a layout moves, and those that the next layout moves once the first is done. */
export function movesOfTwoLayouts(file: ClusterFile): { first: number; second: number } {
  const aims = new Map(layout(snapshot(file)).aims.map((aim) => [aim.shard, aim]));
  const assignments = file.assignments.map((row): Assignment => {
    const { leader, replicas } = aims.get(row.shard) ?? row;
    return { ...row, leader, replicas, inSync: replicas };
  });
  return { first: aims.size, second: layout(snapshot({ ...file, assignments })).aims.length };
}
