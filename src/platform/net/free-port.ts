import { randomInt } from 'node:crypto';
import { once } from 'node:events';
import { createServer } from 'node:net';
import { EvenkeelError } from '../../errors.ts';
import { fieldOf } from '../thrown.ts';

/**
 * These lie below the ports that systems hand out, to outgoing connections and to servers that ask for port 0. Any process could
 * otherwise be given the chosen port before its server listens.
 */
const PORTS = { from: 20_000, below: 32_768 };
const TRIES = 100;
/** Any other error is about the host, and is left for the server to report. */
const PORT_ERRORS: readonly unknown[] = ['EADDRINUSE', 'EACCES'];

/**
 * Chooses a port for a server that will listen later.
 *
 * @param chosen - ports that are meant for other servers
 * @throws {EvenkeelError} `address_in_use`
 */
export async function freePort(host: string, chosen: readonly number[] = []): Promise<number> {
  for (let tries = 0; tries < TRIES; tries++) {
    const port = randomInt(PORTS.from, PORTS.below);
    if (!chosen.includes(port) && !PORT_ERRORS.includes(await tryListening(host, port))) return port;
  }
  throw new EvenkeelError('address_in_use', `found no free port on ${host}; give a port other than 0`);
}

/** Returns the code of the error that a server would get there, such as `EADDRINUSE`, or null if it could listen. */
export async function tryListening(host: string, port: number): Promise<string | null> {
  const server = createServer();
  try {
    await once(server.listen({ host, port }), 'listening');
    return null;
  } catch (error) {
    return String(fieldOf(error, 'code'));
  } finally {
    server.close();
  }
}
