import { EvenkeelError } from '../../../errors.ts';
import type { Connection } from '../../../platform/net/net.ts';
import type { DataHost } from '../data-api.ts';
import { ownerOf } from './certificates.ts';

/** The name under which a broker registers `/data` with TLS. The name tells a client that it must use TLS. */
export const DATA_TLS_ADDRESS = 'data-tls';

/**
 * Returns the data host, restricted to what the role in the client's certificate allows. A client without a
 * certificate is unrestricted, since the listener has allowed plain text.
 */
export function dataHostFor({ handshake }: Connection, host: DataHost, clusterId: string): DataHost {
  if (!handshake?.certificate) return host;
  const role = ownerOf(handshake.certificate, clusterId)?.kind;
  if (role === 'operate' || role === 'admin') return host;
  const deny = (): never => {
    const message = `a certificate of the role ${role} may only ${role === 'view' ? 'read' : 'copy'} records: use one of the role operate`;
    throw new EvenkeelError('permission_denied', message);
  };
  return {
    idOf: role === 'view' ? host.idOf.bind(host) : deny,
    serve: role === 'view' ? host.serve.bind(host) : deny,
    beforeAppend: deny,
    mayAcknowledge: host.mayAcknowledge.bind(host),
    whyBlocked: host.whyBlocked.bind(host),
    addLoad: host.addLoad.bind(host),
  };
}
