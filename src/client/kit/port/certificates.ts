// Decides which certificates a broker's port accepts. Each problem is worded to follow "the certificate" in a
// message.
import type { Certificate } from '../../../platform/net/net.ts';
import { namesIn, type CertifiedName } from '../../../platform/tls/names.ts';
import { OPERATOR_ROLES } from '../../../protocol/index.ts';

const KINDS: readonly string[] = ['broker', ...OPERATOR_ROLES];

/** Returns the first broker or operator that the certificate names. Nodes use the same rule. */
export function ownerOf(certificate: Certificate, clusterId: string): CertifiedName | undefined {
  return namesIn(certificate, clusterId).find(({ kind }) => KINDS.includes(kind));
}

/**
 * Returns why the certificate does not belong to `broker`, or `null` if it does. Without `broker`, any broker
 * or operator is accepted.
 */
export function ownerProblem(certificate: Certificate, clusterId: string, broker?: string): string | null {
  const owner = ownerOf(certificate, clusterId);
  if (owner === undefined) return `names no broker or operator of cluster ${clusterId}`;
  if (owner.limit !== '') return 'is limited to some resources';
  if (broker === undefined || (owner.kind === 'broker' && owner.name === broker)) return null;
  return `names ${owner.kind}/${owner.name}, not broker/${broker}`;
}
