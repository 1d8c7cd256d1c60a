// What a hop changes about a request, and how the owner undoes it.
import { X509Certificate } from 'node:crypto';
import type { IncomingMessage } from 'node:http';
import type { Socket } from 'node:net';
import type { TLSSocket } from 'node:tls';
import { headerLines, valuesByName, type HeaderLine } from './as-sent.ts';
import { changedByHop } from './headers.ts';

/** The properties of a socket that say who is at its ends. */
const SOCKET_FIELDS = [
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

/** What the first worker says about the caller. */
export interface Claim {
  /** The values of `SOCKET_FIELDS`, with `null` for those that the socket lacks. */
  readonly socket: readonly unknown[];
  /** The caller's TLS certificate, as DER in base64. */
  readonly certificate?: string | undefined;
  readonly httpVersion: string;
  /** The headers that the hop changes, beyond those that every hop does. */
  readonly changed: readonly string[];
  /** The caller's lines of all changed headers, each after its position. */
  readonly lines: readonly (readonly [number, ...HeaderLine])[];
}

/** The connection behind each stand-in for a caller's socket. */
const connections = new WeakMap<Socket, Socket>();

/** Returns the connection over which a request has really come, given its `socket`. */
export function connectionOf(socket: Socket): Socket {
  return connections.get(socket) ?? socket;
}

export function claimOf(request: IncomingMessage, hasBody: boolean): Claim {
  const socket = request.socket as Partial<TLSSocket>;
  const all = headerLines(request).filter(([name]) => !name.startsWith(':'));
  const values = valuesByName(all);
  const named = (values['connection'] ?? [])
    .flatMap((value) => value.toLowerCase().split(','))
    .map((name) => name.trim());
  const lacksHost = values['host'] === undefined && request.httpVersionMajor === 1;
  // The headers that frame a body stay as the hop has them, since they must describe the bytes that arrive.
  const framing = ['content-length', 'transfer-encoding'];
  const changed = [
    ...named.filter((name) => !framing.includes(name)),
    ...(hasBody ? [] : framing),
    ...(lacksHost ? ['host'] : []),
  ];
  const isChanged = changedByHop(changed);
  return {
    socket: SOCKET_FIELDS.map((field) => socket[field] ?? null),
    certificate: socket.getPeerCertificate?.()?.raw?.toString('base64'),
    httpVersion: request.httpVersion,
    changed,
    lines: all.flatMap((line, at) => (isChanged(line[0]) ? [[at, ...line] as const] : [])),
  };
}

/** Makes a request that has come by a hop look as it did to the first worker. */
export function restore(request: IncomingMessage, claim: Claim, isUpgrade: boolean): void {
  restoreHeaders(request, claim);
  // A request of HTTP/2 keeps the hop's version, since frameworks would expect the objects of `node:http2`.
  if (claim.httpVersion === '1.0') Object.assign(request, { httpVersion: '1.0', httpVersionMinor: 0 });
  const fields = socketFields(claim);
  const { socket } = request;
  if (isUpgrade) {
    for (const [name, value] of fields)
      Object.defineProperty(socket, name, { value, configurable: true, writable: true });
    return;
  }
  // The connection will carry the requests of other callers, while this one may still be logged or worked on.
  const standIn = new Proxy(socket, {
    get(_, name): unknown {
      if (fields.has(name)) return fields.get(name);
      const value: unknown = Reflect.get(socket, name);
      const isMethod = typeof value === 'function' && name !== 'constructor' && !Object.hasOwn(socket, name);
      return isMethod ? value.bind(socket) : value;
    },
    set: (_, name, value) => Reflect.set(socket, name, value),
  });
  connections.set(standIn, socket);
  Object.assign(request, { socket: standIn, client: standIn });
}

function restoreHeaders(request: IncomingMessage, claim: Claim): void {
  const isChanged = changedByHop(claim.changed);
  const lines = headerLines(request).filter(([name]) => !isChanged(name));
  for (const [at, ...line] of claim.lines) lines.splice(at, 0, line);
  const { headers } = request;
  const values = valuesByName(lines);
  for (const name in headers) if (isChanged(name)) Reflect.deleteProperty(headers, name);
  for (const name in values) if (isChanged(name)) headers[name] = values[name]!.join(', ');
  Object.assign(request, { rawHeaders: lines.flat(), headersDistinct: values });
}

function socketFields({ socket, certificate }: Claim): Map<PropertyKey, unknown> {
  const fields = new Map<PropertyKey, unknown>(
    SOCKET_FIELDS.map((name, at) => [name, socket[at] ?? undefined]),
  );
  const isTls = fields.get('encrypted') === true;
  const parse = (): X509Certificate | undefined =>
    certificate === undefined ? undefined : new X509Certificate(Buffer.from(certificate, 'base64'));
  // Without these, a route would take the certificate of the other worker for that of its caller.
  fields.set('getPeerX509Certificate', isTls ? parse : undefined);
  fields.set('getPeerCertificate', isTls ? (): object => parse()?.toLegacyObject() ?? {} : undefined);
  return fields;
}
