import { namedResources } from '../../placement/model/broker/workers.ts';
import {
  compareShards,
  compareStrings,
  hasDeparted,
  hasWorkerLabel,
  isFailing,
  isServing,
  splitShard,
} from '../../placement/model/index.ts';
import { inSlices } from '../platform/slices.ts';
import { perRevisionInSlices } from './per-revision.ts';

/** The state of a resource whose shards go to workers. */
export interface ServiceRow {
  readonly resource: string;
  /** How many of its workers run. */
  readonly workers: number;
  /** The workers that are down without a clean stop, and are still named as owners. */
  readonly crashed: readonly string[];
  /** No worker runs, and that is not because one has crashed. */
  readonly isScaledToZero: boolean;
  /** The shards that nobody serves because their handler fails, each with the workers on which it has failed. */
  readonly failing: readonly { readonly shard: string; readonly on: readonly string[] }[];
}

/** Returns a row for each resource of workers, sorted by key. */
export const listServices = perRevisionInSlices(async (state, clock): Promise<ServiceRow[]> => {
  const keys = [...state.resources].flatMap(([key, { constraints }]) =>
    hasWorkerLabel(constraints?.brokers) ? [key] : [],
  );
  const tallies = new Map(
    keys.map((key) => [
      key,
      { workers: 0, crashed: [] as string[], failing: [] as ServiceRow['failing'][number][] },
    ]),
  );
  for (const worker of state.brokers.values()) {
    for (const tally of namedResources(worker.labels).flatMap(
      ({ resource }) => tallies.get(resource) ?? [],
    )) {
      if (isServing(worker)) tally.workers++;
      else if (!hasDeparted(worker) && state.copies.has(worker.id)) tally.crashed.push(worker.id);
    }
  }
  await inSlices(keys.length === 0 ? [] : state.assignments.list(), clock, (row) => {
    if (row.failed === undefined || !isFailing(row) || !isServing(state.brokers.get(row.leader))) return;
    tallies.get(splitShard(row.shard).resource)?.failing.push({ shard: row.shard, on: row.failed.on });
  });
  return [...tallies]
    .sort(([a], [b]) => compareStrings(a, b))
    .map(([resource, { workers, crashed, failing }]) => ({
      resource,
      workers,
      crashed: crashed.sort(compareStrings),
      isScaledToZero: workers + crashed.length === 0,
      failing: failing.sort((a, b) => compareShards(a.shard, b.shard)),
    }));
});
