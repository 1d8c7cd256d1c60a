import type { Clock } from '../platform/clock.ts';
import { parseAddress } from '../platform/net/address.ts';
import type { Logger } from '../platform/logging/logger.ts';
import type { ListenOptions } from '../platform/net/net.ts';
import { RefusalLog } from '../platform/net/refusal-log.ts';
import { WatchedKeys } from '../platform/tls/watched-keys.ts';
import { MemberNames } from './peer/member-names.ts';
import type { PeerTransportOptions } from './peer/transport.ts';

/** How a node uses TLS. `accept` also allows plain text, while a running cluster moves to TLS. */
export interface TlsConfig {
  /** The directory with `ca.crt`, `tls.crt` and `tls.key`. */
  readonly directory: string;
  readonly peers: 'accept' | 'require';
  readonly clients: 'accept' | 'require';
  /** By member: the DNS name, in lower case, that identifies it if its certificate has no `evenkeel:` URI. */
  readonly peerNames: ReadonlyMap<string, string>;
}

/** Who may connect to the two ports of a node. */
export interface ListenerConfig {
  /** The TLS settings. Without them, both ports use plain text. */
  readonly tls?: TlsConfig | undefined;
  /** Further host names by which clients reach this node. */
  readonly allowedHosts?: readonly string[];
  /** How many connections to the client port one IP address may have. 2,500 by default. */
  readonly maxConnectionsPerAddress?: number;
}

/** The settings of the two ports, and what they share. */
export interface ListenerSettings {
  readonly client: Omit<ListenOptions, 'routes'>;
  readonly peer: Pick<PeerTransportOptions, 'tls' | 'onRefused'>;
  readonly refusals: Readonly<Record<'client' | 'peer', RefusalLog>>;
  /** The node's keys, or null without TLS. The caller must stop them. */
  readonly keys: WatchedKeys | null;
}

/**
 * Loads a node's keys, if it has any, and returns the settings of its ports.
 * @throws EvenkeelError `invalid_argument` if the keys do not work or are not this member's
 */
export async function prepareListeners(options: {
  readonly config: ListenerConfig & {
    clusterId: string;
    nodeId: string;
    members: ReadonlyMap<string, string>;
    advertise?: string | null;
  };
  readonly clock: Clock;
  readonly logger: Logger;
}): Promise<ListenerSettings> {
  const { config, clock, logger } = options;
  const { tls, nodeId, allowedHosts = [], maxConnectionsPerAddress } = config;
  const refusals = { client: new RefusalLog('client', options), peer: new RefusalLog('peer', options) };
  const advertised = config.advertise ? [config.advertise.replace(/:\d+$/, '')] : [];
  const client: ListenerSettings['client'] = {
    hosts: [
      ...allowedHosts,
      parseAddress(config.members.get(nodeId) ?? '')?.host ?? 'localhost',
      ...advertised,
    ],
    maxConnectionsPerAddress,
    onRefused: (refused) => refusals.client.note(refused),
  };
  const peer: ListenerSettings['peer'] = { onRefused: (refused) => refusals.peer.note(refused) };
  if (tls === undefined) return { client, peer, refusals, keys: null };

  const names = new MemberNames(config.clusterId, tls.peerNames);
  const keys = await WatchedKeys.open({
    clock,
    logger,
    directory: tls.directory,
    check: (certificate) => names.problem(certificate, nodeId),
  });
  if (tls.peers === 'accept' || tls.clients === 'accept')
    logger.warn({}, 'this node still accepts plain text: set --peer-tls and --client-tls to require');
  return {
    client: { ...client, tls: { keys, allowPlain: tls.clients === 'accept' } },
    peer: { ...peer, tls: { keys, names, allowPlain: tls.peers === 'accept' } },
    refusals,
    keys,
  };
}
