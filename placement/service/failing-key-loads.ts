// Finds the workers and releases that cannot load keys, by six rules:
//
// 1. A load fails if it throws, or is open for 5 s. It succeeds if it returns within 10 s. `loadMs` replaces those 10 s.
// 2. A worker is a suspect if three keys have failed there and none has ever succeeded, or if for 5 s its `check` has not passed
//    and no load has returned a value.
// 3. A suspect is at fault once others have done better for 5 s, or for 10 s if it has loaded a key. Others do better if half
//    of the workers that have loaded a key still work, or if only other releases have loaded one.
// 4. A worker at fault is damped. Its shards leave, except those with unsaved values.
// 5. A release halts while more of its workers are at fault without a success than have had one, provided that another release
//    has loaded a key.
// 6. Everything else is only reported.
//
// A failed load does not say whether the key, the worker or the store is at fault. So only two signs count. A worker
// that has never loaded a key has next to nothing to lose, and a program's `check` does not depend on any key.
import { isServing, releaseOf, type Broker, type WorkerKeyLoads } from '../model/index.ts';
import { FAILED_KEYS } from './failed-keys.ts';
import type { ServiceRelease } from './failing-requests.ts';
import { TIMES } from './times.ts';

type Brokers = ReadonlyMap<string, Broker>;

export function hasLoaded({ loadedAtMs }: WorkerKeyLoads): boolean {
  return loadedAtMs.length > 0;
}

/** Whether the worker's `check` fails, and no load shows that the check merely waits behind a rush of loads. */
export function isCutOffFromStore({ check }: WorkerKeyLoads): boolean {
  return check?.error !== undefined && check.hasValues !== true;
}

/** Returns why a worker cannot load keys. Its `check` says that best, since it depends on no key. */
export function keyLoadErrorOf({ check, failed }: WorkerKeyLoads): string | undefined {
  return check?.error === undefined ? failed?.error : `check fails: ${check.error}`;
}

/** Whether the worker shows one of the two signs. */
export function isSuspect(loads: WorkerKeyLoads): boolean {
  return isCutOffFromStore(loads) || (!hasLoaded(loads) && (loads.failed?.keys ?? 0) >= FAILED_KEYS.few);
}

/** Whether half of the workers that have loaded a key still work, or only other releases have loaded one. */
export function othersDoBetter(
  suspect: WorkerKeyLoads,
  all: readonly WorkerKeyLoads[],
  brokers: Brokers,
): boolean {
  const proven = all.filter((loads) => loads.resource === suspect.resource && hasLoaded(loads));
  if (proven.length === 0) return false;
  const release = releaseOf(brokers.get(suspect.broker));
  if (proven.every(({ broker }) => releaseOf(brokers.get(broker)) !== release)) return true;
  return 2 * proven.filter((loads) => stillWorks(loads, suspect)).length >= proven.length;
}

/** Asks a worker's `check`. Without one, its last load must have succeeded, or some load since the suspect began to fail. */
function stillWorks({ check, failed, loadedAtMs }: WorkerKeyLoads, suspect: WorkerKeyLoads): boolean {
  if (check !== undefined) return check.error === undefined;
  const sinceMs = suspect.failed?.keys ? suspect.failed.firstAtMs : Infinity;
  return !failed?.keys || loadedAtMs.some((atMs) => atMs > sinceMs);
}

/**
 * Returns how long others must have done better before a suspect is at fault, ms. A worker that has loaded a key
 * gets twice as long: after an outage for all, its `check` may be the last to pass.
 */
export function faultAfterMs(suspect: WorkerKeyLoads): number {
  return hasLoaded(suspect) ? 2 * TIMES.verdictMs : TIMES.verdictMs;
}

/**
 * Whether the worker has been at fault, and has never had a success. The rows tell that by its back-off, so it stays
 * true after its shards have left, and after an election.
 */
export function hasOnlyFailed(loads: WorkerKeyLoads, worker: Broker | undefined): boolean {
  // A crash leaves a back-off too, so the worker must also have been a suspect.
  const mostKeys = loads.failed === undefined ? 0 : (loads.failed.mostKeys ?? FAILED_KEYS.few);
  const wasSuspect = mostKeys >= FAILED_KEYS.few || isCutOffFromStore(loads);
  return wasSuspect && !hasLoaded(loads) && worker?.downsAtMs !== undefined;
}

/**
 * Returns the releases in which more workers have only failed than have loaded a key, while another release has loaded one.
 *
 * @param failed - the loads of the workers that have never loaded a key, and are at fault
 */
export function releasesThatCannotLoad(
  all: readonly WorkerKeyLoads[],
  brokers: Brokers,
  failed = all.filter((loads) => hasOnlyFailed(loads, brokers.get(loads.broker))),
): ServiceRelease[] {
  if (failed.length === 0) return [];
  const loaded = all.filter((loads) => hasLoaded(loads) && isServing(brokers.get(loads.broker)));
  const releaseFor = ({ broker }: WorkerKeyLoads): string => releaseOf(brokers.get(broker));
  const found = new Map<string, ServiceRelease>();
  for (const own of failed) {
    const { resource } = own;
    const release = releaseFor(own);
    const isOwn = (loads: WorkerKeyLoads): boolean =>
      loads.resource === resource && releaseFor(loads) === release;
    const hasBetter = loaded.some((loads) => loads.resource === resource && !isOwn(loads));
    if (hasBetter && failed.filter(isOwn).length > loaded.filter(isOwn).length)
      found.set(`${resource} ${release}`, { resource, release });
  }
  return [...found.values()];
}
