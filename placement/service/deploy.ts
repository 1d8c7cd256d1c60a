import { hasDeparted } from '../model/broker/shutdown.ts';
import { isServing, type Broker } from '../model/broker/broker.ts';
import { releaseOf } from '../model/broker/traits.ts';
import { compareStrings } from '../model/fields/order.ts';
import { TIMES } from './times.ts';

/** A worker that left within this many times the policy's `settleMs` is a sign of a deploy. */
const DEPLOY_SETTLES = 3;
/**
 * Each worker that has left recently makes a join wait longer by this fraction of the policy's `settleMs`, up
 * to the whole `settleMs`.
 */
const WAIT_PER_DEPARTURE = 0.2;

/**
 * A deploy, in which workers of `release` replace the other workers. Shards go only to workers of that
 * release, and moves for balance wait.
 */
export interface Deploy {
  readonly release: string;
  /** When the deploy ends unless the release replaces another worker, cluster time in ms. */
  readonly endsAtMs: number;
}

/** When the workers of one release have come and gone, cluster time in ms; 0 for never. */
interface Times {
  readonly release: string;
  /**
   * The first join among the workers that can take shards. Damped and untried workers do not count, here or
   * in `lastJoinMs`.
   */
  firstJoinMs: number;
  lastJoinMs: number;
  lastStopMs: number;
}

/**
 * Returns the deploy that is under way, or `null`. A deploy goes towards the release that appeared last,
 * unless that release is being stopped, as in a rollback. So an old worker that restarts, or that an
 * autoscaler adds, does not reverse the deploy.
 *
 * @param workers - the rows of a resource's workers, including the workers that are gone
 */
export function deployAmong(workers: readonly Broker[], nowMs: number): Deploy | null {
  const serving = workers.filter(
    (worker) => isServing(worker) && (worker.untried ?? worker.shutdown) === undefined,
  );
  if (serving.every((worker) => releaseOf(worker) === releaseOf(serving[0]))) return null;
  const shrankAtMs = ({ lastStopMs, lastJoinMs }: Times): number =>
    lastStopMs > lastJoinMs ? lastStopMs : 0;
  const times = collectReleaseTimes(workers, nowMs);
  const [newest] = times
    .filter(({ lastJoinMs }) => lastJoinMs > 0)
    .sort(
      (a, b) =>
        shrankAtMs(a) - shrankAtMs(b) ||
        b.firstJoinMs - a.firstJoinMs ||
        compareStrings(a.release, b.release),
    );
  // The export of a cluster at rest has no time, which reads as 0. Such a cluster has no deploy.
  if (newest === undefined || nowMs === 0) return null;
  // Only the replacement of old workers prolongs a deploy. A second Kubernetes Deployment that merely grows
  // replaces no worker.
  const lastStopMs = Math.max(
    ...times.map((each) => (each === newest ? 0 : each.lastStopMs)),
    ...serving.map(({ redeployed, registeredAtMs }) => (redeployed === true ? registeredAtMs : 0)),
  );
  if (haveStartedTogether(times, lastStopMs)) return null;
  const endsAtMs = Math.max(newest.firstJoinMs, Math.min(newest.lastJoinMs, lastStopMs)) + TIMES.canaryMs;
  return nowMs < endsAtMs ? { release: newest.release, endsAtMs } : null;
}

/**
 * Whether the releases have started at about the same time, as two Kubernetes Deployments of one service do.
 * Neither release then replaces the other.
 */
function haveStartedTogether(times: readonly Times[], lastStopMs: number): boolean {
  const lastStartMs = Math.max(...times.map(({ firstJoinMs }) => firstJoinMs));
  return times.every(
    ({ firstJoinMs, lastJoinMs }) =>
      lastStopMs < firstJoinMs &&
      lastStartMs - firstJoinMs < TIMES.togetherMs &&
      lastStartMs - lastJoinMs < TIMES.stillJoiningMs,
  );
}

function collectReleaseTimes(workers: readonly Broker[], nowMs: number): Times[] {
  const byRelease = new Map<string, Times>();
  for (const worker of workers) {
    const { registeredAtMs, downSinceMs, shutdown, drain, damping, untried } = worker;
    const release = releaseOf(worker);
    const times = byRelease.get(release) ?? { release, firstJoinMs: Infinity, lastJoinMs: 0, lastStopMs: 0 };
    byRelease.set(release, times);
    if (shutdown !== undefined || hasDeparted(worker))
      times.lastStopMs = Math.max(times.lastStopMs, downSinceMs ?? nowMs);
    else if (isServing(worker) && !drain && (damping ?? untried) === undefined) {
      times.firstJoinMs = Math.min(times.firstJoinMs, registeredAtMs);
      times.lastJoinMs = Math.max(times.lastJoinMs, registeredAtMs);
    }
  }
  return [...byRelease.values()];
}

interface Join {
  readonly nowMs: number;
  /**
   * The shortest wait, which is the resource's settle time. `mostMs` is the longest wait, which is the
   * policy's settle time.
   */
  readonly leastMs: number;
  readonly mostMs: number;
  /**
   * Whether the worker has returned under its old id. Such a replacement leaves no departed row, so only its
   * registration shows it.
   */
  readonly isReturn: boolean;
}

/**
 * Returns how long balance waits after a worker has joined, ms. If all workers state the same release, only
 * recent departures reveal a deploy. In a deploy the next old worker will stop soon, and the new worker
 * should get that worker's shards.
 */
export function joinWaitMs(workers: readonly Broker[], { nowMs, leastMs, mostMs, isReturn }: Join): number {
  const sinceMs = nowMs - DEPLOY_SETTLES * mostMs;
  const replaced = workers.filter((worker) =>
    isServing(worker)
      ? isReturn && worker.incarnation > 1 && worker.registeredAtMs > sinceMs
      : (worker.downSinceMs ?? -Infinity) > sinceMs,
  );
  return Math.min(mostMs, leastMs + Math.ceil(replaced.length * WAIT_PER_DEPARTURE * mostMs));
}

/** Whether the departed worker was the last of its release, while another release is running. */
export function endsDeploy(gone: Broker, workers: readonly Broker[]): boolean {
  const releases = workers.filter(isServing).map(releaseOf);
  return releases.length > 0 && !releases.includes(releaseOf(gone));
}

/** Whether a deploy is about to replace this worker. */
export function isReplacedBy(deploy: Deploy | null, worker: Broker | undefined): boolean {
  return deploy !== null && releaseOf(worker) !== deploy.release;
}
