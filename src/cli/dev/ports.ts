import { createServer } from 'node:net';
import { EvenkeelError } from '../../errors.ts';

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

/** Rejects with `address_in_use`, naming the ports, if some are in use. */
export async function checkFree(ports: readonly NodePorts[], advice: string): Promise<void> {
  const taken: number[] = [];
  for (const port of ports.flatMap(({ client, peer }) => [client, peer])) {
    const reserved = await reserve(port);
    if (reserved === null) taken.push(port);
    else await reserved.release();
  }
  if (taken.length > 0) {
    throw new EvenkeelError('address_in_use', `port ${taken.join(', ')} is in use; ${advice}`);
  }
}

/** Returns distinct free ports. All stay reserved until the last is chosen, so that no two are the same. */
async function freePorts(count: number): Promise<NodePorts[]> {
  const reserved = await Promise.all(Array.from({ length: 2 * count }, () => reserve(0)));
  const ports = reserved.map((each) => each?.port ?? 0);
  for (const each of reserved) await each?.release();
  return Array.from({ length: count }, (_, i) => ({
    client: ports[2 * i] ?? 0,
    peer: ports[2 * i + 1] ?? 0,
  }));
}

interface Reserved {
  readonly port: number;
  release(): Promise<void>;
}

function reserve(port: number): Promise<Reserved | null> {
  return new Promise((resolve) => {
    const server = createServer();
    server.once('error', () => resolve(null));
    server.listen(port, LOOPBACK, () => {
      const address = server.address();
      resolve({
        port: typeof address === 'object' && address !== null ? address.port : port,
        release: () => new Promise((released) => void server.close(() => released())),
      });
    });
  });
}
