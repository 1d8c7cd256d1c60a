// A worker that cannot load keys backs off like one whose handlers fail, and its shards leave.
import { hasFailingHandlers, type WorkerLoads } from '../../../../placement/model/index.ts';
import {
  hasJustFailed,
  hasLoaded,
  hasOnlyFailed,
  loadsAtFault,
  releasesThatCannotLoad,
  type ServiceRelease,
} from '../../../../placement/service/index.ts';
import type { BrokerRow } from '../../../state/index.ts';
import type { Facts } from '../facts.ts';
import type { Verdict } from '../incidents.ts';
import { backOff, damps } from './handler-failures.ts';

/** What a try of such a worker costs the callers of its keys at worst, ms. The first back-off is twice as long. */
const TRY_MS = 10_000;

export interface LoadRuling {
  readonly commands: readonly Verdict[];
  /** The loads whose worker backs off already, so that its shards should leave. */
  readonly cannotLoad: readonly WorkerLoads[];
  /** The releases whose rollout halts. */
  readonly halted: readonly ServiceRelease[];
  /** The workers that have only failed. They get shards again after each back-off, since nothing else could clear their release. */
  readonly retried: ReadonlySet<string>;
}

export function judgeLoads(facts: Facts, all: readonly WorkerLoads[]): LoadRuling {
  const { state, nowMs } = facts;
  const workerOf = ({ broker }: WorkerLoads): BrokerRow => state.brokers.get(broker)!;
  const atFault = damps(state) ? loadsAtFault(all, state.brokers, nowMs) : [];
  // The halt must begin together with the first back-off, or the worker's shards would go to others of its release.
  const failed = all.filter(
    (loads) => hasOnlyFailed(loads, workerOf(loads)) || (!hasLoaded(loads) && atFault.includes(loads)),
  );
  return {
    commands: atFault
      .map(workerOf)
      .filter((worker) => !hasFailingHandlers(worker))
      .map((worker) => backOff(facts, { worker, activationMs: TRY_MS })),
    cannotLoad: all.filter((loads) => hasJustFailed(loads) && hasFailingHandlers(workerOf(loads))),
    halted: releasesThatCannotLoad(all, state.brokers, failed),
    retried: new Set(failed.map(({ broker }) => broker)),
  };
}
