import { namedResources, workerLabel } from '../../placement/model/broker/workers.ts';
import { isService, resourceKey, type Resource } from '../../placement/model/index.ts';

export const SHARD_COUNT_ADVICE =
  'For another number, stop its workers and delete it (docs/guides/services.md#change-the-number-of-shards)';

/**
 * Returns why a change to a resource for workers is invalid, or `null`. Its number of shards cannot change,
 * since workers map keys by that number, and two of them could own one key meanwhile.
 */
export function workerResourceProblem(before: Resource | null, after: Resource): string | null {
  const was = before !== null && isService(before);
  if (!was && !isService(after)) return null;
  const key = resourceKey(after);
  if (before !== null && !was) return `${key} was not created for workers: create another with --workers`;
  if (before !== null && before.shards !== after.shards)
    return `${key} is for workers, so its ${before.shards} shards cannot change in place. ${SHARD_COUNT_ADVICE}`;
  if (after.durable || after.replicationFactor > 1)
    return `${key} is for workers, which keep no copies: it needs durable: false and replicationFactor: 1`;
  const [named, other] = namedResources(after.constraints?.brokers);
  if (named?.resource === key && named.shards === String(after.shards) && other === undefined) return null;
  const label = Object.entries(workerLabel(key, after.shards)).flat().join('=');
  return `${key} is for workers, so its constraints must require ${label}, and no other label of workers`;
}
