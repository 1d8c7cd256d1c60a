// Defines what counts as the crash of a worker. The cluster cannot tell a crash from a worker that is blocked
// or cut off.
import { dampingCause, hasDeparted, isServing, type Broker } from '../model/index.ts';
import { resourcesOf } from './services.ts';

type Row = Broker & { readonly imported?: boolean };

/** This many crashes of one worker and its successors count as a crash loop. */
const LOOP_CRASHES = 3;

/** Whether the worker is gone without having stopped cleanly. */
export function hasCrashed(worker: Broker): boolean {
  return !isServing(worker) && !hasDeparted(worker);
}

/**
 * Whether the worker has announced neither a stop nor maintenance. Only then does a crash count against the
 * worker and its shards.
 */
export function isExpectedToRun(worker: Row): boolean {
  return (
    worker.imported !== true && (worker.shutdown ?? worker.maintenance) === undefined && !hasDeparted(worker)
  );
}

/**
 * Whether a change of a worker's row shows a crash that counts. A new incarnation counts too, because the
 * next process may register before the last is declared down.
 */
export function isCrash(before: Row, after: Broker): boolean {
  const wasRunning = resourcesOf(before).length > 0 && isServing(before) && isExpectedToRun(before);
  return wasRunning && (after.incarnation !== before.incarnation || hasCrashed(after));
}

export function isInCrashLoop(worker: Broker): boolean {
  return (
    dampingCause(worker) === 'downs' &&
    (worker.downsAtMs?.length ?? 0) >= LOOP_CRASHES &&
    !hasDeparted(worker)
  );
}
