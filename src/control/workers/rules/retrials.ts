// Tells a bad release from a bad shard. If a release halts for its requests, the shard of its trial goes back at once, and the
// release gets another unless it has some. Those stay while they have requests, whether or not these fail.
//
// After a minute without requests they go back too, and the release gets its first shard once more, since the fault may have
// passed and no other shard may have callers. If that shard fails again, or is silent, the release gets one that it has not had.
import { isServing, releaseOf, splitShard } from '../../../../placement/model/index.ts';
import { TIMES, type FailingRelease } from '../../../../placement/service/index.ts';
import type { AssignmentRow } from '../../../state/index.ts';
import { ownedBy, type Facts } from '../facts.ts';
import type { IncidentOf } from '../incidents.ts';

type Retrial = IncidentOf<'retrial'>;

/** Returns the retrials of the halted releases. */
export function judgeRetrials(
  facts: Facts,
  earlier: readonly Retrial[],
  halted: readonly FailingRelease[],
): Retrial[] {
  const { state, nowMs } = facts;
  return halted.flatMap(({ resource, release, isDamped, requests, failsRequests }): Retrial[] => {
    const rows = facts
      .workersOf(resource)
      .filter((worker) => isServing(worker) && releaseOf(worker) === release)
      .flatMap((worker) => ownedBy(state, worker))
      .filter(({ shard }) => splitShard(shard).resource === resource);
    // Until the damping is applied, the shard could go to another worker of the same release.
    if (!isDamped) return [];
    const known = earlier.find((each) => each.resource === resource && each.release === release);
    if (known === undefined) {
      const isFirst = ({ decision }: AssignmentRow): boolean =>
        rows.length === 1 || decision?.rule === 'trial';
      const first = failsRequests ? rows.find(isFirst)?.shard : undefined;
      return [
        {
          kind: 'retrial',
          resource,
          release,
          first,
          tried: first === undefined ? [] : [first],
          sinceMs: nowMs,
        },
      ];
    }
    const isSilent = requests === 0 && nowMs - known.sinceMs >= TIMES.requestsCountMs;
    if (!isSilent && !(known.next !== undefined && failsRequests)) return [known];
    const owned = rows.map(({ shard }) => shard);
    return [{ ...nextTurn(known, owned, state.resources.get(resource)?.shards ?? 0), sinceMs: nowMs }];
  });
}

function nextTurn(retrial: Retrial, owned: readonly string[], shards: number): Retrial {
  const { first, next } = retrial;
  const others = [...new Set([...retrial.tried, ...owned])].filter((shard) => shard !== first);
  if (first !== undefined && next === undefined) return { ...retrial, tried: others, next: first };
  const failed = first === undefined ? [] : [first];
  // Once all shards have been tried, one that was silent may have requests.
  const isLast = others.length + failed.length >= shards;
  return { ...retrial, tried: isLast ? failed : [...failed, ...others], next: undefined };
}
