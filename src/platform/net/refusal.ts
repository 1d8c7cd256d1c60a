import { STATUS_CODES, type IncomingMessage, type ServerResponse } from 'node:http';
import type { Duplex } from 'node:stream';
import { BROWSER_HEADERS } from './browser-rules.ts';

/** Why a listener turns a request away before any handler sees it. */
export interface ListenerRefusal {
  readonly status: number;
  readonly reason: string;
}

/** How the reason begins if a client's certificate is refused. Clients rely on it. */
export const CLIENT_CERTIFICATE = 'the client certificate';

/**
 * The header that repeats the reason from the body, because a WebSocket client reads only the head of a
 * response.
 */
const REASON_HEADER = 'evenkeel-refusal';
const MAX_REASON_LENGTH = 300;
/** How long a refused client may take to read the response, ms. */
const LINGER_MS = 1_000;

export function refuseRequest(response: ServerResponse, refusal: ListenerRefusal): void {
  const { headers, body } = responseTo(refusal);
  response.writeHead(refusal.status, headers).end(body);
}

/** Responds on a socket that the HTTP server does not own, and closes it even if the client does not. */
export function refuseSocket(socket: Duplex, refusal: ListenerRefusal): void {
  const { headers, body } = responseTo(refusal);
  const lines = Object.entries(headers).map(([name, value]) => `${name}: ${value}\r\n`);
  const drop = setTimeout(() => socket.destroy(), LINGER_MS).unref();
  socket.on('error', () => {}).once('close', () => clearTimeout(drop));
  socket.end(`HTTP/1.1 ${refusal.status} ${STATUS_CODES[refusal.status]}\r\n${lines.join('')}\r\n${body}`);
  socket.resume();
}

/** Returns why a server refused an upgrade, safe to print. */
export function reasonOf({ statusCode, headers }: IncomingMessage): string {
  const { bun } = process.versions;
  // Status 101 accepts an upgrade, but `node:http` of Bun 1.3 reports it as an ordinary response.
  if (statusCode === 101 && bun !== undefined)
    return `Bun ${bun} cannot open a WebSocket through node:http. Use Bun 1.5 or later, or Node`;
  const reason = headers[REASON_HEADER];
  return `${typeof reason === 'string' ? plain(reason) : 'it refused the upgrade'} (status ${statusCode})`;
}

/** Returns the headers that tell a client what to do about a status (RFC 9110, 10.2.3 and 15.5.22). */
export function adviceFor(status: number): Record<string, string> {
  if (status === 426) return { upgrade: 'TLS/1.3, HTTP/1.1', connection: 'upgrade, close' };
  return status === 429 || status === 503 ? { 'retry-after': '1' } : {};
}

function responseTo({ status, reason }: ListenerRefusal): { headers: Record<string, string>; body: string } {
  const body = `${plain(reason)}\n`;
  const headers = {
    ...BROWSER_HEADERS,
    connection: 'close',
    ...adviceFor(status),
    'content-type': 'text/plain; charset=utf-8',
    'content-length': String(body.length),
    [REASON_HEADER]: plain(reason),
  };
  return { headers, body };
}

/**
 * Shortens a reason and replaces all but printable ASCII, because a reason may quote text from the other end.
 */
function plain(text: string): string {
  return text.slice(0, MAX_REASON_LENGTH).replaceAll(/[^ -~]/g, '?');
}
