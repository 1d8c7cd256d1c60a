import { isServing, type Broker } from '../../placement/model/index.ts';

/**
 * Counts the recent crashes and failures of some workers, including those that are gone. A worker inherits the times
 * of the one whose place it takes, so only the last worker of each such line counts.
 */
export function countCrashes(workers: readonly Broker[]): number {
  const inherited = new Set(
    workers.flatMap((row) => (isServing(row) ? (row.downsAtMs ?? []) : (row.downsAtMs?.slice(0, -1) ?? []))),
  );
  return workers
    .filter((row) => isServing(row) || !inherited.has(row.downsAtMs?.at(-1) ?? NaN))
    .reduce((sum, { downsAtMs = [] }) => sum + downsAtMs.length, 0);
}
