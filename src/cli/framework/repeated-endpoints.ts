// This file decides what repeated `--endpoints` flags mean. A script may override a default with another
// cluster, or it may list the nodes of one cluster. Only the nodes' answers tell these cases apart. Cluster
// ids do not, because two clusters may have the same id.
import { AdminClient, type AdminClientOptions } from '../../client/admin/admin-client.ts';
import { EvenkeelError } from '../../errors.ts';
import { parseAddress } from '../../platform/net/address.ts';

/** How long a probe may take, in ms. That is longer than a node waits for the status of another member. */
const PROBE_MS = 3_000;

/** The nodes of a cluster, as one of them sees them. */
interface Group {
  /** The ids of the nodes' data directories, which are unique to this cluster. */
  readonly directories: readonly string[];
  readonly members: readonly { readonly host: string; readonly isDown: boolean }[];
}

/**
 * What an endpoint has replied to a probe. `forbidden` means that the node accepts the credentials, but that
 * they may not list members, as is the case for a broker's credentials.
 */
type Reply = Group | 'forbidden' | 'unauthenticated' | 'silent';

/** One endpoint of the command line, and what it has replied. */
export interface Probe {
  readonly endpoint: string;
  readonly isInLastFlag: boolean;
  readonly reply: Reply;
}

/** Asks each endpoint once which cluster it belongs to. */
export function probeEndpoints(
  connection: AdminClientOptions & { readonly endpoints: readonly string[] },
  lastFlag: readonly string[],
): Promise<Probe[]> {
  const probes = [...new Set(connection.endpoints)].map(async (endpoint) => {
    const client = new AdminClient({ ...connection, endpoints: [endpoint], timeoutMs: PROBE_MS });
    const reply = await askForGroup(client).catch(replyOfFailure);
    client.close();
    return { endpoint, isInLastFlag: lastFlag.includes(endpoint), reply };
  });
  return Promise.all(probes);
}

async function askForGroup(client: AdminClient): Promise<Group> {
  const { items } = await client.call('member.list', { consistency: 'local' });
  const { members } = await client.call('cluster.status', { consistency: 'local' });
  return {
    directories: items.map(({ directory }) => directory),
    members: members.map(({ address, role }) => ({ host: hostOf(address), isDown: role === 'unreachable' })),
  };
}

function replyOfFailure(error: unknown): Reply {
  if (!(error instanceof EvenkeelError)) throw error;
  if (error.code === 'permission_denied') return 'forbidden';
  return error.code === 'unauthenticated' ? 'unauthenticated' : 'silent';
}

/**
 * Returns the endpoints of the cluster that the last flag names. Those of the last flag come first, so they are dialed
 * first even where the replies cannot tell the clusters apart. If no node answers, all endpoints count.
 */
export function endpointsOfLastCluster(probes: readonly Probe[]): string[] {
  const last = probes.filter(({ isInLastFlag }) => isInLastFlag);
  const earlier = probes.filter(({ isInLastFlag }) => !isInLastFlag);
  const silent = probes.filter(({ reply }) => reply === 'silent');
  const witness = [...earlier, ...last].findLast(({ reply }) => reply !== 'silent');
  if (witness === undefined) return probes.map(({ endpoint }) => endpoint);
  const isOneCluster = areDownMembers(silent, witness);
  const belongs = ({ reply }: Probe): boolean => {
    if (reply === 'silent') return isOneCluster;
    return (witness.isInLastFlag || isOneCluster) && isSameCluster(reply, witness.reply);
  };
  return [...last, ...earlier.filter(belongs)].map(({ endpoint }) => endpoint);
}

function isSameCluster(a: Reply, b: Reply): boolean {
  if (typeof a === 'string' || typeof b === 'string') return a === b;
  return a.directories.some((directory) => b.directories.includes(directory));
}

/**
 * Whether the silent endpoints can be members of the answering node's cluster: that node must report at least
 * as many members as down. Addresses cannot be compared exactly, because members know only each other's peer
 * addresses.
 */
function areDownMembers(silent: readonly Probe[], { endpoint, reply }: Probe): boolean {
  if (typeof reply === 'string') return reply === 'forbidden' || silent.length === 0;
  const downHosts = reply.members.filter(({ isDown }) => isDown).map(({ host }) => host);
  const clientsUsePeerHosts = reply.members.some(({ host }) => host === hostOf(endpoint));
  return (
    silent.length <= downHosts.length &&
    (!clientsUsePeerHosts || silent.every((probe) => downHosts.includes(hostOf(probe.endpoint))))
  );
}

function hostOf(address: string): string {
  return parseAddress(address)?.host ?? address;
}
