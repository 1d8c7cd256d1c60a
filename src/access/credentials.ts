import { idProblem } from '../command/index.ts';
import type { Certificate, Handshake } from '../platform/net/net.ts';
import { namesIn } from '../platform/tls/names.ts';
import { BEARER_SUBPROTOCOL_PREFIX } from '../protocol/index.ts';
import { parseRights } from './limited-role.ts';
import type { Principal } from './principal.ts';

/** The credentials that a caller has presented. A token takes precedence over a certificate. */
export interface Credentials {
  /** The caller's IP address. */
  readonly address: string;
  /** A token of this cluster or a JWT, not checked yet. */
  readonly token: string | null;
  /** The principal that the caller's verified certificate names. */
  readonly certified: Principal | null;
}

/**
 * Reads the credentials of a request or an upgrade. A token in the URL is never accepted, since proxies log
 * URLs.
 */
export function readCredentials({ host, headers, certificate }: Handshake, clusterId: string): Credentials {
  const offered = headers['sec-websocket-protocol']?.split(',').map((name) => name.trim());
  const token =
    headers.authorization?.replace(/^Bearer +/i, '') ??
    offered
      ?.find((name) => name.startsWith(BEARER_SUBPROTOCOL_PREFIX))
      ?.slice(BEARER_SUBPROTOCOL_PREFIX.length);
  const certified = certificate === null ? null : findCertifiedPrincipal(certificate, clusterId);
  return { address: host, token: token ?? null, certified };
}

/**
 * Returns the principal from the certificate's first name of the form `evenkeel://<cluster>/<role>/<name>`,
 * which may end in `@<resources>`. A member's certificate has no such name.
 */
function findCertifiedPrincipal(certificate: Certificate, clusterId: string): Principal | null {
  const { expiresAtMs } = certificate;
  for (const { kind, name, limit } of namesIn(certificate, clusterId)) {
    const rights = parseRights(`${kind === 'broker' ? `broker:${name}` : kind}${limit}`);
    if (rights === null || idProblem('name', name) !== null) continue;
    return { name: `cert:${kind}/${name}`, ...rights, expiresAtMs, tokenId: null };
  }
  return null;
}
