// Whose certificates count at a broker's port. Each problem is in words that follow "the certificate".
import type { Certificate } from '../../../platform/net/net.ts';
import { namesIn, type CertifiedName } from '../../../platform/tls/names.ts';
import { OPERATOR_ROLES } from '../../../protocol/index.ts';

const KINDS: readonly string[] = ['broker', ...OPERATOR_ROLES];

/** The first name of a broker or operator counts, as it does at a node. */
export function ownerOf(certificate: Certificate, clusterId: string): CertifiedName | undefined {
  return namesIn(certificate, clusterId).find(({ kind }) => KINDS.includes(kind));
}

/** Returns why a certificate is not that of this broker, or without one, of any broker or operator; else `null`. */
export function ownerProblem(certificate: Certificate, clusterId: string, broker?: string): string | null {
  const owner = ownerOf(certificate, clusterId);
  if (owner === undefined) return `names no broker or operator of cluster ${clusterId}`;
  if (owner.limit !== '') return 'is limited to some resources';
  if (broker === undefined || (owner.kind === 'broker' && owner.name === broker)) return null;
  return `names ${owner.kind}/${owner.name}, not broker/${broker}`;
}
