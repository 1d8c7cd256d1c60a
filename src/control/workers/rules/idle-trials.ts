// Ends the trials that no worker can end. Normally a worker itself reports that its release has passed.
import { isServing, releaseOf, splitShard } from '../../../../placement/model/index.ts';
import { resourcesOf, suitsTrial, TIMES } from '../../../../placement/service/index.ts';
import { hasUnparkedCopy, type BrokerRow, type StateView } from '../../../state/index.ts';
import { hasShard, assessShard, ownedBy, type Facts } from '../facts.ts';
import type { Incident, IncidentOf, Ruling, Verdict } from '../incidents.ts';

/**
 * The reasons for which a trial ends without a worker's report, each with the time for which the reason must
 * have applied.
 */
const WAIT_MS = {
  /** No shard works in the old release, so there is nothing to try. */
  nothingToTry: TIMES.nothingToTryMs,
  /** The new release serves every resource that the old release serves. */
  servesTheRest: TIMES.verdictMs,
  /** The new release gets no shard. */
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

/**
 * Returns the workers on trial, grouped by release and resources. The release alone is not enough, because
 * two services may give their releases the same name.
 */
function trialsIn({ brokers }: StateView): Map<string, BrokerRow[]> {
  const trials = new Map<string, BrokerRow[]>();
  for (const worker of brokers.values()) {
    if (worker.untried !== true || !isServing(worker)) continue;
    const trial = JSON.stringify([releaseOf(worker), resourcesOf(worker)]);
    trials.getOrInsert(trial, []).push(worker);
  }
  return trials;
}

function reasonToEnd(facts: Facts, workers: readonly BrokerRow[]): keyof typeof WAIT_MS | null {
  const { state } = facts;
  const resources = resourcesOf(workers[0]);
  const toTry = resources.filter((resource) =>
    hasShard(state, resource, (row) => suitsTrial(row, state.brokers)),
  );
  // A release that has already failed its trial must not pass merely because an outage leaves nothing to try.
  const hasFailed = workers.some(({ downsAtMs }) => downsAtMs !== undefined);
  if (toTry.length === 0) return hasFailed ? null : 'nothingToTry';
  const served = new Set(workers.flatMap((worker) => servedBy(facts, worker)));
  if (toTry.length < resources.length && toTry.every((resource) => served.has(resource)))
    return 'servesTheRest';
  const isBusy = ({ id, damping }: BrokerRow): boolean => damping !== undefined || hasUnparkedCopy(state, id);
  return hasFailed || workers.some(isBusy) ? null : 'stalled';
}

/** Returns the resource of each shard that the worker serves. */
function servedBy(facts: Facts, worker: BrokerRow): string[] {
  if (facts.unservedBy(worker).length > 0 || !facts.isHeard(worker)) return [];
  return ownedBy(facts.state, worker)
    .filter((row) => assessShard(facts, row, worker) === 'works')
    .map(({ shard }) => splitShard(shard).resource);
}
