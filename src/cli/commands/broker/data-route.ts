// Chooses how to reach a broker's data port. A token is never sent there, since the broker could use it at
// the nodes.
import { EvenkeelError } from '../../../errors.ts';
import type { ConnectOptions } from '../../../platform/net/net.ts';
import type { Session } from '../../framework/cluster-command.ts';

export interface DataRoute extends Pick<ConnectOptions, 'tls'> {
  readonly address: string;
}

/**
 * Returns the route to a broker's data port. It uses TLS if the broker offers that and the command has a
 * certificate.
 */
export async function dataRouteTo(
  { id, addresses }: { readonly id: string; readonly addresses: Readonly<Record<string, string>> },
  { client, tlsKeys }: Session,
): Promise<DataRoute> {
  const { DATA_ADDRESS, DATA_TLS_ADDRESS, ownerProblem } = await import('../../../client/kit/index.ts');
  const { [DATA_ADDRESS]: plain, [DATA_TLS_ADDRESS]: secured } = addresses;
  const keys = tlsKeys?.();
  if (secured !== undefined && keys?.cert !== undefined) {
    const { clusterId } = await client.call('security.whoami', { consistency: 'local' });
    return {
      address: secured,
      tls: { keys, check: (certificate) => ownerProblem(certificate, clusterId, id) },
    };
  }
  if (plain !== undefined) return { address: plain };
  if (secured !== undefined) {
    const message = `broker ${id} takes certificates, not tokens: give --cert and --key from \`evenkeel security issue operate/NAME\``;
    throw new EvenkeelError('unauthenticated', message);
  }
  throw new EvenkeelError(
    'refused',
    `broker ${id} has no address "${DATA_ADDRESS}": only reference brokers take this command`,
  );
}
