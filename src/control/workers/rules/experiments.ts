import { isFailing, isServing } from '../../../../placement/model/index.ts';
import { TIMES } from '../../../../placement/service/index.ts';
import { assessShard, type Facts } from '../facts.ts';
import type { IncidentOf } from '../incidents.ts';

type Experiment = IncidentOf<'experiment'>;

/**
 * Returns the experiments that go on (`open`), and those whose shard now works on another worker (`proofs`).
 * The rest are dropped, because the shard has failed on the new worker too, or has not moved.
 */
export function concludeExperiments(
  facts: Facts,
  experiments: readonly Experiment[],
): { open: Experiment[]; proofs: Experiment[] } {
  const next = experiments.flatMap((experiment) => followed(facts, experiment) ?? []);
  const isProof = ({ worksSinceMs }: Experiment): boolean =>
    facts.nowMs - worksSinceMs >= TIMES.experimentMs + facts.heartbeatDelayMs;
  return { open: next.filter((each) => !isProof(each)), proofs: next.filter(isProof) };
}

function followed(facts: Facts, experiment: Experiment): Experiment | null {
  const { assignments, brokers } = facts.state;
  const row = assignments.get(experiment.shard);
  const worker = brokers.get(experiment.worker.id);
  const owner = row && brokers.get(row.leader);
  if (worker?.incarnation !== experiment.worker.incarnation || !isServing(worker)) return null;
  if (row === undefined || owner === undefined || row.parked !== undefined) return null;
  if (owner.id === worker.id || isFailing(row)) return row.move && { ...experiment, worksSinceMs: Infinity };
  const works = assessShard(facts, row, owner) === 'works' && facts.isHeard(owner);
  return {
    ...experiment,
    worker,
    worksSinceMs: works ? Math.min(experiment.worksSinceMs, facts.nowMs) : Infinity,
  };
}
