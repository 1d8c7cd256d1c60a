import { releaseOf } from '../../placement/model/broker/traits.ts';
import { isServing, type Broker } from '../../placement/model/broker/broker.ts';
import { deployAmong, isReplacedBy } from '../../placement/service/deploy.ts';
import { servicesAmong } from '../../placement/service/services.ts';
import { compareStrings } from '../../placement/model/fields/order.ts';
import { printable } from '../platform/text/printable.ts';
import { durationText } from './duration.ts';
import { dampingCause } from '../../placement/model/broker/damping.ts';

/** A service whose workers are being replaced by those of another release. */
export interface DeployRow {
  readonly resource: string;
  /** The release that gets the shards; empty for workers that name none. */
  readonly release: string;
  /** How many of the service's workers run that release. `replaced` counts those that run another. */
  readonly arrived: number;
  readonly replaced: number;
  /** The time until all releases share the shards again, unless another worker is replaced before then. */
  readonly leftMs: number;
  /** Set if the rollout is halted. */
  readonly isHalted?: true | undefined;
}

/**
 * Returns the deploys that are under way, sorted by resource.
 *
 * @param nowMs cluster time
 */
export function listDeploys(brokers: Iterable<Broker>, nowMs: number): DeployRow[] {
  return [...servicesAmong(brokers)]
    .sort(([a], [b]) => compareStrings(a, b))
    .flatMap(([resource, workers]) => {
      const deploy = deployAmong(workers, nowMs);
      if (deploy === null) return [];
      const running = workers.filter((worker) => isServing(worker) && worker.untried !== true);
      const replaced = running.filter((worker) => isReplacedBy(deploy, worker)).length;
      const { release, endsAtMs } = deploy;
      return {
        resource,
        release,
        arrived: running.length - replaced,
        replaced,
        leftMs: Math.round(endsAtMs - nowMs),
        ...(isHaltedAmong(workers, release) && { isHalted: true as const }),
      };
    });
}

/**
 * Whether a halt holds up the deploy. A halt damps the workers of its release, so the shards then go to the oldest one. A fix
 * is a deploy of its own.
 *
 * @param release The release that gets the shards.
 */
export function isHaltedAmong(workers: readonly Broker[], release: string): boolean {
  const running = workers.filter(isServing);
  const [oldest] = running.toSorted((a, b) => a.registeredAtMs - b.registeredAtMs);
  const isDamped = (worker: Broker): boolean => ['halt', 'haltByKeys'].includes(dampingCause(worker) ?? '');
  const halted = new Set(running.filter(isDamped).map(releaseOf));
  return halted.has(release) || (halted.size > 0 && releaseOf(oldest) === release);
}

/** A release that has not served a shard yet. */
interface TrialRow {
  readonly release: string;
  readonly workers: number;
  /** How many of those workers have failed or crashed. */
  readonly damped: number;
}

export function listTrials(brokers: Iterable<Broker>): TrialRow[] {
  const untried = [...brokers].filter((row) => row.untried === true && isServing(row));
  return [...new Set(untried.map(releaseOf))].sort(compareStrings).map((release) => {
    const own = untried.filter((row) => releaseOf(row) === release);
    return {
      release,
      workers: own.length,
      damped: own.filter(({ damping }) => damping !== undefined).length,
    };
  });
}

export function trialText({ release, workers, damped }: TrialRow): string {
  const failed = damped === 0 ? '' : `, and ${damped} of them failed`;
  return `no shard has worked yet on ${releaseText(release)}, so its workers (${workers}) are not ready${failed}`;
}

export function releaseText(release: string): string {
  return release === '' ? 'the workers that name no release' : `release "${printable(release)}"`;
}

export function serviceReleaseText({ resource, release }: Pick<DeployRow, 'resource' | 'release'>): string {
  return release === '' ? resource : `${releaseText(release)} of ${resource}`;
}

export function deployText({ resource, release, arrived, replaced, leftMs, isHalted }: DeployRow): string {
  if (isHalted) return `the deploy of ${resource} is halted: roll back, or deploy a fix`;
  return (
    `${resource} is being deployed to ${releaseText(release)}, with ${arrived} of ${arrived + replaced} workers; ` +
    `the others get no shards for ${durationText(leftMs)} more`
  );
}

/** Says why a worker gets no shards of a resource. */
export function deployWaitText({ resource, release, leftMs }: DeployRow): string {
  return `it gets no shards of ${resource} for ${durationText(leftMs)} more: they go to ${releaseText(release)}`;
}
