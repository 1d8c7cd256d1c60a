import { isServing, type Broker } from '../../placement/model/index.ts';

/**
 * Counts the recent crashes and failures of some workers, including those that are gone. A worker inherits the times
 * of the one whose place it takes, so only the last worker of each such line counts.
 */
export function countCrashes(workers: readonly Broker[]): number {
  // Workers that die together have equal times, so each heir stands for only one of them.
  const inherited = workers.flatMap(
    (row) => (isLost(row) ? row.downsAtMs?.slice(0, -1) : row.downsAtMs) ?? [],
  );
  let crashes = 0;
  for (const row of workers) {
    const heir = isLost(row) ? inherited.indexOf(row.downsAtMs?.at(-1) ?? NaN) : -1;
    if (heir === -1) crashes += row.downsAtMs?.length ?? 0;
    else inherited.splice(heir, 1);
  }
  return crashes;
}

/** An evicted worker counts too, since operators evict those that have crashed. */
function isLost(worker: Broker): boolean {
  return !isServing(worker) && worker.shutdown !== 'stopped';
}
