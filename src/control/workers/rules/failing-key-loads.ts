// Judges workers that cannot load keys. Such a worker backs off like a worker whose handlers fail, and its
// shards leave.
import { hasFailingHandlers, type Reports, type WorkerKeyLoads } from '../../../../placement/model/index.ts';
import {
  FAILED_KEYS,
  failsMoreOften,
  followFailureRates,
  hasJustFailed,
  hasLoaded,
  hasOnlyFailed,
  keepsFailing,
  releasesThatCannotLoad,
  suspectedKeyLoads,
  type ServiceRelease,
} from '../../../../placement/service/index.ts';
import type { BrokerRow } from '../../../state/index.ts';
import type { Facts } from '../facts.ts';
import { ofKind, type Incident, type Ruling } from '../incidents.ts';
import { backOff, damps } from './handler-failures.ts';
import {
  followKeyLoadExperiments,
  isProven,
  shardOf,
  withTestedKeys,
  withTestedShards,
} from './key-load-experiments.ts';
import { followExperimentWaits, waitsForExperiment } from './experiment-waits.ts';

/**
 * The longest time that callers lose when such a worker is tried again, ms. The first back-off is twice as
 * long.
 */
const TRY_MS = 10_000;

export interface KeyLoadRuling extends Ruling {
  /** What the experiments need of the planner. */
  readonly experiments: Required<Pick<Reports, 'triedElsewhere' | 'failLoads' | 'experimentEndedAtMs'>>;
  /** The loads of the workers that are already backing off, and whose shards should therefore leave. */
  readonly cannotLoad: readonly WorkerKeyLoads[];
  /** The releases whose rollout halts. */
  readonly halted: readonly ServiceRelease[];
  /**
   * The workers that have never loaded a key. They get shards again after each back-off, because nothing else
   * could clear their release.
   */
  readonly retried: ReadonlySet<string>;
}

export function judgeKeyLoads(
  facts: Facts,
  earlier: readonly Incident[],
  reported: readonly WorkerKeyLoads[],
): KeyLoadRuling {
  const { state, nowMs } = facts;
  const before = {
    waits: ofKind(earlier, 'experimentWait'),
    experiments: ofKind(earlier, 'keyLoadExperiment'),
  };
  const all = reported
    .map((loads) => withTestedKeys(loads, before.experiments))
    .map((loads) => withTestedShards(loads, before.experiments));
  const workerOf = ({ broker }: WorkerKeyLoads): BrokerRow => state.brokers.get(broker)!;
  const rates = followFailureRates(ofKind(earlier, 'failureRates')[0]?.rates ?? new Map(), all, nowMs);
  const failsMore = (loads: WorkerKeyLoads): boolean => failsMoreOften(rates, loads, nowMs);
  const suspects = damps(state) ? suspectedKeyLoads(all, state.brokers, nowMs, failsMore) : [];
  // A worker that has never loaded a key needs no experiment. Its shards have just worked on their last owners.
  const testable = suspects.filter((loads) => hasLoaded(loads) && !hasFailingHandlers(workerOf(loads)));
  const toTest = testable.filter((loads) => !waitsForExperiment(loads, before, nowMs));
  const experiments = followKeyLoadExperiments(facts, before.experiments, toTest, all);
  const incidents = [
    ...experiments,
    ...followExperimentWaits(before.waits, { all, tested: toTest }, experiments, nowMs),
  ];
  const atFault = suspects.filter((loads) => !hasLoaded(loads) || isProven(experiments, loads));
  // Count a worker as failed even before its first back-off is applied. The halt must begin at the same time,
  // or the worker's shards would go to other workers of its release.
  const failed = all.filter(
    (loads) => hasOnlyFailed(loads, workerOf(loads)) || (!hasLoaded(loads) && atFault.includes(loads)),
  );
  const leaving = experiments.filter(({ step }) => step === 'leaving');
  const ended = experiments.filter(({ step, sinceMs }) => step === 'over' && sinceMs < nowMs);
  // A few failed keys keep an experiment's one shard away from a worker. They must not send all other shards to its peers.
  const failsFew = (loads: WorkerKeyLoads): boolean =>
    hasJustFailed(loads) && loads.failed.keys >= FAILED_KEYS.few;
  const failing = all.filter((loads) => (leaving.length > 0 ? failsFew(loads) : keepsFailing(loads, nowMs)));
  return {
    incidents: rates.size > 0 ? [...incidents, { kind: 'failureRates', rates }] : incidents,
    experiments: {
      triedElsewhere: new Map(leaving.map((each) => [shardOf(each), each.worker])),
      failLoads: new Set(suspects.length > 0 ? failing.map(({ broker }) => broker) : []),
      experimentEndedAtMs: Math.max(0, ...ended.map(({ sinceMs }) => sinceMs)),
    },
    commands: atFault
      .map(workerOf)
      .filter((worker) => !hasFailingHandlers(worker))
      .map((worker) => backOff(facts, { worker, activationMs: TRY_MS })),
    cannotLoad: all.filter((loads) => hasJustFailed(loads) && hasFailingHandlers(workerOf(loads))),
    halted: releasesThatCannotLoad(all, state.brokers, failed),
    retried: new Set(failed.map(({ broker }) => broker)),
  };
}
