import type { Clock } from '../platform/clock.ts';
import { compareStrings, hasWorkerLabel, splitShard } from '../../placement/model/index.ts';
import type { StateView } from '../state/index.ts';
import { inSlices } from '../platform/slices.ts';
import { perRevisionInSlices } from './per-revision.ts';
import { unservedReason } from './unserved.ts';

/** The state of a resource's shards and copies. */
export interface ReplicationRow {
  /** The resource's key, such as `stream:orders`. */
  readonly resource: string;
  readonly copiesWanted: number;
  readonly copiesHeld: number;
  readonly copiesInSync: number;
  /** How many shards no broker serves, because they are not placed yet or have an `unservedReason`. */
  readonly leaderless: number;
  /** How many of the leaderless shards are only being opened, or are fenced for a hand-over. */
  readonly handingOver: number;
  /** How many shards have fewer in-sync copies than the resource wants. */
  readonly short: number;
}

/** Returns one row per resource, sorted by key. */
export const countReplication = perRevisionInSlices(takeReplication);

async function takeReplication(state: StateView, clock: Clock): Promise<ReplicationRow[]> {
  const wanted = new Map<string, number>();
  const rows = new Map<string, { -readonly [K in keyof ReplicationRow]: ReplicationRow[K] }>();
  const brokers = new Map(state.brokers);
  // Rows are immutable, so these lists show the state as it is now.
  const resources = [...state.resources];
  const assignments = state.assignments.list();
  await inSlices(resources, clock, ([key, resource]) => {
    const { shards, replicationFactor } = resource;
    wanted.set(key, replicationFactor);
    rows.set(key, {
      resource: key,
      copiesWanted: shards * replicationFactor,
      copiesHeld: 0,
      copiesInSync: 0,
      // Every shard counts as leaderless and short until its assignment shows otherwise.
      leaderless: shards,
      handingOver: 0,
      short: shards,
    });
  });
  await inSlices(assignments, clock, (assignment) => {
    const { shard, replicas, inSync } = assignment;
    const key = splitShard(shard).resource;
    const row = rows.get(key);
    if (row === undefined) return;
    row.copiesHeld += replicas.length;
    row.copiesInSync += inSync.length;
    const reason = unservedReason(assignment, brokers.get(assignment.leader));
    if (reason === null) row.leaderless -= 1;
    else if (reason === 'opening' || reason === 'fenced') row.handingOver += 1;
    if (inSync.length >= (wanted.get(key) ?? 0)) row.short -= 1;
  });
  return [...rows.values()].sort((a, b) => compareStrings(a.resource, b.resource));
}

/** Adds up all rows. */
export function sumReplication(
  rows: readonly ReplicationRow[],
): Pick<ReplicationRow, 'leaderless' | 'handingOver' | 'short'> {
  const sum = { leaderless: 0, handingOver: 0, short: 0 };
  for (const row of rows) {
    sum.leaderless += row.leaderless;
    sum.handingOver += row.handingOver;
    sum.short += row.short;
  }
  return sum;
}

/** Counts the shards that have a `minInSync` above 1 and fewer copies in sync, also by resource. */
export const countBelowMinInSync = perRevisionInSlices(async (state, clock) => {
  const below = { count: 0, byResource: new Map<string, number>() };
  const demanding = [...state.resources].filter(([, { minInSync = 1 }]) => minInSync > 1);
  const needed = new Map(demanding.map(([key, { minInSync }]) => [key, minInSync]));
  await inSlices(needed.size === 0 ? [] : state.assignments.list(), clock, ({ shard, inSync }) => {
    const { resource } = splitShard(shard);
    if (inSync.length >= (needed.get(resource) ?? 0)) return;
    below.byResource.set(resource, (below.byResource.get(resource) ?? 0) + 1);
    below.count++;
  });
  return below;
});

/** Returns the rows of the resources that lack copies. Workers keep no records, so their resources never do. */
export function lackingCopies({ resources }: StateView, rows: readonly ReplicationRow[]): ReplicationRow[] {
  return rows.filter(
    ({ resource, short }) => short > 0 && !hasWorkerLabel(resources.get(resource)?.constraints?.brokers),
  );
}
