import { FIRST_CLUSTER_VERSION, hasReached } from '../../../placement/model/features.ts';
import { EvenkeelError } from '../../errors.ts';
import { CLUSTER_VERSIONS, rangeText, type VersionRange } from '../../version.ts';
import type { PeerIdentity } from './codec.ts';

const STATED = /\+v(\d{1,6})-(\d{1,6})$/;

/**
 * Appends the cluster versions that this release speaks to a boot id. They travel there because members of
 * version 1 refuse a hello with one more value or another protocol number, but treat boot ids as opaque.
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
  if (hasReached({ clusterVersion }, speaks.max + 1)) {
    const text = `${theirs}, but the cluster has risen to ${clusterVersion} and cannot go back: upgrade ${memberId}`;
    return new EvenkeelError('upgrade_required', text);
  }
  if (speaks.min > CLUSTER_VERSIONS.max) {
    const text = `${theirs}, and this node ${rangeText(CLUSTER_VERSIONS)}: upgrade all members to a release between the two first`;
    return new EvenkeelError('upgrade_required', text);
  }
  return null;
}
