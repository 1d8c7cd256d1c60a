// Says which loads of keys fail, and whose `check` fails.
import { compareStrings, hasFailingHandlers, type WorkerKeyLoads } from '../../placement/model/index.ts';
import {
  FAILED_KEYS,
  hasLoaded,
  hasOnlyFailed,
  isCutOffFromStore,
  isSuspect,
  keyLoadErrorOf,
  releasesThatCannotLoad,
  TIMES,
} from '../../placement/service/index.ts';
import { firstOf } from '../platform/text/lists.ts';
import { serviceReleaseText } from '../views/deploys.ts';
import { fact, type Fact } from './facts.ts';
import type { Observed } from './service.ts';

/** A line of the check `requests`. A note does not fail the check. */
export interface KeyLoadLine {
  readonly text: string;
  readonly isNote?: true;
  readonly facts: readonly Fact[];
}

export function keyLoadLines({ state, observed }: Observed): KeyLoadLine[] {
  const all = (observed?.keyLoads ?? []).toSorted((a, b) => compareStrings(a.broker, b.broker));
  const nowMs = observed?.nowMs ?? state.timeMs;
  const isAtFault = (loads: WorkerKeyLoads): boolean => {
    const worker = state.brokers.get(loads.broker);
    return (
      hasOnlyFailed(loads, worker) || (worker !== undefined && isSuspect(loads) && hasFailingHandlers(worker))
    );
  };
  // Loads that throw may be what a program wants, so they fail the check only if callers are known to suffer.
  const failsCallers = ({ broker, failed }: WorkerKeyLoads): boolean =>
    failed?.failsCallers ??
    observed?.traffic?.some((each) => each.broker === broker && each.failed > 0) ??
    false;
  const isSick = (loads: WorkerKeyLoads): boolean =>
    isCutOffFromStore(loads) || isAtFault(loads) || (keepsFailing(loads, nowMs) && failsCallers(loads));
  const halts = releasesThatCannotLoad(all, state.brokers).map((release) => ({
    text: `the rollout of ${serviceReleaseText(release)} is halted, because it cannot load keys: roll back, or deploy a fix`,
    facts: [fact('rollout_halted', release)],
  }));
  const resources = [...new Set(all.map(({ resource }) => resource))].sort(compareStrings);
  const failures = resources.flatMap((resource) => {
    const own = all.filter((loads) => loads.resource === resource);
    const sick = own.filter(isSick);
    if (sick.length === 0) return [...checkNote(own), ...singleFailureNote(own, nowMs)];
    const haveOthersWorked = own.some((loads) => !isSick(loads) && (hasLoaded(loads) || passesCheck(loads)));
    const isOwnFault = sick.every((loads) => isCutOffFromStore(loads) || !hasLoaded(loads));
    return sickLine(resource, sick, !haveOthersWorked ? 'all' : isOwnFault ? 'own' : 'unknown');
  });
  return [...failures, ...halts];
}

function passesCheck({ check }: WorkerKeyLoads): boolean {
  return check !== undefined && check.error === undefined;
}

/** Whether several keys in a row have recently failed on the worker. */
function keepsFailing(loads: WorkerKeyLoads, nowMs: number): boolean {
  const { keys = 0, atMs = -Infinity } = loads.failed ?? {};
  const least = hasLoaded(loads) ? FAILED_KEYS.many : FAILED_KEYS.few;
  return keys >= least && nowMs - atMs < TIMES.requestsCountMs;
}

/**
 * Returns the line about workers that cannot load keys.
 *
 * @param fault - whether `all` workers fail, or these fail by their `own` fault, or that is `unknown`
 */
function sickLine(
  resource: string,
  sick: readonly WorkerKeyLoads[],
  fault: 'all' | 'own' | 'unknown',
): KeyLoadLine {
  const workers = firstOf(sick.map(({ broker }) => broker));
  const error = keyLoadErrorOf(sick[0]!);
  const text = {
    all: `no worker can load the keys of ${resource} (${error}): check their store`,
    own: `${workers} cannot load keys of ${resource} (${error}): read the log there, and check the way to the store`,
    unknown: `keys of ${resource} fail to load on ${workers} (${error}): check their store`,
  }[fault];
  const facts = sick.map((loads) =>
    fact('loads_fail', { ...loads, keys: loads.failed?.keys ?? 0, error: keyLoadErrorOf(loads) }),
  );
  return { text, facts };
}

/** Returns the note about workers whose `check` fails, although their loads return values. */
function checkNote(loads: readonly WorkerKeyLoads[]): KeyLoadLine[] {
  const failing = loads.filter(({ check }) => check?.error !== undefined);
  if (failing.length === 0) return [];
  const workers = firstOf(failing.map(({ broker }) => broker));
  return [
    {
      text: `the check of ${workers} fails, although keys load there (${failing[0]?.check?.error})`,
      isNote: true,
      facts: failing.map(({ broker, check }) => fact('check_failed', { broker, ...check })),
    },
  ];
}

function singleFailureNote(loads: readonly WorkerKeyLoads[], nowMs: number): KeyLoadLine[] {
  const [last] = loads
    .flatMap(({ broker, resource, failed }) => (failed === undefined ? [] : { broker, resource, ...failed }))
    .filter(({ atMs }) => nowMs - atMs < TIMES.requestsCountMs)
    .sort((a, b) => b.atMs - a.atMs);
  if (last === undefined) return [];
  const shard = `${last.resource}/${last.shard}`;
  return [
    {
      text: `a key of ${shard} has failed to load on ${last.broker} (${last.error})`,
      isNote: true,
      facts: [fact('key_load_failed', { ...last, shard })],
    },
  ];
}
