import { createServer as createHttpServer, type IncomingMessage, type Server as HttpServer } from 'node:http';
import { createServer, type Server } from 'node:net';
import type { Duplex } from 'node:stream';
import { EvenkeelError } from '../../errors.ts';
import { parseAddress } from './address.ts';
import { BROWSER_HEADERS, isForKnownHost, isFromForeignPage } from './browser-rules.ts';
import type { Listener, ListenOptions, Route } from './net.ts';
import { ReadTurns } from './limits/read-turns.ts';
import { refuseRequest, refuseSocket } from './refusal.ts';
import { SocketGate, type Restriction } from './limits/socket-gate.ts';
import { CLOSE_GRACE_MS, WebSocketConnection } from './ws-connection.ts';
import { WebSocketServer } from './ws.ts';
import { CLOSE } from './close-codes.ts';

/** The head of a request or upgrade: its size in bytes, and how long a client may take to send it, ms. */
const HEAD_LIMITS = { maxHeaderSize: 16 * 1024, headersTimeout: 10_000, connectionsCheckingInterval: 2_000 };
/**
 * How long an idle HTTP connection stays open. A load balancer must close first, or it answers 502 on a connection that
 * has just ended. The most patient ones wait 600 s.
 */
const KEEP_ALIVE_MS = 620_000;
/** A socket with more HTTP requests than this without a response is dropped. */
export const MAX_PIPELINED = 32;

/** The state of a socket while it carries HTTP. */
interface HttpClient {
  readonly restriction: Restriction | null;
  unanswered: number;
  endPace(): void;
}

interface Parts {
  readonly host: string;
  readonly open: Set<WebSocketConnection>;
  readonly clients: WeakMap<Duplex, HttpClient>;
  readonly turns: ReadTurns;
}

const FOREIGN_PAGE: Restriction = {
  kind: 'origin',
  status: 403,
  reason: 'requests from web pages of another origin are refused',
};
const UNKNOWN_HOST: Restriction = {
  kind: 'host',
  status: 403,
  reason: 'this node does not go by that host name: use its IP address, or add the name to --allowed-hosts',
};

/** `Net.listen` on a real port. A socket passes the gate, then HTTP, and then may become a WebSocket. */
export async function listen(address: string, options: ListenOptions): Promise<Listener> {
  const parsed = parseAddress(address);
  if (parsed === null) {
    throw new EvenkeelError(
      'invalid_argument',
      `${address} is not an address: give host:port, for example 127.0.0.1:7401`,
    );
  }
  const { host, port } = parsed;
  const open = new Set<WebSocketConnection>();
  const clients = new WeakMap<Duplex, HttpClient>();
  const turns = new ReadTurns();
  const server = createServer({ allowHalfOpen: true, noDelay: true });
  await bind(server, address, host, port);
  const http = serveHttp(options, { host, open, clients, turns });
  const gate = new SocketGate(options, (socket, restriction) => {
    clients.set(socket, { restriction, unanswered: 0, endPace: turns.pace(socket) });
    readHttp(http, socket);
  });
  server.on('connection', (socket) => gate.accept(socket));
  // The server reports an error if the process has run out of file descriptors. The port stays open.
  server.on('error', ({ message }) => options.onRefused?.({ kind: 'limit', host: '', reason: message }));
  const close = async (): Promise<void> => {
    const closed = new Promise<void>((resolve) => server.close(() => resolve()));
    gate.close();
    for (const connection of open) connection.close(CLOSE.draining, 'shutting down');
    http.close();
    const drop = setTimeout(() => http.closeAllConnections(), CLOSE_GRACE_MS);
    await closed;
    clearTimeout(drop);
  };
  return { address: boundAddress(server, host), close };
}

function serveHttp(options: ListenOptions, parts: Parts): HttpServer {
  const { routes, http, probes = [], hosts = [] } = options;
  const names = new Set([parts.host, ...hosts].map((name) => name.toLowerCase()));
  const screen = (request: IncomingMessage, isProbe: boolean): Restriction | undefined => {
    // On a listener without HTTP, a web page can only request an upgrade, and its browser then sends
    // `Origin`.
    const mayBePage = http !== undefined || request.headers.origin !== undefined;
    let refusal = isProbe ? undefined : (parts.clients.get(request.socket)?.restriction ?? undefined);
    if (isFromForeignPage(request, names)) refusal ??= FOREIGN_PAGE;
    if (mayBePage && !isForKnownHost(request, names)) refusal ??= UNKNOWN_HOST;
    if (refusal !== undefined) options.onRefused?.({ ...refusal, host: request.socket.remoteAddress ?? '' });
    return refusal;
  };
  const settings = { ...HEAD_LIMITS, keepAliveTimeout: KEEP_ALIVE_MS, shouldUpgradeCallback: wantsWebSocket };
  const server = createHttpServer(settings, (request, response) => {
    const client = parts.clients.get(request.socket);
    if (
      client === undefined ||
      (client.unanswered += 1) > (client.restriction === null ? MAX_PIPELINED : 1)
    ) {
      request.socket.destroy();
      return;
    }
    response.once('finish', () => (client.unanswered -= 1));
    const refusal = screen(request, probes.includes(pathOf(request)));
    if (refusal !== undefined) return refuseRequest(response, refusal);
    if (http === undefined)
      return refuseRequest(response, { status: 404, reason: 'this port serves only WebSockets' });
    for (const [name, value] of Object.entries(BROWSER_HEADERS)) response.setHeader(name, value);
    if (client.restriction !== null) response.setHeader('connection', 'close');
    http(request, response);
  });
  const upgrades = new Map(Object.entries(routes).map(([path, route]) => [path, upgradeTo(route, parts)]));
  server.on('upgrade', (request: IncomingMessage, socket: Duplex, head: Buffer) => {
    // An upgrade is refused while responses are outstanding, because they would be written into the WebSocket
    // stream.
    if (parts.clients.get(socket)?.unanswered !== 0) return void socket.destroy();
    const refusal = screen(request, false);
    const upgrade = upgrades.get(pathOf(request));
    if (refusal === undefined && upgrade !== undefined) upgrade(request, socket, head);
    else refuseSocket(socket, refusal ?? { status: 404, reason: `no such path: ${pathOf(request)}` });
  });
  // The HTTP server has no port of its own, but it enforces its time limits only after a `listening` event.
  server.emit('listening');
  return server;
}

function readHttp(server: HttpServer, socket: Duplex): void {
  server.emit('connection', socket);
  // A `data` listener makes Node's HTTP parser read through the stream. Without one, the parser reads
  // directly from the system and bypasses `ReadTurns`.
  socket.off('data', ignore).on('data', ignore);
}

function ignore(): void {}

/** A server may ignore an offer such as `Upgrade: h2c` (RFC 9110, 7.8), which Java and curl make unasked. */
function wantsWebSocket({ headers }: IncomingMessage): boolean {
  return headers.upgrade?.toLowerCase() === 'websocket';
}

function pathOf({ url = '' }: IncomingMessage): string {
  return url.split('?', 1)[0] ?? '';
}

type Upgrade = (request: IncomingMessage, socket: Duplex, head: Buffer) => void;

function upgradeTo(route: Route, { open, clients, turns }: Parts): Upgrade {
  const known = [...route.subprotocols, ...(route.optionalSubprotocols ?? [])];
  const sockets = new WebSocketServer({
    noServer: true,
    clientTracking: false,
    perMessageDeflate: false,
    maxPayload: route.maxPayloadBytes,
    handleProtocols: (offered) => known.find((name) => offered.has(name)) ?? false,
  });
  return (request, socket, head) => {
    if (route.subprotocols.length > 0 && !offersOneOf(request, route.subprotocols)) {
      const reason = `offer one of these subprotocols: ${route.subprotocols.join(', ')}`;
      refuseSocket(socket, { status: 400, reason });
      return;
    }
    sockets.handleUpgrade(request, socket, head, (webSocket) => {
      clients.get(socket)?.endPace();
      const { remoteAddress, remotePort } = request.socket;
      const connection = new WebSocketConnection(webSocket, request, `${remoteAddress}:${remotePort}`, {
        turns,
        maxSilenceMs: route.maxSilenceMs,
      });
      open.add(connection);
      webSocket.once('close', () => open.delete(connection));
      route.onConnection(connection);
    });
  };
}

function bind(server: Server, address: string, host: string, port: number): Promise<void> {
  return new Promise((resolve, reject) => {
    server.once('error', (error: NodeJS.ErrnoException) => {
      reject(
        error.code === 'EADDRINUSE'
          ? new EvenkeelError(
              'address_in_use',
              `${address} is in use by another program: stop it or choose another address`,
            )
          : new EvenkeelError('invalid_argument', `cannot listen on ${address}: ${error.message}`, {
              errno: error.code,
            }),
      );
    });
    server.listen({ host, port }, () => {
      server.removeAllListeners('error');
      resolve();
    });
  });
}

function boundAddress(server: Server, host: string): string {
  const bound = server.address();
  if (bound === null || typeof bound === 'string') throw new Error('a listener without an address');
  return host.includes(':') ? `[${host}]:${bound.port}` : `${host}:${bound.port}`;
}

function offersOneOf(request: IncomingMessage, wanted: readonly string[]): boolean {
  const offered = (request.headers['sec-websocket-protocol'] ?? '').split(',');
  return offered.some((name) => wanted.includes(name.trim()));
}
