/**
 * Tries a new release on a single shard before the release gets more (a canary). A rollout that trusted a
 * passing health check would replace every worker, and only then find that the new handlers fail.
 *
 * Example: w1 and w2 run v1, and w3 starts with v2. w3 is `untried`, so it gets no share and is not ready.
 * This file moves one working shard to w3. If the shard works there, the Raft leader ends the trial, and the
 * rollout goes on. If it fails, w3 is damped, the shard goes back, and the rollout waits.
 */
import { isServing, releaseOf, whyNoNewCopies, type Assignment, type Broker } from '../../model/index.ts';
import type { Service, ServicePass } from '../service.ts';
import { ownersForTrial, Successors } from '../next-owner.ts';
import type { ServiceMove } from '../pass-view.ts';
import { TRIAL_QUOTA } from '../quotas.ts';
import { resourcesOf } from '../services.ts';
import { pickBest } from '../tiers.ts';
import { suitsTrial } from '../trial.ts';

/**
 * A release gets no further trial once this many of its workers are damped. A single damped worker could be a
 * bad machine.
 */
const DAMPED_TO_HALT = 2;
/**
 * A failed trial is not repeated while this many shards are failing. During an outage, each trial would move
 * a shard that no worker can load again.
 */
const FAILING_TO_HALT = 2;

/**
 * Yields the move of one shard of each resource to a release that has not served any shard. A rollout waits
 * for the outcome, so no pause, approval or settle time delays this move.
 */
export function* trialMoves(pass: ServicePass): Iterable<ServiceMove> {
  for (const [resource, workers] of pass.cluster.workersOf) {
    const untried = workers.filter((worker) => worker.untried === true);
    for (const release of new Set(untried.filter(isServing).map(releaseOf))) {
      const own = untried.filter((worker) => releaseOf(worker) === release);
      yield* startTrial(pass, pass.service(resource), own);
      yield* returnSurplus(pass, pass.service(resource), own);
    }
  }
}

function* startTrial(pass: ServicePass, service: Service, untried: readonly Broker[]): Iterable<ServiceMove> {
  const damped = untried.filter((worker) => isServing(worker) && worker.damping !== undefined);
  if (damped.length >= DAMPED_TO_HALT || untried.some(({ id }) => service.shardsOf(id) > 0)) return;
  const hasFailed = untried.some((worker) => isServing(worker) && worker.downsAtMs !== undefined);
  if (hasFailed && countFailed(pass, service.resource) >= FAILING_TO_HALT) return;
  const able = ownersForTrial(pass, untried);
  const row = able.length === 0 ? undefined : chooseTrialShard(pass, service, able[0]!);
  const to = row && able.find(({ id }) => pass.mayHold(row, id));
  if (row === undefined || to === undefined) return;
  yield { row, to: to.id, rule: 'trial', detail: `the release of ${to.id} has not served a shard yet` };
}

/** Counts the shards that have failed in an old release, and have not proved to work since. */
function countFailed({ cluster }: ServicePass, resource: string): number {
  const isOld = (id: string): boolean => cluster.brokers.get(id)?.untried !== true;
  const { shards: length = 0 } = cluster.resources.get(resource) ?? {};
  return Array.from({ length }, (_, number) => cluster.assignments.get(`${resource}/${number}`)).filter(
    (row) => row?.failed?.on.some(isOld),
  ).length;
}

/**
 * Takes the extra shards away from a release on trial. Such a release gets more than one shard only while no
 * other worker runs, and gives them back once another worker does.
 */
function* returnSurplus(
  pass: ServicePass,
  service: Service,
  untried: readonly Broker[],
): Iterable<ServiceMove> {
  const surplus = (): number => untried.reduce((sum, { id }) => sum + service.shardsOf(id), 0) - TRIAL_QUOTA;
  if (surplus() <= 0) return;
  const successors = new Successors(pass);
  for (const row of service.movable()) {
    if (pass.ephemeralSlots.isSpent || surplus() <= 0) return;
    if (!untried.some(({ id }) => id === row.leader)) continue;
    const to = pass.cluster.brokers.get(successors.choose(row, undefined) ?? '');
    if (to === undefined || to.untried === true || whyNoNewCopies(to) !== null) return;
    yield {
      row,
      to: to.id,
      rule: 'trial',
      detail: `the release of ${row.leader} has not served a shard yet`,
    };
  }
}

/**
 * Chooses the shard for a trial. It prefers a shard without long work, and then one that would move soon anyway, and a rollout tends to stop
 * the oldest worker first. A shard that fails in the old release is chosen only if the whole service fails,
 * and only once, so that a hotfix can prove itself without waiting.
 */
function chooseTrialShard(pass: ServicePass, service: Service, worker: Broker): Assignment | undefined {
  const { brokers } = pass.cluster;
  const ownerOf = ({ leader }: Assignment): Broker => brokers.get(leader)!;
  const suits = (row: Assignment): boolean => suitsTrial(row, brokers);
  const isDown = resourcesOf(worker).every((resource) =>
    [...pass.service(resource).movable()].every(
      (row) => !suits(row) && row.failed?.on.includes(worker.id) !== true,
    ),
  );
  return pickBest(
    [...service.movable()].filter((row) => ownerOf(row).untried !== true && (isDown || suits(row))),
    (row) => [
      Number(pass.reports.latelyBusy?.has(row.shard) === true),
      Number(row.failed !== undefined),
      Number(!ownerOf(row).shutdown),
      ownerOf(row).registeredAtMs,
    ],
  );
}
