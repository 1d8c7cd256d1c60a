// Distinguishes a worker whose store is too slow from a rush of loads, and from a store that is slow for all workers.
//
// In all three scenes the values come, but only after their time limit. A peer *outpaces* such a worker if a whole load takes it
// less time than the worker's store needs, not counting the wait for a connection. Unless its peers outpace the worker, every
// value that it reports counts as a success. The worker itself leaves some out: see `KeyLoadTracker`.
import type { Broker, WorkerKeyLoads } from '../model/index.ts';
import { hasLoaded, keepsFailing } from './failing-key-loads.ts';

/** A peer must be this many times as quick, so that noise decides nothing. */
const QUICKER = 1.5;
/** Overdue loads throw nothing, so reports give this text as their error. */
export const OVERDUE_ERROR = 'loads return only after their time limit';

/** @param meanMs - how long the loads of the peer take. A peer that has loaded no key outpaces nobody */
export function isOutpaced({ overdue }: WorkerKeyLoads, meanMs = Infinity): boolean {
  return overdue !== undefined && QUICKER * meanMs < overdue.needsMs;
}

/** Whether this worker has overdue values, and a peer's loads take about as long as its own, with all their waiting. */
export function isAsSlow({ overdue, meanMs = Infinity }: WorkerKeyLoads, peerMs = 0): boolean {
  return overdue !== undefined && QUICKER * peerMs >= meanMs;
}

/**
 * Returns the reports, in which the overdue values of a worker count as failed loads if at least half of its peers outpace it.
 * If it has had no other values, it has then not loaded a key, so that a release with very slow loads stays halted.
 */
export function failOutpacedKeyLoads(
  all: readonly WorkerKeyLoads[],
  brokers: ReadonlyMap<string, Broker>,
  nowMs: number,
): WorkerKeyLoads[] {
  const [ofPeers, ofPunctual] = [perResource(all, medianOfPeers), perResource(all, medianOfPunctual)];
  return all.map((own) => {
    const { overdue, quickestMs, resource } = own;
    const hasNewFailures = overdue !== undefined && !keepsFailing(own, nowMs);
    if (
      quickestMs !== undefined &&
      countsAsNeverLoaded(quickestMs, ofPunctual(resource), brokers.get(own.broker))
    )
      return { ...(hasNewFailures ? asFailing(own, overdue) : own), loadedAtMs: [] };
    return hasNewFailures && isOutpaced(own, ofPeers(resource)) ? asFailing(own, overdue) : own;
  });
}

/**
 * Whether a worker with only overdue values counts as one that has never loaded a key. It does if its punctual peers are much quicker.
 * Once it has been damped or down, their times no longer matter, since one pause of the store would end the halt of its release.
 */
function countsAsNeverLoaded(
  quickestMs: number,
  peersMs: number | undefined,
  worker: Broker | undefined,
): boolean {
  return peersMs !== undefined && (worker?.downsAtMs !== undefined || QUICKER * peersMs < quickestMs);
}

/** Returns a function that finds a time among the workers of a resource that have loaded a key, once for each resource. */
function perResource(
  all: readonly WorkerKeyLoads[],
  find: (loaded: readonly WorkerKeyLoads[]) => number | undefined,
): (resource: string) => number | undefined {
  const found = new Map<string, number | undefined>();
  return (resource) => {
    if (!found.has(resource))
      found.set(resource, find(all.filter((loads) => loads.resource === resource && hasLoaded(loads))));
    return found.get(resource);
  };
}

/** Returns the median time of the punctual workers' last loads, ms. A worker is punctual if it has ever kept the time limit. */
function medianOfPunctual(loaded: readonly WorkerKeyLoads[]): number | undefined {
  const punctual = loaded.filter(({ quickestMs }) => quickestMs === undefined);
  const times = punctual.map(({ tookMs }) => tookMs).sort((a, b) => a - b);
  return times[Math.ceil(times.length / 2) - 1];
}

/** Returns the time for a load that at least half of a slow worker's peers achieve, ms. */
function medianOfPeers(loaded: readonly WorkerKeyLoads[]): number | undefined {
  const sinceMs = Math.min(...loaded.map(({ overdue }) => overdue?.firstAtMs ?? Infinity));
  // The time of an idle peer may be from before the store became slow. It only serves to begin an experiment.
  const busy = loaded.filter(
    ({ overdue, loadedAtMs }) => overdue !== undefined || loadedAtMs.at(-1)! > sinceMs,
  );
  const times = (busy.length > 1 ? busy : loaded).map(({ meanMs }) => meanMs!).sort((a, b) => a - b);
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
    error: OVERDUE_ERROR,
    failsCallers: true,
  };
  return { ...own, failed, isOnlySlow: true };
}
