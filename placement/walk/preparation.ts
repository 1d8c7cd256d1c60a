import { isFailing, prepareMsOf, type Assignment, type Move } from '../model/index.ts';
import type { Pass } from './pass.ts';

/** How long the fence waits for the destination to prepare. A shard that nobody serves has nothing to gain by that. */
export function prepareMs({ cluster }: Pass, row: Assignment, to: string): number {
  return cluster.hasOwnPace(row.shard) && !isFailing(row) ? prepareMsOf(cluster.brokers.get(to)) : 0;
}

export function isPreparing(pass: Pass, row: Assignment, { to, startedAtMs }: Move): boolean {
  const forMs = prepareMs(pass, row, to);
  if (forMs === 0) return false;
  // It may have crashed over the shard. Then the move is abandoned, and the old owner has served throughout.
  if (!pass.isHeard(to)) {
    pass.wakeAt(pass.nowMs + pass.policy.passIntervalMs);
    return true;
  }
  if (pass.report(row)?.destinationPrepared === true) return false;
  pass.wakeAt(startedAtMs + forMs);
  return pass.nowMs < startedAtMs + forMs;
}
