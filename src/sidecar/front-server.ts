// The settings of the server for callers. They follow those of a stock proxy, where Node's defaults suit an application.
import { createServer, ServerResponse, type IncomingMessage, type Server } from 'node:http';
import { createServer as createTlsServer } from 'node:https';
import type { Socket } from 'node:net';
import type { Certificates } from './certificates.ts';

/** How long a caller may take for the head of a request, and may stall in its upload or in reading its answer, ms. */
const STALL_MS = 60_000;

export function createFrontServer(certificates: Certificates | null, stallMs = STALL_MS): Server {
  function endIfStalled(this: ServerResponse, socket: Socket): void {
    if (awaitsCaller(this)) socket.destroy();
    else socket.setTimeout(stallMs);
  }
  /** Without a listener, Node would also close a connection that is silent because the program takes its time. */
  class PatientResponse extends ServerResponse {
    constructor(...parts: ConstructorParameters<typeof ServerResponse<IncomingMessage>>) {
      super(...parts);
      this.on('timeout', endIfStalled);
    }
  }
  const settings = {
    // Node's default would close a connection that a load balancer keeps for a minute, and race with its next request.
    keepAliveTimeout: 75_000,
    // An upload that keeps sending may take any time.
    requestTimeout: 0,
    headersTimeout: STALL_MS,
    maxHeaderSize: 64 * 1024,
    // Any other upgrade, such as one to HTTP/2, would let a caller send requests that the sidecar does not see.
    shouldUpgradeCallback: ({ headers }: IncomingMessage) => headers.upgrade?.toLowerCase() === 'websocket',
    ServerResponse: PatientResponse as typeof ServerResponse,
  };
  return (certificates?.keep(createTlsServer(settings)) ?? createServer(settings)).setTimeout(stallMs);
}

/** Whether it is the caller's turn, to send more of its request or to read more of its answer. */
export function awaitsCaller({ req: request, socket }: ServerResponse): boolean {
  const owesBody = !request.complete && request.readableLength === 0;
  return owesBody || (socket?.writableLength ?? 0) > 0;
}

/** Turns a request in absolute form, `GET http://host/path`, into the usual form, as RFC 9112 (3.2.2) asks. */
export function toOriginForm(request: IncomingMessage): void {
  const { url = '', rawHeaders } = request;
  const found = url.startsWith('/') ? null : /^https?:\/\/(?:[^/?#]*@)?([^/?#]+)\/?(.*)$/is.exec(url);
  if (found === null) return;
  const [, host = '', rest = ''] = found;
  request.url = `/${rest}`;
  request.headers.host = host;
  const at = rawHeaders.findIndex((text, index) => index % 2 === 0 && text.toLowerCase() === 'host');
  if (at === -1) rawHeaders.push('Host', host);
  else rawHeaders[at + 1] = host;
}
