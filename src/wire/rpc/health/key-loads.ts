// Says which loads of keys fail, and where the cause probably lies.
import {
  compareStrings,
  hasFailingHandlers,
  type WorkerKeyLoads,
} from '../../../../placement/model/index.ts';
import {
  failsNearlyAll,
  FAILED_KEYS,
  hasLoaded,
  hasOnlyFailed,
  keepsFailing,
  OVERDUE_ERROR,
  releasesThatCannotLoad,
  TIMES,
} from '../../../../placement/service/index.ts';
import { firstOf } from '../../../platform/text/lists.ts';
import { serviceReleaseText } from '../../../views/deploys.ts';
import { fact, type Fact } from './facts.ts';
import type { Observed } from './service.ts';

/** Callers suffer from a backlog of loads once they wait this long, ms. */
const LONG_WAIT_MS = 10_000;

/** A line of the check `requests`. A note does not fail the check. */
export interface KeyLoadLine {
  readonly text: string;
  readonly isNote?: true;
  readonly facts: readonly Fact[];
}

export function keyLoadLines({ state, observed }: Observed): KeyLoadLine[] {
  const all = (observed?.keyLoads ?? []).toSorted((a, b) => compareStrings(a.broker, b.broker));
  const nowMs = observed?.nowMs ?? state.timeMs;
  const isBlamed = ({ broker }: WorkerKeyLoads): boolean => {
    const worker = state.brokers.get(broker);
    return worker !== undefined && hasFailingHandlers(worker);
  };
  // Loads that throw may be what a program wants, so they fail the check only if callers are known to suffer.
  const failsCallers = ({ broker, failed }: WorkerKeyLoads): boolean => {
    const traffic = observed?.traffic?.find((each) => each.broker === broker) ?? { requests: 0, failed: 0 };
    return (failed?.failsCallers ?? traffic.failed > 0) || failsNearlyAll(traffic);
  };
  const isSick = (loads: WorkerKeyLoads): boolean =>
    (keepsFailing(loads, nowMs) && (failsCallers(loads) || isBlamed(loads))) ||
    hasOnlyFailed(loads, state.brokers.get(loads.broker));
  const halts = releasesThatCannotLoad(all, state.brokers).map((release) => ({
    text: `the rollout of ${serviceReleaseText(release)} is halted, because it cannot load keys: roll back, or deploy a fix`,
    facts: [fact('rollout_halted', release)],
  }));
  const resources = [...new Set(all.map(({ resource }) => resource))].sort(compareStrings);
  const failures = resources.flatMap((resource) => {
    const own = all.filter((loads) => loads.resource === resource);
    const sick = own.filter(isSick);
    const others = own.filter((loads) => !isSick(loads) && hasLoaded(loads));
    if (sick.length === 0)
      return backlogLine(resource, own, nowMs) ?? overdueLine(resource, own) ?? singleFailureNote(own, nowMs);
    const isOwnFault = sick.every((loads) => isBlamed(loads) || !hasLoaded(loads));
    return sickLine(resource, sick, others.length === 0 ? 'all' : isOwnFault ? 'own' : 'unknown');
  });
  return [...failures, ...halts];
}

/**
 * Returns the line about workers that keep failing to load keys.
 *
 * @param fault - whether `all` workers fail, or these fail by their `own` fault, or that is `unknown`
 */
function sickLine(
  resource: string,
  sick: readonly WorkerKeyLoads[],
  fault: 'all' | 'own' | 'unknown',
): KeyLoadLine {
  const workers = firstOf(sick.map(({ broker }) => broker));
  const error = sick[0]?.failed?.error;
  const text = {
    all: `no worker can load the keys of ${resource} (${error}): check their store`,
    own: `${workers} cannot load keys of ${resource} (${error}): check the way from there to the store`,
    unknown: `keys of ${resource} fail to load on ${workers} (${error}): check their store`,
  }[fault];
  const facts = sick.map(({ broker, failed }) => fact('loads_fail', { resource, broker, ...failed }));
  return { text, facts };
}

/** Returns the line about workers whose loads succeed, but only after a long wait, while many more are late. */
function backlogLine(resource: string, loads: readonly WorkerKeyLoads[], nowMs: number): KeyLoadLine | null {
  const slow = loads.filter(({ tookMs, loadedAtMs, failed }) => {
    const isCurrent = nowMs - (loadedAtMs.at(-1) ?? -Infinity) < LONG_WAIT_MS;
    return isCurrent && tookMs >= LONG_WAIT_MS && (failed?.certain?.keys ?? 0) >= FAILED_KEYS.many;
  });
  if (slow.length === 0) return null;
  const seconds = Math.round(Math.max(...slow.map(({ tookMs }) => tookMs)) / 1_000);
  const workers = firstOf(slow.map(({ broker }) => broker));
  return {
    text: `callers wait ${seconds} s for keys of ${resource} to load on ${workers}: check their store and its pool`,
    facts: slow.map(({ broker, failed }) => fact('loads_fail', { resource, broker, ...failed })),
  };
}

/** Returns the line about workers whose loads succeed, but only after their time limit. */
function overdueLine(resource: string, loads: readonly WorkerKeyLoads[]): KeyLoadLine | null {
  const slow = loads.filter(({ overdue }) => (overdue?.keys ?? 0) >= FAILED_KEYS.many);
  if (slow.length === 0) return null;
  const workers = firstOf(slow.map(({ broker }) => broker));
  return {
    text: `keys of ${resource} load only after their time limit on ${workers}: check their store and its pool`,
    facts: slow.map(({ broker, overdue }) =>
      fact('loads_fail', { resource, broker, error: OVERDUE_ERROR, ...overdue }),
    ),
  };
}

function singleFailureNote(loads: readonly WorkerKeyLoads[], nowMs: number): KeyLoadLine | [] {
  const [last] = loads
    .flatMap(({ broker, resource, failed }) => (failed === undefined ? [] : { broker, resource, ...failed }))
    .filter(({ atMs }) => nowMs - atMs < TIMES.requestsCountMs)
    .sort((a, b) => b.atMs - a.atMs);
  if (last === undefined) return [];
  const shard = `${last.resource}/${last.shard}`;
  return {
    text: `a key of ${shard} has failed to load on ${last.broker} (${last.error})`,
    isNote: true,
    facts: [fact('key_load_failed', { ...last, shard })],
  };
}
