import { releaseOf, splitShard, type Broker, type StuckSaves } from '../model/index.ts';
import { FAILED_KEYS } from './failed-keys.ts';
import { newerReleases, type ServiceRelease } from './failing-requests.ts';

/**
 * Returns the releases whose rollout halts because they cannot save keys, while no other release has that
 * trouble. A worker that has saved before counts only with many keys, because a few may just be bad keys.
 */
export function releasesThatCannotSave(
  stuck: readonly StuckSaves[],
  brokers: ReadonlyMap<string, Broker>,
): ServiceRelease[] {
  if (stuck.length === 0) return [];
  return newerReleases(brokers.values()).flatMap(({ resource, release }) => {
    const troubled = stuck.filter(({ shard }) => splitShard(shard).resource === resource);
    const isAlone = troubled.every(({ broker }) => releaseOf(brokers.get(broker)) === release);
    const isBroken = troubled.some(({ keys, isUnproven }) => isUnproven === true || keys >= FAILED_KEYS.many);
    return isAlone && isBroken ? { resource, release } : [];
  });
}
