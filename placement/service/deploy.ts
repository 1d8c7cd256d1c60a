import { hasDeparted } from '../model/broker/shutdown.ts';
import { isServing, type Broker } from '../model/broker/broker.ts';
import { releaseOf } from '../model/broker/traits.ts';
import { compareStrings } from '../model/fields/order.ts';
import { TIMES } from './times.ts';

/** A worker that left within this many times the policy's `settleMs` is a sign of a deploy. */
const DEPLOY_SETTLES = 3;
/** Each such worker makes a join wait this part of the policy's `settleMs` longer, up to all of it. */
const WAIT_PER_DEPARTURE = 0.2;

/** Workers of one release are taking the place of others. Shards go only to these, and moves for balance wait. */
export interface Deploy {
  readonly release: string;
  /** When it ends unless that release replaces another worker, cluster time in ms. */
  readonly endsAtMs: number;
}

/** When the workers of one release have come and gone, cluster time in ms; 0 for never. */
interface Times {
  readonly release: string;
  /** Among those that can take shards. Damped and untried workers do not count. */
  firstJoinMs: number;
  lastJoinMs: number;
  lastStopMs: number;
}

/**
 * Returns the deploy that is under way, or `null`. It goes towards the release that appeared last, unless that one is being
 * stopped, as in a rollback. So an old worker that restarts, or that an autoscaler adds, does not turn it.
 *
 * @param workers the rows of a resource's workers, including those that are gone
 */
export function deployAmong(workers: readonly Broker[], nowMs: number): Deploy | null {
  const serving = workers.filter(
    (worker) => isServing(worker) && (worker.untried ?? worker.shutdown) === undefined,
  );
  if (serving.every((worker) => releaseOf(worker) === releaseOf(serving[0]))) return null;
  const shrankAtMs = ({ lastStopMs, lastJoinMs }: Times): number =>
    lastStopMs > lastJoinMs ? lastStopMs : 0;
  const times = timesOf(workers, nowMs);
  const [newest] = times
    .filter(({ lastJoinMs }) => lastJoinMs > 0)
    .sort(
      (a, b) =>
        shrankAtMs(a) - shrankAtMs(b) ||
        b.firstJoinMs - a.firstJoinMs ||
        compareStrings(a.release, b.release),
    );
  // The export of a cluster at rest has no time, which reads as 0.
  if (newest === undefined || nowMs === 0) return null;
  // A second Deployment that only grows replaces nobody.
  const lastStopMs = Math.max(
    ...times.map((each) => (each === newest ? 0 : each.lastStopMs)),
    ...serving.map(({ redeployed, registeredAtMs }) => (redeployed === true ? registeredAtMs : 0)),
  );
  if (haveStartedTogether(times, lastStopMs)) return null;
  const endsAtMs = Math.max(newest.firstJoinMs, Math.min(newest.lastJoinMs, lastStopMs)) + TIMES.canaryMs;
  return nowMs < endsAtMs ? { release: newest.release, endsAtMs } : null;
}

/** As two Deployments of one service do. Neither replaces the other. */
function haveStartedTogether(times: readonly Times[], lastStopMs: number): boolean {
  const lastStartMs = Math.max(...times.map(({ firstJoinMs }) => firstJoinMs));
  return times.every(
    ({ firstJoinMs, lastJoinMs }) =>
      lastStopMs < firstJoinMs &&
      lastStartMs - firstJoinMs < TIMES.togetherMs &&
      lastStartMs - lastJoinMs < TIMES.stillJoiningMs,
  );
}

function timesOf(workers: readonly Broker[], nowMs: number): Times[] {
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
  /** The settle times of the resource and of the policy. */
  readonly leastMs: number;
  readonly mostMs: number;
  /** The worker has returned under its id. Such a replacement leaves no trace but its registration. */
  readonly isReturn: boolean;
}

/**
 * Returns how long balance waits after a worker has joined, ms. Where all state the same release, only recent departures tell of a
 * deploy. The next old worker will then stop soon, and the new one should get its shards.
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

/** Whether a worker that has gone was the last of its release, while another runs. */
export function endsDeploy(gone: Broker, workers: readonly Broker[]): boolean {
  const releases = workers.filter(isServing).map(releaseOf);
  return releases.length > 0 && !releases.includes(releaseOf(gone));
}

/** Whether a deploy is about to replace this worker. */
export function isReplacedBy(deploy: Deploy | null, worker: Broker | undefined): boolean {
  return deploy !== null && releaseOf(worker) !== deploy.release;
}
