// Finds out whether the loads of a suspected worker fail for the worker or for their keys. One shard with
// failing keys moves. If keys of that shard fail on its new owner too, no other shard moves until further keys fail.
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
 * - `refuted`: the shard fails there too. That holds until those failures are old, later successes outweigh them, or further
 *   keys fail on the suspect. If the suspect is only slow, it holds while the new owner does not outpace the suspect
 * - `over`: nothing was proven, and the worker lacks a shard. A layout is due once it is no longer suspected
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
      if (suspects.includes(own)) return { ...experiment, sinceMs: nowMs };
      return nowMs - experiment.sinceMs < PLANNER_MS ? experiment : [];
    }
    if (experiment.step === 'leaving')
      return followMove(facts, experiment, suspects.includes(own) ? own : null);
    // A worker that fails the keys of several shards, and is suspected itself, says nothing about one more.
    const isSick = (loads: WorkerKeyLoads): boolean =>
      suspects.includes(loads) && (loads.failed?.recent?.shards.length ?? 0) > 1;
    const others = all.filter((loads) => loads !== own && loads.resource === own.resource && !isSick(loads));
    const isReopened = suspects.includes(own) && failsFurtherKeys(own, experiment, earlier);
    const concluded = conclude(facts, experiment, own, others);
    const step = concluded === 'refuted' && isReopened ? 'over' : concluded;
    const failedKeys = Math.min(experiment.failedKeys ?? Infinity, own.failed?.keys ?? 0);
    return { ...experiment, step, failedKeys, sinceMs: step === 'over' ? nowMs : experiment.sinceMs };
  });
  return [...followed, ...begun];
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
  const { keys = 0, shards = [] } = comparableFailures(suspect.failed, suspect.failed) ?? {};
  const others = comparableFailures(failed, suspect.failed);
  if (others?.shards.includes(number) !== true) return false;
  return FAILED_KEYS.ratio * others.keys >= keys / Math.max(1, shards.length);
}

/**
 * Whether the suspect's run of failed keys has grown since the shard left. A busy bad key is the likeliest to be tested, and
 * does not explain that every new key fails. Slow loads also make a run grow, but their times are compared instead.
 * Each experiment costs a move and may blame a sound worker, so each further one of a suspicion needs twice as many keys.
 */
function failsFurtherKeys(
  suspect: WorkerKeyLoads,
  { failedKeys = Infinity }: Experiment,
  all: readonly Experiment[],
): boolean {
  const ended = all.filter((each) => concerns(each, suspect) && each.step === 'over').length;
  return (
    suspect.overdue === undefined && (suspect.failed?.keys ?? 0) >= failedKeys + FAILED_KEYS.few * 2 ** ended
  );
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
