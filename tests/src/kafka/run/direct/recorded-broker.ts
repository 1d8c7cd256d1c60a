// Plays the answers of a real Kafka on loopback. recorded/README.md describes them.
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { createServer, type AddressInfo, type Socket } from 'node:net';
import { createServer as createTlsServer, type TlsOptions } from 'node:tls';
import { onTestFinished } from 'vitest';

export interface Recording {
  readonly api: string;
  readonly case: string;
  readonly broker: number;
  readonly request: string;
  readonly response: string;
  readonly requestFields;
  readonly responseFields;
}

export const readRecorded = (name: string): string =>
  readFileSync(new URL(`recorded/${name}`, import.meta.url), 'utf8');
export const recordingsIn = (name: string): Recording[] =>
  readRecorded(name)
    .trim()
    .split('\n')
    .map((line) => JSON.parse(line));
const CALLS = recordingsIn('calls.jsonl');

export const recorded = (api: string, name: string): Recording =>
  CALLS.find((each) => each.api === api && each.case === name)!;
/** A request in hex, without the number that pairs it with its response. */
export const withoutId = (hex: string): string => hex.slice(0, 16) + hex.slice(24);
export const isSameApi = (a: string, b: string): boolean => a.slice(8, 12) === b.slice(8, 12);

/** Replaces the recorded address of each broker in a response. */
export function withPorts(response: string, portOf: (broker: number) => number): string {
  const addressOf = (port: number) =>
    Buffer.from('127.0.0.1').toString('hex') + port.toString(16).padStart(8, '0');
  return [1, 2, 3, 4, 5, 6].reduce(
    (hex, id) => hex.replaceAll(addressOf(19_090 + id), addressOf(portOf(id))),
    response,
  );
}

/**
 * Starts a broker for the present test, and returns its port.
 * @param answer Returns the response to a request, both in hex. Without one, the broker stays silent.
 */
export async function listen(
  answer: (request: string, socket: Socket) => string | undefined,
  tls?: TlsOptions,
): Promise<number> {
  const sockets = new Set<Socket>();
  const serve = (socket: Socket) => {
    let bytes = Buffer.alloc(0);
    sockets.add(socket.on('error', () => {}));
    socket.on('data', (chunk) => {
      for (
        bytes = Buffer.concat([bytes, chunk]);
        bytes.length >= 4 && bytes.length >= 4 + bytes.readInt32BE();
      ) {
        const request = bytes.toString('hex', 0, 4 + bytes.readInt32BE());
        bytes = bytes.subarray(request.length / 2);
        const response = answer(request, socket);
        if (response !== undefined)
          socket.write(response.slice(0, 8) + request.slice(16, 24) + response.slice(16), 'hex');
      }
    });
  };
  const server = tls === undefined ? createServer(serve) : createTlsServer(tls, serve);
  await once(server.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => {
    for (const socket of sockets) socket.destroy();
    server.close();
  });
  return (server.address() as AddressInfo).port;
}
