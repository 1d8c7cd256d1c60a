// As a rule, a worker reports that its release has passed. This ends the trials that no worker can end.
import { isServing, releaseOf, splitShard } from '../../../../placement/model/index.ts';
import { resourcesOf, suitsTrial, TIMES } from '../../../../placement/service/index.ts';
import { rowsWithCopyOn, type BrokerRow, type StateView } from '../../../state/index.ts';
import { hasShard, outcomeOf, ownedBy, type Facts } from '../facts.ts';
import type { Incident, IncidentOf, Ruling, Verdict } from '../incidents.ts';

/** Why a trial ends without the worker's report, and how long that must have been true. */
const WAIT_MS = {
  /** No shard works in the old release. */
  nothingToTry: TIMES.nothingToTryMs,
  /** It serves every resource that the old release serves. */
  servesTheRest: TIMES.verdictMs,
  /** It gets no shard. */
  stalled: TIMES.stalledTrialMs,
} as const;

export function judgeTrials(facts: Facts, earlier: readonly IncidentOf<'idleTrial'>[]): Ruling {
  const commands: Verdict[] = [];
  const incidents: Incident[] = [];
  for (const [trial, workers] of trialsIn(facts.state)) {
    const reason = reasonToEnd(facts, workers);
    if (reason === null) continue;
    const { sinceMs = facts.nowMs } =
      earlier.find((each) => each.trial === trial && each.reason === reason) ?? {};
    incidents.push({ kind: 'idleTrial', trial, reason, sinceMs });
    const { id: broker, incarnation } = workers[0]!;
    if (facts.nowMs - sinceMs >= WAIT_MS[reason])
      commands.push({ type: 'judgeWorker', broker, incarnation, verdict: 'works' });
  }
  return { commands, incidents };
}

/** The workers on trial, by service and release. Two services may give their releases the same name. */
function trialsIn({ brokers }: StateView): Map<string, BrokerRow[]> {
  const trials = new Map<string, BrokerRow[]>();
  for (const worker of brokers.values()) {
    if (worker.untried !== true || !isServing(worker)) continue;
    const trial = JSON.stringify([releaseOf(worker), resourcesOf(worker)]);
    trials.set(trial, [...(trials.get(trial) ?? []), worker]);
  }
  return trials;
}

function reasonToEnd(facts: Facts, workers: readonly BrokerRow[]): keyof typeof WAIT_MS | null {
  const { state } = facts;
  const resources = resourcesOf(workers[0]);
  const toTry = resources.filter((resource) =>
    hasShard(state, resource, (row) => suitsTrial(row, state.brokers)),
  );
  // An outage must not let in a release that has failed its trial.
  const hasFailed = workers.some(({ downsAtMs }) => downsAtMs !== undefined);
  if (toTry.length === 0) return hasFailed ? null : 'nothingToTry';
  const served = new Set(workers.flatMap((worker) => servedBy(facts, worker)));
  if (toTry.length < resources.length && toTry.every((resource) => served.has(resource)))
    return 'servesTheRest';
  const isBusy = ({ id, damping }: BrokerRow): boolean =>
    damping !== undefined || rowsWithCopyOn(state, id).some(({ parked }) => parked === undefined);
  return hasFailed || workers.some(isBusy) ? null : 'stalled';
}

/** Returns the resource of each shard that the worker serves. */
function servedBy(facts: Facts, worker: BrokerRow): string[] {
  if (facts.unservedBy(worker).length > 0 || !facts.isHeard(worker)) return [];
  return ownedBy(facts.state, worker)
    .filter((row) => outcomeOf(facts, row, worker) === 'works')
    .map(({ shard }) => splitShard(shard).resource);
}
