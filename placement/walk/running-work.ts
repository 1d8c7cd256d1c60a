// A planned move of a worker's shard waits for the requests and calls that run there, and the worker serves on meanwhile.
// Only the worker knows its work. So the row says that the move waits, and the worker reports when the shard is idle.
import {
  hasFeature,
  isFailing,
  isOptional,
  moveWaitMsOf,
  releaseOf,
  splitShard,
  stopWaitMsOf,
  type Assignment,
  type Move,
} from '../model/index.ts';
import { isTrusted, suitsTrial } from '../service/index.ts';
import { isBusy } from './busy.ts';
import type { Pass } from './pass.ts';

/**
 * Returns how long a move may wait for running work, ms. The requests of an owner that fails may hang, so its shards do not wait.
 * A stopping worker ends the wait by itself, since only it knows how long it has left.
 */
export function workWaitMs({ cluster }: Pass, row: Assignment, { reason }: Pick<Move, 'reason'>): number {
  const owner = cluster.brokers.get(row.leader);
  if (!cluster.hasOwnPace(row.shard) || !hasFeature(cluster.facts, 'waitingMoves')) return 0;
  if (reason === 'failover' || isFailing(row) || (owner?.damping ?? owner?.evicted) !== undefined) return 0;
  if (owner?.shutdown === undefined) return moveWaitMsOf(owner);
  return stopWaitMsOf(owner) > 0 ? Infinity : 0;
}

/** Whether the fence of a move that waits for running work must wait longer. If the owner is busy, the shard is listed as waiting. */
export function waitsForWork(pass: Pass, row: Assignment, move: Move): boolean {
  const untilMs = move.progressAtMs + workWaitMs(pass, row, move);
  if (untilMs <= pass.nowMs) return false;
  pass.wakeAt(untilMs);
  if (isBusy(pass, row.shard, move))
    pass.wait(row, 'running_work', `${row.leader} serves it until its running requests and calls have ended`);
  return true;
}

/**
 * Returns why a move should not go on waiting for its busy shard, or `null`. A trial can use any idle shard instead. And a worker
 * that has been damped during the wait is to get no shard that a sound one can take, apart from the one that its release tries.
 */
export function whyNotAwaited(pass: Pass, row: Assignment, move: Move): string | null {
  if (!isBusy(pass, row.shard, move) || move.reason === 'operator') return null;
  const { brokers } = pass.cluster;
  const to = brokers.get(move.to)!;
  const service = pass.service(splitShard(row.shard).resource);
  if (to.untried === true) {
    const isFree = (other: Assignment): boolean =>
      pass.reports.latelyBusy?.has(other.shard) !== true && suitsTrial(other, brokers);
    const hasOther = isOptional(move.reason) && Iterator.from(service.movable()).some(isFree);
    return hasOther ? `it is busy, so the release of ${to.id} tries another shard` : null;
  }
  if (to.damping === undefined) return null;
  const release = service.workers.filter((worker) => releaseOf(worker) === releaseOf(to));
  const isTried = release.reduce((sum, { id }) => sum + service.shardsOf(id), 0) === 1;
  const mayTake = ({ id }: { readonly id: string }): boolean =>
    pass.isHeard(id) && pass.mayHold(row, id) && (id === row.leader || pass.hasCapacity(id));
  const hasBetter = service.workers.some((worker) => isTrusted(worker) && mayTake(worker));
  return hasBetter && !isTried ? `${to.id} has been damped while the move waited` : null;
}
