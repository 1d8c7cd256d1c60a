// Says which loads of keys fail, and where the cause probably lies.
import { compareStrings, type WorkerLoads } from '../../../../placement/model/index.ts';
import {
  hasLoaded,
  hasOnlyFailed,
  keepsFailing,
  releasesThatCannotLoad,
  TIMES,
} from '../../../../placement/service/index.ts';
import { firstOf } from '../../../platform/text/lists.ts';
import { serviceReleaseText } from '../../../views/deploys.ts';
import { fact, type Fact } from './facts.ts';
import type { Observed } from './service.ts';

/** A line of the check `requests`. A note does not fail the check. */
export interface LoadLine {
  readonly text: string;
  readonly isNote?: true;
  readonly facts: readonly Fact[];
}

export function loadLines({ state, observed }: Observed): LoadLine[] {
  const all = (observed?.keyLoads ?? []).toSorted((a, b) => compareStrings(a.broker, b.broker));
  const nowMs = observed?.nowMs ?? state.timeMs;
  const isSick = (loads: WorkerLoads): boolean =>
    keepsFailing(loads, nowMs) || hasOnlyFailed(loads, state.brokers.get(loads.broker));
  const halts = releasesThatCannotLoad(all, state.brokers).map((release) => ({
    text: `the rollout of ${serviceReleaseText(release)} is halted, because it cannot load keys: roll back, or deploy a fix`,
    facts: [fact('rollout_halted', release)],
  }));
  const resources = [...new Set(all.map(({ resource }) => resource))].sort(compareStrings);
  const failures = resources.flatMap((resource) => {
    const own = all.filter((loads) => loads.resource === resource);
    const sick = own.filter(isSick);
    const others = own.filter((loads) => !isSick(loads) && hasLoaded(loads));
    return sick.length > 0 ? sickLine(resource, sick, others.length) : singleFailureNote(own, nowMs);
  });
  return [...failures, ...halts];
}

/**
 * Returns the line about workers that keep failing to load keys. `healthy` is the number of other workers
 * whose loads succeed: if there are none, the store is blamed, and otherwise the way to it.
 */
function sickLine(resource: string, sick: readonly WorkerLoads[], healthy: number): LoadLine {
  const workers = firstOf(sick.map(({ broker }) => broker));
  const error = sick[0]?.failed?.error;
  const text =
    healthy === 0
      ? `no worker can load the keys of ${resource} (${error}): check their store`
      : `${workers} cannot load keys of ${resource} (${error}): check the way from there to the store`;
  const facts = sick.map(({ broker, failed }) => fact('loads_fail', { resource, broker, ...failed }));
  return { text, facts };
}

function singleFailureNote(loads: readonly WorkerLoads[], nowMs: number): LoadLine | [] {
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
