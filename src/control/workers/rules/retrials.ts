// Tells a bad release from a bad shard. If a release halts for its requests with one shard, that shard is replaced at once.
// The next one stays while it has requests, whether or not they fail, and is replaced after a minute without any.
import { isServing, releaseOf, splitShard } from '../../../../placement/model/index.ts';
import { TIMES, type FailingRelease } from '../../../../placement/service/index.ts';
import { ownedBy, type Facts } from '../facts.ts';
import type { IncidentOf } from '../incidents.ts';

type Retrial = IncidentOf<'retrial'>;

/** Returns the retrials of the halted releases that have at most one shard. */
export function judgeRetrials(
  facts: Facts,
  earlier: readonly Retrial[],
  halted: readonly FailingRelease[],
): Retrial[] {
  const { state, nowMs } = facts;
  return halted.flatMap(({ resource, release, isDamped, requests, failsRequests }): Retrial[] => {
    const shards = facts
      .workersOf(resource)
      .filter((worker) => isServing(worker) && releaseOf(worker) === release)
      .flatMap((worker) => ownedBy(state, worker).map(({ shard }) => shard))
      .filter((shard) => splitShard(shard).resource === resource);
    // Until the damping is applied, the shard could go to another worker of the same release.
    if (!isDamped || shards.length > 1) return [];
    const known = earlier.find((each) => each.resource === resource && each.release === release);
    if (known === undefined)
      return [{ kind: 'retrial', resource, release, tried: failsRequests ? shards : [], sinceMs: nowMs }];
    if (requests > 0 || nowMs - known.sinceMs < TIMES.requestsCountMs) return [known];
    const tried = [...new Set([...known.tried, ...shards])];
    // A shard that was silent may have requests by now. The first one has failed, so it is not tried again.
    const isLast = tried.length >= (state.resources.get(resource)?.shards ?? 0);
    return [{ ...known, tried: isLast ? tried.slice(0, 1) : tried, sinceMs: nowMs }];
  });
}
