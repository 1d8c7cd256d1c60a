import { compareStrings, resourceKey, splitShard, type Resource } from '../../placement/model/index.ts';
import { firstOf, MAX_BROKERS, type ClusterRows } from '../command/index.ts';
import type { ClusterState } from '../state/index.ts';
import { MAX_LISTED, refuse, type Outcome, type Sliced } from './outcome.ts';

/**
 * Returns the keys of the resources that may have records: a copy is on a broker whose process or store is known. Only
 * the cluster knows which of their copies are in sync now, so a file must not replace their rows.
 */
export function* resourcesWithRecords(state: ClusterState): Sliced<Set<string>> {
  const keys = new Set<string>();
  const isKnown = (id: string): boolean => {
    const broker = state.brokers.get(id);
    return broker !== undefined && (!broker.imported || broker.storeId !== null);
  };
  for (const { shard, replicas } of state.assignments.list()) {
    if (replicas.some(isKnown)) keys.add(splitShard(shard).resource);
    yield;
  }
  return keys;
}

/** Refuses a file that has no place for all records of the `kept` resources, or for the brokers that stay. */
export function keptProblem(
  state: ClusterState,
  kept: ReadonlySet<string>,
  file: ClusterRows,
): Outcome | null {
  if (kept.size === 0) return null;
  const given = new Map(file.resources.map((row) => [resourceKey(row), row]));
  const lost = [...state.resources]
    .filter(([key, row]) => kept.has(key) && !covers(given.get(key), row))
    .map(([key]) => key)
    .sort(compareStrings);
  if (lost.length > 0) {
    return refuse(
      'refused',
      `the import would delete records of ${firstOf(lost, MAX_LISTED)}: the file must have each with the same name, id and durability, ` +
        'and no fewer shards. Export again, delete them first, or give --discard-records to delete all records',
    );
  }
  const brokers = state.brokers.size + file.brokers.filter(({ id }) => !state.brokers.has(id)).length;
  if (brokers <= MAX_BROKERS) return null;
  return refuse(
    'limit_exceeded',
    `the cluster and the file have ${brokers} brokers together, at most ${MAX_BROKERS} are allowed`,
  );
}

function covers(given: Resource | undefined, { id, durable, shards }: Resource): boolean {
  return given !== undefined && given.id === id && given.durable === durable && given.shards >= shards;
}
