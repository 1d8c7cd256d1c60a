// Finds the releases that fail their callers' requests, and decides whose rollout halts for that.
import { dampingCause, isServing, releaseOf, type Broker, type WorkerTraffic } from '../model/index.ts';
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
  /** Whether one of its workers is damped because the rollout has halted for its requests. */
  isDamped: boolean;
}

export interface FailingRelease extends Readonly<Release> {
  readonly failsRequests: boolean;
  /**
   * Whether the rollout is halted, so that no further worker of this release becomes ready. That needs
   * another release that does better.
   */
  readonly isHalted: boolean;
}

/**
 * Returns the releases that fail nearly all requests, or most of whose busy workers are unreachable. A release that has halted
 * is listed until its requests succeed, because silence shows nothing.
 */
export function failingReleases(
  brokers: Iterable<Broker>,
  traffic: readonly WorkerTraffic[],
): FailingRelease[] {
  const rows = [...brokers];
  if (!traffic.some((each) => each.failed > 0 || each.isUnreachable) && !rows.some(isDampedByHalt)) return [];
  const all = sumByRelease(rows, traffic);
  return all.flatMap((own) => {
    const failsRequests = failsNearlyAll(own);
    if (!failsRequests && !isUnreachable(own) && (!own.isDamped || succeeds(own))) return [];
    const others = all.filter((other) => other !== own && other.resource === own.resource);
    const working = others.filter(
      (other) => other.failed <= SHARED * other.requests && !isUnreachable(other),
    );
    // A halt begins beside a release that does better. One without requests counts only if it is the older release, which
    // has given its shards away.
    const begins = working.some((other) => other.requests > 0 || other.sinceMs < own.sinceMs);
    // A fault that all share ends no halt either. But if only the others fail now, the cause was the shard that has gone back.
    const lasts = own.isDamped && (failsRequests ? others : working).length > 0;
    return { ...own, failsRequests, isHalted: begins || lasts };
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

/** Whether all its last requests have succeeded, or so many that it would not be judged failing even if the next ones failed. */
function succeeds({ requests, failed }: Release): boolean {
  if (requests > 0 && failed === 0) return true;
  const missing = Math.max(0, LEAST_REQUESTS - requests);
  return !failsNearlyAll({ requests: requests + missing, failed: failed + missing });
}

function isDampedByHalt(worker: Broker): boolean {
  return dampingCause(worker) === 'halt';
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
        isDamped: false,
      };
      releases.set(key, sum);
      sum.sinceMs = Math.min(sum.sinceMs, worker.registeredAtMs);
      sum.isDamped ||= isDampedByHalt(worker);
      if (own === undefined) continue;
      sum.requests += own.requests;
      sum.failed += own.failed;
      sum[own.isUnreachable ? 'unreachable' : 'reachable']++;
    }
  }
  return [...releases.values()];
}
