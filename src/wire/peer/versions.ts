import { FIRST_CLUSTER_VERSION, hasReached } from '../../../placement/model/features.ts';
import { EvenkeelError } from '../../errors.ts';
import { CLUSTER_VERSIONS, OLDEST_PEER_RELEASE, rangeText, type VersionRange } from '../../version.ts';
import type { PeerIdentity } from './codec.ts';

const STATED = /\+v(\d{1,6})-(\d{1,6})$/;

/**
 * Appends the cluster versions that this release speaks to a boot id. They travel there because every release
 * treats boot ids as opaque, so that even the oldest peer is refused for its version and not for its syntax.
 */
export function statingVersions(bootId: string): string {
  return `${bootId}+v${CLUSTER_VERSIONS.min}-${CLUSTER_VERSIONS.max}`;
}

function statedVersions(bootId: string): VersionRange {
  const [, min = FIRST_CLUSTER_VERSION, max = FIRST_CLUSTER_VERSION] = STATED.exec(bootId) ?? [];
  return { min: Number(min), max: Number(max) };
}

/**
 * Returns why a process cannot be a member for the versions that it speaks, or null.
 * @param clusterVersion as far as this member has applied the log, so the cluster may be further
 */
export function versionMismatch(
  { memberId, bootId }: PeerIdentity,
  clusterVersion: number,
): EvenkeelError | null {
  const speaks = statedVersions(bootId);
  const theirs = `${memberId} speaks cluster version ${rangeText(speaks)}`;
  // The rise to the floor needs only a quorum, which is safe because no member below the floor is let in.
  if (speaks.max < CLUSTER_VERSIONS.min) {
    const text =
      `${theirs}, and this node works only beside release ${OLDEST_PEER_RELEASE} or later: ` +
      'stop all nodes, then start the new release on each (docs/guides/upgrade.md)';
    return new EvenkeelError('upgrade_required', text);
  }
  if (hasReached({ clusterVersion }, speaks.max + 1)) {
    const text = `${theirs}, but the cluster has risen to ${clusterVersion} and cannot go back: upgrade ${memberId}`;
    return new EvenkeelError('upgrade_required', text);
  }
  if (speaks.min > CLUSTER_VERSIONS.max) {
    const text = `${theirs}, and this node ${rangeText(CLUSTER_VERSIONS)}: stop all nodes, then start the new release on each`;
    return new EvenkeelError('upgrade_required', text);
  }
  return null;
}
