import { once } from 'node:events';
import { createServer, type AddressInfo, type Server } from 'node:net';
import { EvenkeelError } from '../errors.ts';
import { parseAddress } from '../platform/net/address.ts';
import { freePort } from '../platform/net/free-port.ts';
import { describeThrown, fieldOf } from '../platform/thrown.ts';

/**
 * Lets a server listen on `host:port`, and returns the address with the port that it has got.
 *
 * @param option - the option that has named the address, for the message
 * @throws {EvenkeelError} `invalid_argument`
 */
export async function listen(server: Server, address: string, option: string): Promise<string> {
  try {
    await once(server.listen(parseAddress(address)!), 'listening');
  } catch (error) {
    const why = fieldOf(error, 'code') === 'EADDRINUSE' ? 'the port is in use' : describeThrown(error);
    throw new EvenkeelError('invalid_argument', `cannot listen on ${address} (${option}): ${why}`);
  }
  return address.replace(/\d+$/, `${(server.address() as AddressInfo).port}`);
}

/** Checks that the addresses, given by their options, are free and differ. Returns them with a free port in place of 0. */
export async function findPorts(addresses: Readonly<Record<string, string>>): Promise<string[]> {
  const servers: Server[] = [];
  const found: string[] = [];
  try {
    for (const [option, address] of Object.entries(addresses)) {
      const { host, port } = parseAddress(address)!;
      const others = found.map((other) => parseAddress(other)!.port);
      const chosen = port === 0 ? address.replace(/\d+$/, `${await freePort(host, others)}`) : address;
      servers.push(createServer((socket) => socket.destroy()));
      found.push(await listen(servers.at(-1)!, chosen, option));
    }
    return found;
  } finally {
    for (const server of servers) server.close();
  }
}

/**
 * Claims the program's port for this process, since a second sidecar would close the shards of the first. The claim is a socket
 * in Linux's abstract namespace, which belongs to the same network as the port and ends with the process.
 *
 * @throws {EvenkeelError} `conflict`
 */
export async function claimProgram(port: number): Promise<void> {
  if (process.platform !== 'linux') return;
  const claim = createServer((socket) => socket.destroy()).unref();
  await once(claim.listen(`\0evenkeel-sidecar-${port}`), 'listening').catch((error: unknown) => {
    if (fieldOf(error, 'code') !== 'EADDRINUSE') throw error;
    throw new EvenkeelError('conflict', `another sidecar stands in front of the program on port ${port}`);
  });
}
