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

/**
 * Chooses a port for a server that will listen later.
 *
 * @param chosen - ports that are meant for other servers
 * @throws {EvenkeelError} `address_in_use`
 */
export async function freePort(host: string, chosen: readonly number[] = []): Promise<number> {
  for (let tries = 0; tries < TRIES; tries++) {
    const port = randomInt(PORTS.from, PORTS.below);
    if (!chosen.includes(port) && !(await isInUse(host, port))) return port;
  }
  throw new EvenkeelError('address_in_use', `found no free port on ${host}; choose one yourself`);
}

/** Any other reason for which a server cannot listen there is left for that server to report. */
export async function isInUse(host: string, port: number): Promise<boolean> {
  const server = createServer();
  try {
    await once(server.listen({ host, port }), 'listening');
    return false;
  } catch (error) {
    return fieldOf(error, 'code') === 'EADDRINUSE';
  } finally {
    server.close();
  }
}
