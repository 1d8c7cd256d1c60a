// Spaces out the experiments on workers that are only slow. One shard with heavy keys makes every owner slow, so each
// experiment would lead to the next. The wait doubles, and ends with a proof or when no worker has had overdue values for a while.
import type { WorkerKeyLoads } from '../../../../placement/model/index.ts';
import { TIMES } from '../../../../placement/service/index.ts';
import type { IncidentOf } from '../incidents.ts';

type Experiment = IncidentOf<'keyLoadExperiment'>;
type Wait = IncidentOf<'experimentWait'>;

const LONGEST_WAIT_MS = 3_600_000;

/** Whether a suspect must wait for its experiment. One that has begun goes on. */
export function waitsForExperiment(
  loads: WorkerKeyLoads,
  { waits, experiments }: { readonly waits: readonly Wait[]; readonly experiments: readonly Experiment[] },
  nowMs: number,
): boolean {
  if (!loads.isOnlySlow || experiments.some((each) => isUnderWay(each, loads))) return false;
  return waits.some(({ resource, atMs, waitMs }) => resource === loads.resource && nowMs < atMs + waitMs);
}

/** Returns the waits to remember, given all reports, the suspects that are tested now, and the present experiments. */
export function followExperimentWaits(
  earlier: readonly Wait[],
  { all, tested }: Readonly<Record<'all' | 'tested', readonly WorkerKeyLoads[]>>,
  experiments: readonly Experiment[],
  nowMs: number,
): Wait[] {
  const isStillSlow = (wait: Wait): boolean =>
    all.some(({ resource, overdue }) => resource === wait.resource && overdue !== undefined);
  const current = earlier
    .map((wait) => (isStillSlow(wait) ? { ...wait, overdueAtMs: nowMs } : wait))
    .filter(({ overdueAtMs }) => nowMs - overdueAtMs < TIMES.recoveringMs);
  const waits = new Map(current.map((wait) => [wait.resource, wait]));
  for (const loads of tested.filter(({ isOnlySlow }) => isOnlySlow)) {
    const { resource } = loads;
    const last = waits.get(resource);
    const begins = experiments.some((each) => isUnderWay(each, loads) && each.step === 'leaving');
    if (!begins || (last !== undefined && nowMs < last.atMs + last.waitMs)) continue;
    const waitMs = last === undefined ? TIMES.lastRetryMs : Math.min(2 * last.waitMs, LONGEST_WAIT_MS);
    waits.set(resource, { kind: 'experimentWait', resource, atMs: nowMs, waitMs, overdueAtMs: nowMs });
  }
  for (const { resource, step } of experiments) if (step === 'proven') waits.delete(resource);
  return [...waits.values()];
}

function isUnderWay({ worker, resource, step }: Experiment, loads: WorkerKeyLoads): boolean {
  return worker === loads.broker && resource === loads.resource && step !== 'over';
}
