import { FAILED_KEYS } from '../../../../placement/service/failed-keys.ts';

/**
 * Returns a shard that the cluster's experiment can move in place of `last`, if that one has values to save. A worker that
 * cannot load can rarely save, so such a move would be called off. The other shard must have at least half as many failed
 * keys, because one with only a stray bad key would work on its new owner, and get a sound worker blamed.
 *
 * @param failures - the keys that have failed in a row, the oldest first
 * @param last - the shard of the last failure
 */
export function findEmptyShard(
  failures: readonly { readonly shard: number }[],
  last: number,
  hasUnsaved: (shard: number) => boolean,
): number | undefined {
  if (failures.length < FAILED_KEYS.many || !hasUnsaved(last)) return undefined;
  const counts = new Map<number, number>();
  for (const { shard } of failures.toReversed()) counts.set(shard, (counts.get(shard) ?? 0) + 1);
  const least = (counts.get(last) ?? 0) / 2;
  return [...counts].find(([shard, count]) => count >= least && !hasUnsaved(shard))?.[0];
}
