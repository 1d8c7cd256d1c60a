import { addTo, compareStrings, isService, splitShard } from '../../placement/model/index.ts';
import { mapInSlices } from '../platform/slices.ts';
import type { AssignmentRow, ResourceRow, StateView } from '../state/index.ts';
import { copiesInSync } from './in-sync.ts';
import { perRevision } from './per-revision.ts';
import { runningCount, type Rows } from './running-count.ts';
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
  /** How many of the short shards lack no record on any copy, since only a broker is down. It is absent if there are none. */
  readonly shortButComplete?: number;
}

/** Returns the row of a resource without assignments, in which every shard is leaderless and short. */
function unplacedRow(resource: string, { shards, replicationFactor }: ResourceRow): ReplicationRow {
  const copiesWanted = shards * replicationFactor;
  return {
    resource,
    copiesWanted,
    copiesHeld: 0,
    copiesInSync: 0,
    leaderless: shards,
    handingOver: 0,
    short: shards,
  };
}

class ReplicationCount {
  /** The rows of the resources that have assignments. Readers keep them, so a change makes a new row. */
  readonly byResource = new Map<string, ReplicationRow>();
  /** The keys of the resources at the last reading. */
  #order: readonly string[] = [];

  count(assignment: AssignmentRow, by: 1 | -1, { resources, brokers }: Rows): void {
    const { shard, leader, replicas } = assignment;
    const inSync = copiesInSync(assignment, brokers);
    const key = splitShard(shard).resource;
    const resource = resources.get(key);
    if (resource === undefined) return;
    const row = this.byResource.get(key) ?? unplacedRow(key, resource);
    const reason = unservedReason(assignment, brokers.get(leader));
    const wanted = resource.replicationFactor;
    const shortButComplete =
      (row.shortButComplete ?? 0) + by * Number(inSync.length < wanted && assignment.inSync.length >= wanted);
    const next: ReplicationRow = {
      resource: key,
      copiesWanted: row.copiesWanted,
      copiesHeld: row.copiesHeld + by * replicas.length,
      copiesInSync: row.copiesInSync + by * inSync.length,
      leaderless: row.leaderless - by * Number(reason === null),
      handingOver: row.handingOver + by * Number(reason === 'opening' || reason === 'fenced'),
      short: row.short - by * Number(inSync.length >= wanted),
      ...(shortButComplete !== 0 && { shortButComplete }),
    };
    if (next.copiesHeld === 0) this.byResource.delete(key);
    else this.byResource.set(key, next);
  }

  /** Returns the sorted keys of the resources. It starts from the last order, which makes sorting cheap. */
  keysOf(resources: Rows['resources']): readonly string[] {
    const kept = this.#order.filter((key) => resources.has(key));
    if (kept.length === resources.size) return (this.#order = kept);
    return (this.#order = [...new Set([...kept, ...resources.keys()])].sort(compareStrings));
  }
}

const runningReplication = runningCount(() => new ReplicationCount());

/** Returns one row per resource, sorted by key. */
export const countReplication = perRevision((state, clock): Promise<ReplicationRow[]> =>
  runningReplication(state, clock, (kept, { resources }) =>
    mapInSlices(
      kept.keysOf(resources),
      clock,
      (key) => kept.byResource.get(key) ?? unplacedRow(key, resources.get(key)!),
    ),
  ),
);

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

const runningBelowMinInSync = runningCount(() => {
  const byResource = new Map<string, number>();
  return {
    byResource,
    count(row, by, { resources, brokers }) {
      const { resource } = splitShard(row.shard);
      const needed = resources.get(resource)?.minInSync ?? 1;
      if (needed > 1 && copiesInSync(row, brokers).length < needed) addTo(byResource, resource, by);
    },
  };
});

/** Counts the shards that have a `minInSync` above 1 and fewer copies in sync, also by resource. */
export const countBelowMinInSync = perRevision((state, clock) =>
  runningBelowMinInSync(state, clock, ({ byResource }) => ({
    count: byResource.values().reduce((sum, shards) => sum + shards, 0),
    byResource: new Map(byResource),
  })),
);

/** Returns the rows of the resources that lack copies. Workers keep no records, so their resources never do. */
export function lackingCopies({ resources }: StateView, rows: readonly ReplicationRow[]): ReplicationRow[] {
  return rows.filter(({ resource, short }) => short > 0 && !isService(resources.get(resource) ?? {}));
}
