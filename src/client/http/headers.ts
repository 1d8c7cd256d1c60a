import type { IncomingHttpHeaders, IncomingMessage, OutgoingHttpHeaders } from 'node:http';
import { isIPv6 } from 'node:net';
import { fieldOf } from '../../platform/thrown.ts';

/** Marks a request that a worker has passed on. Its value is `<random text>;wait=<ms>`. The mark grants nothing. */
export const HOP_HEADER = 'evenkeel-hop';
/** Repeats the mark in a refusal. So no answer of the service's own is taken for one. */
export const REFUSED_HEADER = 'evenkeel-refused';

/** These concern one connection (RFC 9110, 7.6.1). */
const HOP_BY_HOP: ReadonlySet<string> = new Set([
  'connection',
  'keep-alive',
  'proxy-authenticate',
  'proxy-authorization',
  'proxy-connection',
  'te',
  'trailer',
  'transfer-encoding',
  'upgrade',
]);

/** Returns the headers that a proxy passes on. The pseudo-headers of HTTP/2 are not among them. */
export function endToEnd(headers: IncomingHttpHeaders): OutgoingHttpHeaders {
  const named = headers.connection?.split(',').map((name) => name.trim().toLowerCase());
  const kept: OutgoingHttpHeaders = {};
  for (const name in headers) {
    if (!HOP_BY_HOP.has(name) && !name.startsWith(':') && named?.includes(name) !== true)
      kept[name] = headers[name];
  }
  return kept;
}

/** Returns the headers of a request for its owner, which say who has sent it (RFC 7239). */
export function forwardedHeaders({ headers, socket, httpVersion }: IncomingMessage): OutgoingHttpHeaders {
  const kept = endToEnd(headers);
  const append = (name: string, value: string): void => {
    kept[name] = kept[name] === undefined ? value : `${String(kept[name])}, ${value}`;
  };
  const { remoteAddress: from = 'unknown' } = socket;
  const authority = headers.host ?? headers[':authority']?.toString();
  if (headers.host === undefined && authority !== undefined) kept['host'] = authority;
  const host = authority === undefined ? '' : `;host="${authority.replaceAll(/["\\]/g, '\\$&')}"`;
  const proto = fieldOf(socket, 'encrypted') === true ? 'https' : 'http';
  append('forwarded', `for=${isIPv6(from) ? `"[${from}]"` : from}${host};proto=${proto}`);
  append('x-forwarded-for', from);
  append('via', `${httpVersion} evenkeel`);
  kept['x-forwarded-proto'] ??= proto;
  // The owner's server would say "continue" to this worker, which has said it to the caller already.
  delete kept['expect'];
  return kept;
}

/** Returns how long the sender of a mark still waits for the work to begin, ms. */
export function waitOf(mark: string): number {
  return Number(/;wait=(\d{1,9})$/.exec(mark)?.[1] ?? Infinity);
}

/** Whether a `Content-Type` is that of server-sent events. */
export function isEventStream(type: unknown): boolean {
  return typeof type === 'string' && /^text\/event-stream/i.test(type);
}

/** Once Node has seen the length, it changes or refuses a `Content-Disposition` beyond ASCII. */
export function lengthLast(headers: OutgoingHttpHeaders): OutgoingHttpHeaders {
  if (headers['content-disposition'] === undefined) return headers;
  const { 'content-length': length, ...others } = headers;
  return length === undefined ? others : { ...others, 'content-length': length };
}
