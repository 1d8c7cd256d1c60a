// Judges the shards whose handlers keep failing: which of them move, and which workers back off.
import {
  countDown,
  hasFailingHandlers,
  isFailing,
  isLive,
  isServing,
  policyInForce,
  splitShard,
} from '../../../../placement/model/index.ts';
import {
  backOffMs,
  blameFor,
  isTrusted,
  suitsTrial,
  TIMES,
  type Blame,
} from '../../../../placement/service/index.ts';
import type { AssignmentRow, StateView } from '../../../state/index.ts';
import type { Unserved } from '../../outages/unserved-shards.ts';
import { assessShard, ownedBy, type Facts } from '../facts.ts';
import { ofKind, type Incident, type IncidentOf, type Ruling, type Verdict } from '../incidents.ts';
import { concludeExperiments } from './experiments.ts';

type Waiting = Pick<Unserved, 'shard' | 'cause' | 'sinceMs'>;
/**
 * The running workers of one resource: those that own shards, those that serve at least one shard, and those
 * that could take a failing shard.
 */
type Evidence = Record<'owners' | 'serving' | 'healthy', Set<string>>;

type Experiment = IncidentOf<'experiment'>;

/** What one judgement has found so far. */
interface Findings {
  /** The experiments whose outcome is still open, by the id of the worker whose shard was moved. */
  readonly experiments: Map<string, Experiment>;
  /** The workers that are known to be at fault, by id, each with the shard that has shown it. */
  readonly atFault: Map<string, Experiment>;
  /** The failing shards that may move to another worker. */
  readonly mayLeave: Set<string>;
}

/**
 * Decides which failing shards may move to another worker, and which workers back off.
 *
 * @param incidents - what the last judgement has remembered. The ruling has what the next one needs
 */
export function judgeHandlers(
  facts: Facts,
  incidents: readonly Incident[],
  unserved: readonly Waiting[],
): Ruling & { mayLeave: Set<string> } {
  const { state } = facts;
  const failing = unserved
    .flatMap(({ shard, cause }) => (cause === 'handler_fails' ? (state.assignments.get(shard) ?? []) : []))
    .filter(isFailing);
  const activations = timedActivations(facts, ofKind(incidents, 'activation'), unserved);
  const failures = recentFailures(facts, ofKind(incidents, 'failure'), failing);
  const { open, proofs } = concludeExperiments(facts, ofKind(incidents, 'experiment'));
  const findings: Findings = {
    experiments: new Map(open.map((each) => [each.worker.id, each])),
    atFault: new Map(proofs.map((each) => [each.worker.id, each])),
    mayLeave: new Set(),
  };
  const { experiments, atFault, mayLeave } = findings;
  const evidenceByResource = new Map<string, Evidence>();
  for (const row of failing) {
    const worker = state.brokers.get(row.leader);
    if (worker === undefined) continue;
    const { shard } = row;
    const { resource } = splitShard(shard);
    const evidence = evidenceByResource.getOrInsertComputed(resource, () =>
      gatherEvidence(facts, failures, resource),
    );
    const blame = assignBlame(state, row, evidence, atFault.has(worker.id));
    const activationMs = activations.get(shard)?.tookMs ?? 0;
    actOnBlame(blame, { kind: 'experiment', shard, worker, activationMs, worksSinceMs: Infinity }, findings);
  }
  const commands = [...atFault.values()]
    .filter(({ worker }) => damps(state) && !hasFailingHandlers(worker))
    .map((each) => backOff(facts, each));
  return { commands, mayLeave, incidents: [...activations.values(), ...failures, ...experiments.values()] };
}

/** Adds to the findings what follows from the blame for one failing shard. */
function actOnBlame(blame: Blame, failure: Experiment, { experiments, atFault, mayLeave }: Findings): void {
  const { shard, worker } = failure;
  // Another worker would fail in the same way, so the shard stays.
  if (blame === 'shard' || blame === 'nobody') return;
  if (blame === 'undecided') {
    // One shard of the worker moves as an experiment. Its other failing shards wait for the outcome.
    if (!experiments.has(worker.id)) experiments.set(worker.id, failure);
    if (experiments.get(worker.id)?.shard === shard) mayLeave.add(shard);
    return;
  }
  if (blame === 'release') atFault.set(worker.id, failure);
  mayLeave.add(shard);
}

export function damps({ policy }: StateView): boolean {
  return policyInForce(policy).dampForMs > 0;
}

function assignBlame(state: StateView, row: AssignmentRow, evidence: Evidence, isProven: boolean): Blame {
  const owner = state.brokers.get(row.leader)!;
  const failedOn = (row.failed?.on ?? []).filter((id) => isServing(state.brokers.get(id)));
  const hasOthers = (ids: ReadonlySet<string>, than = [owner.id]): boolean =>
    ids.size > than.filter((id) => ids.has(id)).length;
  return blameFor({
    kind: 'handler',
    isUntried: owner.untried === true && suitsTrial(row, state.brokers),
    // If damping is off, the owner always counts as at fault, because nothing would record the outcome of an
    // experiment.
    isOwnerAtFault: isProven || hasFailingHandlers(owner) || !damps(state),
    failedOn: failedOn.length,
    hasHealthyWorker: hasOthers(evidence.healthy, failedOn),
    othersFail: hasOthers(evidence.owners) && !hasOthers(evidence.serving),
  });
}

/**
 * Returns the command that makes a worker back off. An attempt that hangs costs callers much more than an
 * attempt that throws, so the back-off is at least twice as long as the attempt took.
 */
export function backOff(
  { state, nowMs }: Facts,
  { worker, activationMs }: Pick<IncidentOf<'experiment'>, 'worker' | 'activationMs'>,
): Verdict {
  const { id: broker, incarnation } = worker;
  const { downsAtMs = [nowMs] } = countDown(worker, nowMs, state.policy);
  const forMs = backOffMs(Math.max(TIMES.firstBackOffMs, 2 * activationMs), downsAtMs.length - 1);
  return {
    type: 'judgeWorker',
    broker,
    incarnation,
    verdict: 'fails',
    forMs,
  };
}

/** Returns how long the activation of each unserved shard has taken, by shard key. */
function timedActivations(
  { nowMs }: Facts,
  earlier: readonly IncidentOf<'activation'>[],
  unserved: readonly Waiting[],
): Map<string, IncidentOf<'activation'>> {
  const before = new Map(earlier.map(({ shard, tookMs }) => [shard, tookMs]));
  const timed = new Map<string, IncidentOf<'activation'>>();
  for (const { shard, cause, sinceMs } of unserved) {
    const tookMs = cause === 'activating' ? nowMs - sinceMs : before.get(shard);
    if (tookMs !== undefined) timed.set(shard, { kind: 'activation', shard, tookMs });
  }
  return timed;
}

/** Returns the recent failures, with only the last failure of each worker and resource. */
function recentFailures(
  { nowMs }: Facts,
  earlier: readonly IncidentOf<'failure'>[],
  failing: readonly AssignmentRow[],
): IncidentOf<'failure'>[] {
  const all = earlier.filter(({ atMs }) => nowMs - atMs <= TIMES.recoveringMs);
  for (const { shard, leader } of failing.filter((row) => !hasFailedElsewhere(row)))
    all.push({ kind: 'failure', worker: leader, resource: splitShard(shard).resource, atMs: nowMs });
  return [...new Map(all.map((each) => [`${each.resource} ${each.worker}`, each])).values()];
}

function gatherEvidence(
  facts: Facts,
  failures: readonly IncidentOf<'failure'>[],
  resource: string,
): Evidence {
  const recovering = new Set(
    failures.filter((each) => each.resource === resource).map(({ worker }) => worker),
  );
  const evidence: Evidence = { owners: new Set(), serving: new Set(), healthy: new Set() };
  for (const worker of facts.workersOf(resource).filter(isServing)) {
    const rows = ownedBy(facts.state, worker).filter(({ shard }) => shard.startsWith(`${resource}/`));
    const serves = facts.isHeard(worker) && rows.some((row) => assessShard(facts, row, worker) === 'works');
    const isIdle = rows.length === 0 && isLive(worker) && isTrusted(worker);
    const fails = (): boolean =>
      recovering.has(worker.id) ||
      rows.some((row) => assessShard(facts, row, worker) === 'fails' && !hasFailedElsewhere(row));
    if (rows.length > 0) evidence.owners.add(worker.id);
    if (serves) evidence.serving.add(worker.id);
    if (isIdle || (serves && !fails())) evidence.healthy.add(worker.id);
  }
  return evidence;
}

function hasFailedElsewhere({ failed, leader }: AssignmentRow): boolean {
  return failed?.on.some((id) => id !== leader) === true;
}
