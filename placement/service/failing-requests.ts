// Finds the releases that fail their callers' requests, and decides whose rollout halts for that.
import { isServing, releaseOf, type Broker, type WorkerTraffic } from '../model/index.ts';
import { resourcesOf } from './services.ts';

/** A release is judged only after this many requests. */
const LEAST_REQUESTS = 10;
const NEARLY_ALL = 0.9;
/**
 * If another release also fails more than this fraction of its requests, the two probably share the cause.
 */
const SHARED = 0.5;

export interface ServiceRelease {
  readonly resource: string;
  readonly release: string;
}

/** The running workers of one release of a resource, and their last requests. */
interface Release extends ServiceRelease {
  /** When the release's oldest worker registered, cluster time in ms. */
  sinceMs: number;
  requests: number;
  failed: number;
  /**
   * The number of the release's workers that have had requests and are reachable. `unreachable` counts the
   * workers that are not.
   */
  reachable: number;
  unreachable: number;
}

export interface FailingRelease extends Readonly<Release> {
  readonly failsRequests: boolean;
  /**
   * Whether the rollout is halted, so that no further worker of this release becomes ready. That needs
   * another release that does better.
   */
  readonly isHalted: boolean;
}

/** Returns the releases that fail nearly all requests, or most of whose busy workers are unreachable. */
export function failingReleases(
  brokers: Iterable<Broker>,
  traffic: readonly WorkerTraffic[],
): FailingRelease[] {
  if (!traffic.some((each) => each.failed > 0 || each.isUnreachable)) return [];
  const all = sumByRelease(brokers, traffic);
  return all.flatMap((own) => {
    const failsRequests = failsNearlyAll(own);
    if (!failsRequests && !isUnreachable(own)) return [];
    // A release without requests counts as better only if it is the older release, which has given its shards
    // away.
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

/** Returns the releases that run beside an older release of the same resource. */
export function newerReleases(brokers: Iterable<Broker>): ServiceRelease[] {
  const all = sumByRelease(brokers, []);
  return all.filter((own) =>
    all.some(({ resource, sinceMs }) => resource === own.resource && sinceMs < own.sinceMs),
  );
}

function isUnreachable({ reachable, unreachable }: Release): boolean {
  return unreachable > reachable;
}

function sumByRelease(brokers: Iterable<Broker>, traffic: readonly WorkerTraffic[]): Release[] {
  const byWorker = new Map(traffic.map((each) => [each.broker, each]));
  const releases = new Map<string, Release>();
  for (const worker of [...brokers].filter(isServing)) {
    const release = releaseOf(worker);
    const own = byWorker.get(worker.id);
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
