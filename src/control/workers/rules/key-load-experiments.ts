// Finds out whether the loads of a suspected worker fail for the worker or for their keys. One shard with
// failing keys moves. If several keys of that shard fail on its new owner too, no other shard moves.
import { hasFailingHandlers, type WorkerKeyLoads } from '../../../../placement/model/index.ts';
import {
  comparableFailures,
  FAILED_KEYS,
  hasJustFailed,
  isAsSlow,
  isOutpaced,
  TIMES,
} from '../../../../placement/service/index.ts';
import type { Facts } from '../facts.ts';
import type { IncidentOf } from '../incidents.ts';

type Experiment = IncidentOf<'keyLoadExperiment'>;

/** The time in which the planner acts on a report, ms. A shard that has not begun to move by then cannot. */
const PLANNER_MS = 2_000;

/**
 * Returns the experiments to remember. Their steps are:
 *
 * - `leaving` and `moved`: the shard goes to another worker, and is watched there
 * - `proven`: the shard works there, so the suspect is at fault
 * - `blamed`: the suspect has been damped for that. The proof holds until it loads a key, so its next damping needs no experiment
 * - `refuted`: the shard fails there too. That holds until those failures are old, or later successes outweigh them.
 *   It ends early if only a key or two fail there, and the worker is still suspected.
 *   If the suspect is only slow, it holds while the new owner does not outpace the suspect
 * - `over`: nothing was proven, and the worker lacks a shard. Another is tested while it is suspected, and then a layout is due
 */
export function followKeyLoadExperiments(
  facts: Facts,
  earlier: readonly Experiment[],
  suspects: readonly WorkerKeyLoads[],
  all: readonly WorkerKeyLoads[],
): Experiment[] {
  const { state, nowMs } = facts;
  const begun = suspects
    .filter((loads) => !earlier.some((each) => concerns(each, loads) && each.step !== 'over'))
    .flatMap((loads) => begin(loads, nowMs));
  const followed = earlier.flatMap((experiment): Experiment | Experiment[] => {
    const own = all.find((loads) => concerns(experiment, loads));
    if (own === undefined) return [];
    if (experiment.step === 'blamed')
      return own.loadedAtMs.some((ms) => ms > experiment.sinceMs) ? [] : experiment;
    if (hasFailingHandlers(state.brokers.get(own.broker)!))
      return experiment.step === 'proven' ? { ...experiment, step: 'blamed', sinceMs: nowMs } : [];
    if (experiment.step === 'over') {
      // The layout waits for the next test, since it would bring that shard back too.
      const isTested = earlier.some(
        (each) => concerns(each, own) && (each.step === 'leaving' || each.step === 'moved'),
      );
      if (isTested || suspects.includes(own)) return { ...experiment, sinceMs: nowMs };
      return nowMs - experiment.sinceMs < PLANNER_MS ? experiment : [];
    }
    if (experiment.step === 'leaving')
      return followMove(facts, experiment, suspects.includes(own) ? own : null);
    // A worker that fails the keys of several shards, and is suspected itself, says nothing about one more.
    const isSick = (loads: WorkerKeyLoads): boolean =>
      suspects.includes(loads) && (loads.failed?.recent?.shards.length ?? 0) > 1;
    const others = all.filter((loads) => loads !== own && loads.resource === own.resource && !isSick(loads));
    const needsAnotherShard = suspects.includes(own) && hasMetBadKey(facts, experiment, own, others);
    const step = needsAnotherShard ? 'over' : conclude(facts, experiment, own, others);
    return { ...experiment, step, sinceMs: step === 'over' ? nowMs : experiment.sinceMs };
  });
  return [...followed, ...begun];
}

/**
 * Returns the loads with the run of failed keys that has made the worker a suspect, if that run has gone on since its shard
 * left. The worker forgets the keys of that shard, so the experiment could otherwise end the suspicion that it is to test.
 */
export function withTestedKeys(loads: WorkerKeyLoads, experiments: readonly Experiment[]): WorkerKeyLoads {
  const moved = experiments.find(
    (each) => concerns(each, loads) && (each.step === 'moved' || each.step === 'proven'),
  );
  if (moved === undefined || moved.isOnlySlow || !hasJustFailed(loads)) return loads;
  const { keys, firstAtMs, atMs } = loads.failed;
  const goesOn = keys >= FAILED_KEYS.few && firstAtMs < moved.sinceMs && moved.sinceMs < atMs;
  return goesOn ? { ...loads, failed: { ...loads.failed, keys: Math.max(keys, FAILED_KEYS.many) } } : loads;
}

export function withTestedShards(loads: WorkerKeyLoads, experiments: readonly Experiment[]): WorkerKeyLoads {
  const testedShards = experiments.filter((each) => concerns(each, loads)).map(({ number }) => number);
  return testedShards.length > 0 ? { ...loads, testedShards } : loads;
}

export function isProven(experiments: readonly Experiment[], loads: WorkerKeyLoads): boolean {
  return experiments.some(
    (each) => concerns(each, loads) && (each.step === 'proven' || each.step === 'blamed'),
  );
}

export function shardOf({ resource, number }: Experiment): string {
  return `${resource}/${number}`;
}

/** @param suspect - the worker's loads, or `null` if it is no longer suspected */
function followMove(
  { state, nowMs }: Facts,
  experiment: Experiment,
  suspect: WorkerKeyLoads | null,
): Experiment[] {
  const row = state.assignments.get(shardOf(experiment));
  if (row === undefined) return [];
  if (row.leader !== experiment.worker) return [{ ...experiment, step: 'moved', sinceMs: nowMs }];
  if (row.move !== null || nowMs - experiment.sinceMs < PLANNER_MS) return [experiment];
  return suspect === null ? [] : begin(suspect, nowMs);
}

function conclude(
  { state, nowMs }: Facts,
  experiment: Experiment,
  own: WorkerKeyLoads,
  others: readonly WorkerKeyLoads[],
): Experiment['step'] {
  const { sinceMs } = experiment;
  if (others.some((loads) => failsToo(loads, experiment, own))) return 'refuted';
  const leader = state.assignments.get(shardOf(experiment))?.leader;
  const owner = others.find(({ broker }) => broker === leader);
  const hasLoadedSince =
    owner !== undefined && (owner.loadedAtMs.at(-1) ?? -Infinity) >= sinceMs - PLANNER_MS;
  const isNoQuicker = hasLoadedSince && own.overdue !== undefined && !isOutpaced(own, owner.meanMs);
  if (isNoQuicker && (own.isOnlySlow || isAsSlow(own, owner.meanMs))) return 'refuted';
  if (!hasJustFailed(own) || nowMs - sinceMs >= 2 * TIMES.verdictMs) return 'over';
  // With few calls, a slow suspect may have no value for some seconds. That does not make a slow new owner any better.
  if (experiment.step === 'refuted' && owner?.overdue !== undefined) return 'refuted';
  // A slow worker may have a run of failures for a moment. That must not decide an experiment that began for its slowness.
  if (isNoQuicker && experiment.isOnlySlow) return 'moved';
  return hasLoadedSince && nowMs - sinceMs >= TIMES.verdictMs ? 'proven' : 'moved';
}

/** Whether the moved shard fails on this other worker much as it did on the suspect. A stray bad key is not enough. */
function failsToo({ failed }: WorkerKeyLoads, { number }: Experiment, suspect: WorkerKeyLoads): boolean {
  const others = comparableFailures(failed, suspect.failed);
  if (others?.shards.includes(number) !== true) return false;
  return FAILED_KEYS.ratio * others.keys >= failedKeysPerShard(suspect, suspect);
}

/**
 * Whether only a key or two of the moved shard fail on its new owner. They do not explain the failures that remain on the suspect.
 * A sound suspect sheds bad keys with each such move, which ends the suspicion. Slow workers are compared by their times instead.
 */
function hasMetBadKey(
  { nowMs }: Facts,
  experiment: Experiment,
  suspect: WorkerKeyLoads,
  others: readonly WorkerKeyLoads[],
): boolean {
  if (
    experiment.step !== 'refuted' ||
    suspect.overdue !== undefined ||
    nowMs - experiment.sinceMs < PLANNER_MS
  )
    return false;
  const owner = others.find((loads) => failsToo(loads, experiment, suspect));
  return owner !== undefined && failedKeysPerShard(owner, suspect) < FAILED_KEYS.few;
}

function failedKeysPerShard({ failed }: WorkerKeyLoads, suspect: WorkerKeyLoads): number {
  const { keys = 0, shards = [] } = comparableFailures(failed, suspect.failed) ?? {};
  return keys / Math.max(1, shards.length);
}

function begin(
  { broker: worker, resource, failed, isOnlySlow }: WorkerKeyLoads,
  sinceMs: number,
): Experiment[] {
  if (failed === undefined) return [];
  // The last failure may be a missing document, whose shard says nothing about the certain ones.
  const { shards = [] } = comparableFailures(failed, failed) ?? {};
  const preferred = [failed.emptyShard ?? failed.shard, failed.shard].find((each) => shards.includes(each));
  const number = preferred ?? shards[0] ?? failed.shard;
  return [
    {
      kind: 'keyLoadExperiment',
      worker,
      resource,
      number,
      step: 'leaving',
      sinceMs,
      ...(isOnlySlow && { isOnlySlow }),
    },
  ];
}

function concerns({ worker, resource }: Experiment, loads: WorkerKeyLoads): boolean {
  return worker === loads.broker && resource === loads.resource;
}
