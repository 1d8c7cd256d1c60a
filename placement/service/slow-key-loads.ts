// Distinguishes a worker whose store is too slow from a rush of loads, and from a store that is slow for all workers.
//
// In all three scenes the values come, but only after their time limit. A peer *outpaces* such a worker if a whole load takes it
// less time than the worker's store needs, not counting the wait for a connection. Unless its peers outpace the worker, a late
// value counts as a success.
import type { WorkerKeyLoads } from '../model/index.ts';
import { keepsFailing } from './failing-key-loads.ts';

/** A peer must be this many times as quick, so that noise decides nothing. */
const QUICKER = 1.5;

/** @param meanMs - how long the loads of the peer take. A peer that does not say outpaces nobody */
export function isOutpaced({ overdue }: WorkerKeyLoads, meanMs = Infinity): boolean {
  return overdue !== undefined && QUICKER * meanMs < overdue.needsMs;
}

/** Returns the reports, in which the overdue values of a worker count as failed loads if at least half of its peers outpace it. */
export function failOutpacedKeyLoads(all: readonly WorkerKeyLoads[], nowMs: number): WorkerKeyLoads[] {
  const medians = new Map<string, number | undefined>();
  return all.map((own) => {
    const { overdue, resource } = own;
    if (overdue === undefined || keepsFailing(own, nowMs)) return own;
    if (!medians.has(resource)) medians.set(resource, medianOfPeers(all, resource));
    return isOutpaced(own, medians.get(resource)) ? asFailing(own, overdue) : own;
  });
}

/** Returns the time for a load that at least half of a slow worker's peers achieve, ms. */
function medianOfPeers(all: readonly WorkerKeyLoads[], resource: string): number | undefined {
  const timed = all.filter((loads) => loads.resource === resource && loads.meanMs !== undefined);
  const sinceMs = Math.min(...timed.map(({ overdue }) => overdue?.firstAtMs ?? Infinity));
  // The time of an idle peer may be from before the store became slow. It only serves to begin an experiment.
  const busy = timed.filter(
    ({ overdue, loadedAtMs }) => overdue !== undefined || loadedAtMs.at(-1)! > sinceMs,
  );
  const times = (busy.length > 1 ? busy : timed).map(({ meanMs }) => meanMs!).sort((a, b) => a - b);
  // The slow worker is among the times, at their upper end.
  return times[Math.floor(times.length / 2) - 1];
}

function asFailing(own: WorkerKeyLoads, overdue: NonNullable<WorkerKeyLoads['overdue']>): WorkerKeyLoads {
  const failed = {
    ...own.failed,
    shard: overdue.shard,
    // The loads that are late and still open count too, since a very slow store returns few values.
    keys: overdue.keys + (own.failed?.certain?.keys ?? 0),
    firstAtMs: overdue.firstAtMs,
    atMs: Math.max(own.failed?.atMs ?? 0, ...own.loadedAtMs),
    error: 'loads return only after their time limit',
    failsCallers: true,
  };
  return { ...own, failed, isOnlySlow: true };
}
