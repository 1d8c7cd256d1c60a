// How the owner shows a route the socket of the caller, in place of that of the other worker.
import { X509Certificate } from 'node:crypto';
import type { Socket } from 'node:net';
import type { TLSSocket } from 'node:tls';

/** The properties of a socket that say who is at its ends. */
const FIELDS = [
  'remoteAddress',
  'remotePort',
  'remoteFamily',
  'localAddress',
  'localPort',
  'localFamily',
  'encrypted',
  'authorized',
  'authorizationError',
  'servername',
] as const;

/** The caller's TLS certificate as DER in base64, and then the values of `FIELDS`. What a socket lacks is `null`. */
export type Ends = readonly [certificate: string | null, ...fields: unknown[]];

const CONNECTION = Symbol('evenkeel connection');

/** How each property of the caller's socket is read. */
const READERS = new Map<PropertyKey, (ends: Ends) => unknown>([
  ...FIELDS.map((name, at) => [name, (ends: Ends) => ends[at + 1] ?? undefined] as const),
  // Without these, a route would take the certificate of the other worker for that of its caller.
  ['getPeerX509Certificate', tlsMethod(certificateOf)],
  ['getPeerCertificate', tlsMethod((ends) => certificateOf(ends)?.toLegacyObject() ?? {})],
]);

export function endsOf(connection: Socket): Ends {
  const socket = connection as Partial<TLSSocket>;
  const ends: [...Ends] = [socket.getPeerCertificate?.()?.raw?.toString('base64') ?? null];
  for (const name of FIELDS) ends.push(socket[name] ?? null);
  return ends;
}

/** Gives a connection the caller's ends for good. That suits only an upgrade, whose connection has one caller. */
export function setEnds(socket: Socket, ends: Ends): void {
  for (const [name, read] of READERS)
    Object.defineProperty(socket, name, { value: read(ends), configurable: true, writable: true });
}

/**
 * Returns a socket that has the caller's ends, and otherwise acts as the connection. The connection itself will
 * carry the requests of other callers, while this request may still be logged or worked on.
 */
export function standInFor(connection: Socket, ends: Ends): Socket {
  return new Proxy(connection, new StandIn(ends));
}

/** Returns the connection over which a request has really come, given its `socket`. */
export function connectionOf(socket: Socket & { [CONNECTION]?: Socket }): Socket {
  return socket[CONNECTION] ?? socket;
}

class StandIn implements ProxyHandler<Socket> {
  readonly #ends: Ends;

  constructor(ends: Ends) {
    this.#ends = ends;
  }

  get(connection: Socket, name: PropertyKey): unknown {
    if (name === CONNECTION) return connection;
    const read = READERS.get(name);
    if (read !== undefined) return read(this.#ends);
    const value: unknown = connection[name as keyof Socket];
    const isMethod =
      typeof value === 'function' && name !== 'constructor' && !Object.hasOwn(connection, name);
    return isMethod ? value.bind(connection) : value;
  }

  set(connection: Socket, name: PropertyKey, value: unknown): boolean {
    return Reflect.set(connection, name, value);
  }
}

function tlsMethod(call: (ends: Ends) => unknown): (ends: Ends) => unknown {
  return (ends) => (READERS.get('encrypted')!(ends) === true ? () => call(ends) : undefined);
}

function certificateOf([certificate]: Ends): X509Certificate | undefined {
  return certificate === null ? undefined : new X509Certificate(Buffer.from(certificate, 'base64'));
}
