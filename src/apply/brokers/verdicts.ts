import { namedResources, worksOn } from '../../../placement/model/broker/workers.ts';
import {
  compareStrings,
  dampingAfterFailure,
  isServing,
  releaseOf,
  type Broker,
} from '../../../placement/model/index.ts';
import type { CommandOf } from '../../command/index.ts';
import type { BrokerRow, ClusterState } from '../../state/index.ts';
import { done, refuse, type Outcome } from '../outcome.ts';

type Worker = Pick<Broker, 'id' | 'labels'>;

/** Writes what the Raft leader has concluded about a worker. */
export function judgeWorker(
  state: ClusterState,
  { broker, incarnation, verdict, forMs }: CommandOf<'judgeWorker'>,
): Outcome {
  const row = state.brokers.get(broker);
  if (row?.incarnation !== incarnation || !isServing(row))
    return refuse('stale_incarnation', `incarnation ${incarnation} of worker ${broker} has ended`);
  if (verdict === 'works') trustRelease(state, row);
  else damp(state, row, forMs);
  return done({});
}

export function damp(state: ClusterState, worker: BrokerRow, mostMs?: number): void {
  const damping = dampingAfterFailure(worker, state.timeMs, state.policy, mostMs);
  if (damping.damping !== undefined) state.putBroker({ ...worker, ...damping });
}

/**
 * Whether a registering worker's release needs a trial. It does if other workers serve its resources, and
 * none of them runs that release.
 */
export function isUntried(state: ClusterState, worker: Worker): boolean {
  let hasOthers = false;
  for (const row of colleaguesOf(state, worker)) {
    if (!isServing(row) || row.untried === true) continue;
    if (releaseOf(row) === releaseOf(worker)) return false;
    hasOthers ||= row.id !== worker.id;
  }
  return hasOthers;
}

/** Ends the trial of a worker's release. */
export function trustRelease(state: ClusterState, worker: BrokerRow): void {
  if (worker.untried !== true) return;
  for (const { untried, ...row } of [...colleaguesOf(state, worker)].sort((a, b) =>
    compareStrings(a.id, b.id),
  ))
    if (untried === true && releaseOf(row) === releaseOf(worker)) state.putBroker(row);
}

/** Yields the workers that share a resource with this one, including this worker itself. */
function* colleaguesOf({ brokers }: ClusterState, { labels }: Worker): Generator<BrokerRow> {
  const resources = namedResources(labels);
  for (const row of brokers.values())
    if (resources.some(({ resource }) => worksOn(row.labels, resource))) yield row;
}
