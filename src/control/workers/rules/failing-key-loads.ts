// Judges workers that cannot load keys. Such a worker backs off like a worker whose handlers fail, and its
// shards leave.
import { hasFailingHandlers, type WorkerKeyLoads } from '../../../../placement/model/index.ts';
import {
  faultAfterMs,
  hasLoaded,
  hasOnlyFailed,
  isSuspect,
  othersDoBetter,
  releasesThatCannotLoad,
  type ServiceRelease,
} from '../../../../placement/service/index.ts';
import type { BrokerRow } from '../../../state/index.ts';
import type { Facts } from '../facts.ts';
import type { IncidentOf, Ruling } from '../incidents.ts';
import { backOff, damps } from './handler-failures.ts';

/**
 * The longest time that callers lose when such a worker is tried again, ms. The first back-off is twice as
 * long.
 */
const TRY_MS = 10_000;

export interface KeyLoadRuling extends Ruling {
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
  earlier: readonly IncidentOf<'outdone'>[],
  all: readonly WorkerKeyLoads[],
): KeyLoadRuling {
  const { state, nowMs } = facts;
  const workerOf = ({ broker }: WorkerKeyLoads): BrokerRow => state.brokers.get(broker)!;
  const idOf = (loads: WorkerKeyLoads): string =>
    `${loads.resource} ${loads.broker} ${workerOf(loads).incarnation}`;
  const known = new Map(earlier.map(({ id, sinceMs }) => [id, sinceMs]));
  const sinceMs = (loads: WorkerKeyLoads): number => known.get(idOf(loads)) ?? nowMs;

  const suspects = damps(state) ? all.filter(isSuspect) : [];
  const outdone = suspects.filter((loads) => othersDoBetter(loads, all, state.brokers));
  const atFault = new Set(outdone.filter((loads) => nowMs - sinceMs(loads) >= faultAfterMs(loads)));
  // A worker counts as failed even before its first back-off is applied. The halt must begin at the same time,
  // or the worker's shards would go to other workers of its release.
  const failed = all.filter(
    (loads) => hasOnlyFailed(loads, workerOf(loads)) || (!hasLoaded(loads) && atFault.has(loads)),
  );
  return {
    incidents: outdone.map((loads) => ({ kind: 'outdone', id: idOf(loads), sinceMs: sinceMs(loads) })),
    commands: [...atFault]
      .map(workerOf)
      .filter((worker) => !hasFailingHandlers(worker))
      .map((worker) => backOff(facts, { worker, activationMs: TRY_MS })),
    cannotLoad: [...new Set([...atFault, ...failed])].filter((loads) => hasFailingHandlers(workerOf(loads))),
    halted: releasesThatCannotLoad(all, state.brokers, failed),
    retried: new Set(failed.map(({ broker }) => broker)),
  };
}
