// Judges workers that cannot load keys. Such a worker backs off like a worker whose handlers fail, and its
// shards leave.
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

/**
 * The longest time that callers lose when such a worker is tried again, ms. The first back-off is twice as
 * long.
 */
const TRY_MS = 10_000;

export interface LoadRuling {
  readonly commands: readonly Verdict[];
  /** The loads of the workers that are already backing off, and whose shards should therefore leave. */
  readonly cannotLoad: readonly WorkerLoads[];
  /** The releases whose rollout halts. */
  readonly halted: readonly ServiceRelease[];
  /**
   * The workers that have never loaded a key. They get shards again after each back-off, because nothing else
   * could clear their release.
   */
  readonly retried: ReadonlySet<string>;
}

export function judgeLoads(facts: Facts, all: readonly WorkerLoads[]): LoadRuling {
  const { state, nowMs } = facts;
  const workerOf = ({ broker }: WorkerLoads): BrokerRow => state.brokers.get(broker)!;
  const atFault = damps(state) ? loadsAtFault(all, state.brokers, nowMs) : [];
  // Count a worker as failed even before its first back-off is applied. The halt must begin at the same time,
  // or the worker's shards would go to other workers of its release.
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
