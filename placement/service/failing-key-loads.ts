// Distinguishes a worker that cannot load keys from a store that is down for all workers, and from a few bad
// keys.
//
// A worker is suspected if it has failed to load several keys in a row, while at least half of its peers have
// far fewer failures. Keys are spread evenly, so a class of bad keys fails on all workers alike. One of those
// peers must also have loaded a key between two of the failures, unless no peer has had any failure.
// Where one report cannot show who fails more, `failure-rates.ts` compares the workers over time.
import { isServing, releaseOf, type Broker, type WorkerKeyLoads } from '../model/index.ts';
import { FAILED_KEYS } from './failed-keys.ts';
import type { ServiceRelease } from './failing-requests.ts';
import { TIMES } from './times.ts';

/**
 * The margin for comparing the times of two workers, ms. Their heartbeats may take different times to arrive.
 */
const MARGIN_MS = 500;
/** For this long after it has joined, a worker is taken to load keys that the older workers have in memory, ms. */
const WARMING_MS = 600_000;

type Failing = WorkerKeyLoads & Required<Pick<WorkerKeyLoads, 'failed'>>;

type Failures = NonNullable<WorkerKeyLoads['failed']>;

/**
 * Returns the recent failures of a worker that compare with those of a suspect. If most of the suspect's are certain, only
 * certain ones count, because all workers may have many missing documents besides. Likewise, corrupt values
 * say nothing about a suspect whose store does not answer.
 */
export function comparableFailures(
  failed: Failures | undefined,
  suspect: Failures | undefined,
): Failures['recent'] {
  if (isMostlyUnanswered(suspect) && failed?.unanswered !== undefined) return failed.unanswered;
  return (isMostlyCertain(suspect) ? failed?.certain : undefined) ?? failed?.recent;
}

export function isMostlyCertain(failed: Failures | undefined): boolean {
  return 2 * (failed?.certain?.keys ?? 0) > (failed?.recent?.keys ?? 0);
}

function isMostlyUnanswered(failed: Failures | undefined): boolean {
  return 2 * (failed?.unanswered?.keys ?? 0) > (failed?.recent?.keys ?? 0);
}

/**
 * Whether the peer fails in a tested shard, or only in shards that came from the suspect, and never for want of an answer
 * as the suspect does. Such failures are ignored, or an experiment would spoil its own witness.
 * A suspect that has never loaded a key gets no experiment.
 */
function hasInheritedBadKeys({ failed }: WorkerKeyLoads, suspect: WorkerKeyLoads): boolean {
  if (failed?.unanswered?.keys !== 0 || !hasLoaded(suspect) || !isMostlyUnanswered(suspect.failed))
    return false;
  const shards = failed.recent?.shards ?? [];
  if (suspect.testedShards?.some((shard) => shards.includes(shard)) === true) return true;
  return (
    shards.length > 0 && shards.every((shard) => suspect.failed?.recent?.shards.includes(shard) === true)
  );
}

export function hasLoaded({ loadedAtMs }: WorkerKeyLoads): boolean {
  return loadedAtMs.length > 0;
}

/** Whether the worker's last load has failed. */
export function hasJustFailed(loads: WorkerKeyLoads): loads is Failing {
  return loads.failed !== undefined && loads.failed.atMs >= (loads.loadedAtMs.at(-1) ?? -Infinity);
}

/**
 * Whether several keys in a row have recently failed on the worker. A worker that has loaded other keys needs
 * more failures, because a few may just be bad keys.
 */
export function keepsFailing(loads: WorkerKeyLoads, nowMs: number): boolean {
  if (!hasJustFailed(loads)) return false;
  const least = hasLoaded(loads) ? FAILED_KEYS.many : FAILED_KEYS.few;
  return loads.failed.keys >= least && nowMs - loads.failed.atMs < TIMES.requestsCountMs;
}

/**
 * Whether the worker has never loaded a key, and has had to back off. This stays true after the worker's
 * shards have left.
 */
export function hasOnlyFailed(loads: WorkerKeyLoads, worker: Broker | undefined): boolean {
  return hasJustFailed(loads) && !hasLoaded(loads) && worker?.downsAtMs !== undefined;
}

/**
 * Returns the loads that seem to fail through the fault of their own worker.
 *
 * @param failsMoreOften - whether a comparison over time has shown that a worker fails more keys than its peers
 */
export function suspectedKeyLoads(
  all: readonly WorkerKeyLoads[],
  brokers: ReadonlyMap<string, Broker>,
  nowMs: number,
  failsMoreOften: (loads: WorkerKeyLoads) => boolean = () => false,
): WorkerKeyLoads[] {
  return all.filter(hasJustFailed).filter((own) => {
    if (!keepsFailing(own, nowMs)) return false;
    // Only a peer that has loaded a key can be a witness. Any other peer says nothing about the store.
    const peers = all.filter((other) => other !== own && other.resource === own.resource && hasLoaded(other));
    // The rates of a worker of 0.6.0 are unknown, so its run of failures must be enough.
    const failsMore = own.counts === undefined || failsMoreOften(own);
    const comparable = failsMore ? peers : peers.filter((peer) => !isTooNew(peer, own, brokers, nowMs));
    const isRelapse = hasOnlyFailed(own, brokers.get(own.broker));
    return isSuspected(own, comparable, { nowMs, isRelapse, failsMore });
  });
}

/**
 * Whether a peer may only seem to do better, because it has joined lately. It has had less time to meet bad keys, and its
 * first loads of good keys outweigh them. Neither matters if it has had a like share and no failure since the suspect began to fail.
 */
function isTooNew(
  peer: WorkerKeyLoads,
  own: Failing,
  brokers: ReadonlyMap<string, Broker>,
  nowMs: number,
): boolean {
  const joinedAtMs = ({ broker }: WorkerKeyLoads): number => brokers.get(broker)?.registeredAtMs ?? 0;
  const isNewer = joinedAtMs(peer) > Math.max(joinedAtMs(own) + TIMES.togetherMs, nowMs - WARMING_MS);
  const hasLikeShare = 2 * (peer.counts?.shards ?? 0) >= (own.counts?.shards ?? 0);
  const isCleanThroughout = Math.max(joinedAtMs(peer), peer.failed?.atMs ?? 0) < own.failed.firstAtMs;
  return hasLoaded(own) && isNewer && !(hasLikeShare && isCleanThroughout);
}

function isSuspected(
  own: Failing,
  peers: readonly WorkerKeyLoads[],
  {
    nowMs,
    isRelapse,
    failsMore,
  }: { readonly nowMs: number; readonly isRelapse: boolean; readonly failsMore: boolean },
): boolean {
  const { keys, firstAtMs, atMs } = own.failed;
  const failsForMs = nowMs - firstAtMs;
  const quietFromMs = Math.min(firstAtMs, nowMs - TIMES.recoveringMs);
  const isQuiet = (peer: WorkerKeyLoads): boolean =>
    peer.failed === undefined || peer.failed.atMs < quietFromMs || hasInheritedBadKeys(peer, own);
  const arePeersQuiet = peers.every(isQuiet);
  if (!arePeersQuiet && keys < FAILED_KEYS.many) return false;
  const ownKeys = comparableFailures(own.failed, own.failed)?.keys ?? keys;
  const hasFewFailures = ({ failed }: WorkerKeyLoads): boolean =>
    FAILED_KEYS.ratio * Math.max(1, comparableFailures(failed, own.failed)?.keys ?? Infinity) <= ownKeys;
  const failsLess = (peer: WorkerKeyLoads): boolean =>
    failsMore || peer.counts === undefined || isQuiet(peer) || hasFewFailures(peer);
  const sound = peers.filter(
    (peer) => hasInheritedBadKeys(peer, own) || (!keepsFailing(peer, nowMs) && failsLess(peer)),
  );
  if (2 * sound.length < peers.length) return false;
  // If loads are slow for all workers, a late load may still succeed. So the failures must have lasted
  // twice as long as the witness's last load took.
  const witnesses = sound.filter((peer) => failsForMs >= 2 * peer.tookMs);
  const hasLoadedBetween = ({ loadedAtMs, tookMs }: WorkerKeyLoads): boolean =>
    loadedAtMs.some((ms) => ms - tookMs > firstAtMs + MARGIN_MS && ms < atMs - MARGIN_MS);
  if (witnesses.some(hasLoadedBetween)) return true;
  if (!arePeersQuiet || witnesses.length === 0) return false;
  if (isRelapse) return true;
  // A peer's success after the last failure may mean that the store is back for all.
  const isLatest = peers.every(({ loadedAtMs }) => loadedAtMs.every((ms) => ms < atMs));
  return isLatest && failsForMs >= TIMES.verdictMs;
}

/**
 * Returns the releases in which more workers have only failed than have loaded a key, while another release has loaded one.
 *
 * @param failed - the loads of the workers that have never loaded a key, and are at fault
 */
export function releasesThatCannotLoad(
  all: readonly WorkerKeyLoads[],
  brokers: ReadonlyMap<string, Broker>,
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
