// What counts as a crash. A worker that is blocked or cut off looks the same.
import { hasDeparted, isServing, type Broker } from '../model/index.ts';
import { resourcesOf } from './services.ts';

type Row = Broker & { readonly imported?: boolean };

/** This many crashes of one worker and its successors are a loop. */
const LOOP_CRASHES = 3;

/** Whether it is gone, and has not stopped cleanly. */
export function hasCrashed(worker: Broker): boolean {
  return !isServing(worker) && !hasDeparted(worker);
}

/** A crash counts against a worker and its shards only if no stop or maintenance was announced. */
export function isExpectedToRun(worker: Row): boolean {
  return (
    worker.imported !== true && (worker.shutdown ?? worker.maintenance) === undefined && !hasDeparted(worker)
  );
}

/** Whether a change of a row is a crash that counts. The next process may register before the last is declared down. */
export function isCrash(before: Row, after: Broker): boolean {
  const wasRunning = resourcesOf(before).length > 0 && isServing(before) && isExpectedToRun(before);
  return wasRunning && (after.incarnation !== before.incarnation || hasCrashed(after));
}

export function isInCrashLoop(worker: Broker): boolean {
  return (
    worker.damping?.reason === '' && (worker.downsAtMs?.length ?? 0) >= LOOP_CRASHES && !hasDeparted(worker)
  );
}
