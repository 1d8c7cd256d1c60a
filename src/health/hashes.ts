import type { MemberRow } from './member-status.ts';
import { fact } from './facts.ts';
import type { Finding } from './check.ts';

/** The fingerprints of a member's state. */
export type MemberHashes = Pick<MemberRow, 'id' | 'appliedIndex' | 'stateHash' | 'hashAt'>;

/**
 * Returns a failed check if two members have different states at the same index, and otherwise null. A difference is an
 * internal error that no retry repairs.
 */
export function differingState(members: readonly MemberHashes[]): Finding | null {
  const byIndex = new Map<string, string>();
  for (const member of members) {
    const points = [
      member.hashAt ? { at: `mark ${member.hashAt.index}`, hash: member.hashAt.hash } : null,
      member.stateHash ? { at: `index ${member.appliedIndex}`, hash: member.stateHash } : null,
    ];
    for (const point of points) {
      if (point === null) continue;
      const other = byIndex.get(point.at) ?? point.hash;
      if (other !== point.hash) {
        const detail =
          `${member.id} has another state than a member at the same ${point.at}; ` +
          'compare their hashes with evenkeel cluster status, and stop the member that differs from the others';
        return { name: 'hashes', ok: false, detail, facts: [fact('state_differs', { member: member.id })] };
      }
      byIndex.set(point.at, point.hash);
    }
  }
  return null;
}
