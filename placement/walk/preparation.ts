import { isFailing, prepareMsOf, type Assignment, type Move } from '../model/index.ts';
import type { Pass } from './pass.ts';

/**
 * Returns how long the fence waits for the destination to prepare, ms. A failing shard does not wait, because
 * nobody serves it in the meantime.
 */
export function prepareMs({ cluster }: Pass, row: Assignment, to: string): number {
  return cluster.hasOwnPace(row.shard) && !isFailing(row) ? prepareMsOf(cluster.brokers.get(to)) : 0;
}

export function isPreparing(pass: Pass, row: Assignment, { to, startedAtMs }: Move): boolean {
  const forMs = prepareMs(pass, row, to);
  if (forMs === 0) return false;
  // A destination that is not heard may have crashed while preparing, so do not fence. If the move is then
  // abandoned, the old owner has served throughout.
  if (!pass.isHeard(to)) {
    pass.wakeAt(pass.nowMs + pass.policy.passIntervalMs);
    return true;
  }
  if (pass.report(row)?.destinationPrepared === true) return false;
  pass.wakeAt(startedAtMs + forMs);
  return pass.nowMs < startedAtMs + forMs;
}
