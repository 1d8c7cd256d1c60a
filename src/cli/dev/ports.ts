import { EvenkeelError } from '../../errors.ts';
import { freePort, tryListening } from '../../platform/net/free-port.ts';

const LOOPBACK = '127.0.0.1';
/** The distance from a node's client port to its peer port. */
const PEER_OFFSET = 100;
const MAX_PORT = 65_535;

export interface NodePorts {
  readonly client: number;
  readonly peer: number;
}

/**
 * Chooses free ports for some nodes.
 *
 * @param first - the first client port; 0 takes any free ports. Without it the usual ones are taken, or free ones if one of
 * those is in use.
 * @throws `address_in_use` if a given port is in use, `invalid_argument` if it is too high.
 */
export async function choosePorts(
  count: number,
  first: number | undefined,
  usual: number,
): Promise<NodePorts[]> {
  const from = first ?? usual;
  if (from === 0) return freePorts(count);
  const highest = MAX_PORT - PEER_OFFSET - (count - 1);
  if (from > highest) {
    const message = `--port ${from} is too high: with ${count} nodes and their peer ports it must be at most ${highest}`;
    throw new EvenkeelError('invalid_argument', message);
  }
  const wanted = Array.from({ length: count }, (_, i) => ({
    client: from + i,
    peer: from + PEER_OFFSET + i,
  }));
  try {
    await checkFree(wanted, 'choose others with --port');
    return wanted;
  } catch (error) {
    if (first !== undefined) throw error;
    return freePorts(count);
  }
}

/** Rejects with `address_in_use`, naming the ports, if some are in use or not allowed. */
export async function checkFree(ports: readonly NodePorts[], advice: string): Promise<void> {
  const taken: number[] = [];
  for (const port of ports.flatMap(({ client, peer }) => [client, peer]))
    if ((await tryListening(LOOPBACK, port)) !== null) taken.push(port);
  if (taken.length > 0) {
    throw new EvenkeelError('address_in_use', `port ${taken.join(', ')} is in use; ${advice}`);
  }
}

async function freePorts(count: number): Promise<NodePorts[]> {
  const chosen: number[] = [];
  const take = async (): Promise<number> => {
    const port = await freePort(LOOPBACK, chosen);
    chosen.push(port);
    return port;
  };
  const ports: NodePorts[] = [];
  while (ports.length < count) ports.push({ client: await take(), peer: await take() });
  return ports;
}
