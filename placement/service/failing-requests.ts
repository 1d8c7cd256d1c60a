// Which releases fail their callers, and whose rollout halts for that.
import { isServing, releaseOf, type Broker, type WorkerTraffic } from '../model/index.ts';
import { resourcesOf } from './services.ts';

/** Fewer requests say nothing about a release. */
const LEAST_REQUESTS = 10;
const NEARLY_ALL = 0.9;
/** Another release that fails this part of its requests shares the cause. */
const SHARED = 0.5;

export interface ServiceRelease {
  readonly resource: string;
  readonly release: string;
}

/** The running workers of one release of a resource, and their last requests. */
interface Release extends ServiceRelease {
  /** When its oldest worker registered, cluster time in ms. */
  sinceMs: number;
  requests: number;
  failed: number;
  /** Its workers that have had requests and are reachable, and those that are unreachable. */
  reachable: number;
  unreachable: number;
}

export interface FailingRelease extends Readonly<Release> {
  readonly failsRequests: boolean;
  /** Another release does better, so no further worker of this one becomes ready. */
  readonly isHalted: boolean;
}

/** Returns the releases that fail nearly all requests, or most of whose busy workers are unreachable. */
export function failingReleases(
  brokers: Iterable<Broker>,
  traffic: readonly WorkerTraffic[],
): FailingRelease[] {
  if (!traffic.some((each) => each.failed > 0 || each.isUnreachable)) return [];
  const all = releasesOf(brokers, traffic);
  return all.flatMap((own) => {
    const failsRequests = failsNearlyAll(own);
    if (!failsRequests && !isUnreachable(own)) return [];
    // A release without requests counts only if it is the older one, which has given its shards away.
    const doesBetter = (other: Release): boolean =>
      other.resource === own.resource &&
      (other.requests > 0 || other.sinceMs < own.sinceMs) &&
      other.failed <= SHARED * other.requests &&
      !isUnreachable(other);
    return { ...own, failsRequests, isHalted: all.some(doesBetter) };
  });
}

export function failsNearlyAll({ requests, failed }: Pick<WorkerTraffic, 'requests' | 'failed'>): boolean {
  return requests >= LEAST_REQUESTS && failed >= NEARLY_ALL * requests;
}

/** Returns the releases that run beside an older one. */
export function newerReleases(brokers: Iterable<Broker>): ServiceRelease[] {
  const all = releasesOf(brokers, []);
  return all.filter((own) =>
    all.some(({ resource, sinceMs }) => resource === own.resource && sinceMs < own.sinceMs),
  );
}

function isUnreachable({ reachable, unreachable }: Release): boolean {
  return unreachable > reachable;
}

function releasesOf(brokers: Iterable<Broker>, traffic: readonly WorkerTraffic[]): Release[] {
  const byWorker = new Map(traffic.map((each) => [each.broker, each]));
  const releases = new Map<string, Release>();
  for (const worker of [...brokers].filter(isServing)) {
    const [release, own] = [releaseOf(worker), byWorker.get(worker.id)];
    for (const resource of resourcesOf(worker)) {
      const key = `${resource} ${release}`;
      const sum = releases.get(key) ?? {
        resource,
        release,
        sinceMs: Infinity,
        requests: 0,
        failed: 0,
        reachable: 0,
        unreachable: 0,
      };
      releases.set(key, sum);
      sum.sinceMs = Math.min(sum.sinceMs, worker.registeredAtMs);
      if (own === undefined) continue;
      sum.requests += own.requests;
      sum.failed += own.failed;
      sum[own.isUnreachable ? 'unreachable' : 'reachable']++;
    }
  }
  return [...releases.values()];
}
