import { isServing, releaseOf, whyNoNewCopies, type Assignment, type Broker } from '../../model/index.ts';
import type { Service, ServicePass } from '../service.ts';
import { ownersForTrial, Successors } from '../next-owner.ts';
import type { ServiceMove } from '../pass-view.ts';
import { TRIAL_QUOTA } from '../quotas.ts';
import { resourcesOf } from '../services.ts';
import { bestOf } from '../standing.ts';
import { suitsTrial } from '../trial.ts';

/** With this many of its workers damped, a release gets no further trial. One could be a bad machine. */
const DAMPED_TO_HALT = 2;
/** A failed trial is not repeated while this many shards fail. In an outage, each would cost a shard that nobody can load again. */
const FAILING_TO_HALT = 2;

/**
 * Gives one shard of each resource to a release that has not served any. A rollout waits for the outcome, so no pause,
 * approval or settle time holds this move back.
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
  const row = able.length === 0 ? undefined : trialShardOf(pass, service, able[0]!);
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

/** A release on trial gets further shards while no other worker runs. They go back once one does. */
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
 * Prefers a shard that would move soon anyway: a rollout tends to stop the oldest worker first. One that fails in the old
 * release is tried only if the whole service does, and only once: a hotfix can then prove itself without a wait.
 */
function trialShardOf(pass: ServicePass, service: Service, worker: Broker): Assignment | undefined {
  const { brokers } = pass.cluster;
  const ownerOf = ({ leader }: Assignment): Broker => brokers.get(leader)!;
  const suits = (row: Assignment): boolean => suitsTrial(row, brokers);
  const isDown = resourcesOf(worker).every((resource) =>
    [...pass.service(resource).movable()].every(
      (row) => !suits(row) && row.failed?.on.includes(worker.id) !== true,
    ),
  );
  return bestOf(
    [...service.movable()].filter((row) => ownerOf(row).untried !== true && (isDown || suits(row))),
    (row) => [Number(row.failed !== undefined), Number(!ownerOf(row).shutdown), ownerOf(row).registeredAtMs],
  );
}
