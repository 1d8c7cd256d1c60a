import type { IncomingHttpHeaders, IncomingMessage, OutgoingHttpHeaders } from 'node:http';
import { isIPv6 } from 'node:net';
import { fieldOf } from '../../platform/thrown.ts';
import { headerLines, valuesByName } from './as-sent.ts';

/**
 * The header that marks a request as forwarded by a worker. Its value is `<random text>;wait=<ms>`. It grants
 * no rights.
 */
export const HOP_HEADER = 'evenkeel-hop';
/** The header in which a worker describes the caller of a hop, and proves that it is a worker. */
export const CALLER_HEADER = 'evenkeel-caller';
/**
 * The header in which a worker's refusal repeats the hop header's value. It tells a refusal from any answer
 * of the service itself.
 */
export const REFUSED_HEADER = 'evenkeel-refused';

/** The hop-by-hop headers, which concern one connection and are not forwarded (RFC 9110, 7.6.1). */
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

/** The headers that any hop may drop, add or extend, apart from those that frame the body. */
const CHANGED_BY_HOP: ReadonlySet<string> = new Set([
  ...[...HOP_BY_HOP].filter((name) => name !== 'transfer-encoding'),
  'expect',
  'forwarded',
  'via',
  'x-forwarded-for',
  'x-forwarded-proto',
  HOP_HEADER,
  CALLER_HEADER,
]);

/** Returns a test for the name of a header, in any spelling: is it among those that every hop changes, or in `more`? */
export function changedByHop(more: readonly string[]): (name: string) => boolean {
  return (name) => CHANGED_BY_HOP.has(name.toLowerCase()) || more.includes(name.toLowerCase());
}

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

/**
 * Returns the headers with which a request is forwarded to its owner. They also name the original caller (RFC
 * 7239).
 */
export function forwardedHeaders(request: IncomingMessage): OutgoingHttpHeaders {
  const { socket, httpVersion } = request;
  const headers = headersAsSent(request);
  const kept = endToEnd(headers);
  const append = (name: string, value: string): void => {
    kept[name] = kept[name] === undefined ? value : [kept[name], value].flat().join(', ');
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
  // `Expect` is dropped, since this worker has already sent "100 Continue" to the caller.
  delete kept['expect'];
  Reflect.deleteProperty(kept, CALLER_HEADER);
  return kept;
}

/** Returns the headers without the changes of middleware, which the owner will make itself. */
function headersAsSent(request: IncomingMessage): IncomingHttpHeaders {
  const values = valuesByName(headerLines(request));
  const headers: IncomingHttpHeaders = {};
  for (const [name, all] of Object.entries(values))
    headers[name] = all.length === 1 || name === 'host' ? all[0] : all;
  if (values['connection'] !== undefined) headers.connection = values['connection'].join(', ');
  return headers;
}

/** Gives headers the caller's spelling and order, which a route can see in `rawHeaders`. */
export function spelledAsSent(request: IncomingMessage, headers: OutgoingHttpHeaders): OutgoingHttpHeaders {
  const spellings = new Map(headerLines(request).map(([name]) => [name.toLowerCase(), name]));
  const names = new Set(
    [...spellings.keys(), ...Object.keys(headers)].filter((name) => Object.hasOwn(headers, name)),
  );
  // Node changes or refuses a `Content-Disposition` with characters beyond ASCII if it sees the length first.
  if (names.has('content-disposition') && names.delete('content-length')) names.add('content-length');
  return Object.fromEntries([...names].map((name) => [spellings.get(name) ?? name, headers[name]]));
}

/** Reads from a hop header how long the forwarding worker still waits for the work to begin, ms. */
export function waitOf(mark: string): number {
  return Number(/;wait=(\d{1,9})$/.exec(mark)?.[1] ?? Infinity);
}

/** Whether a `Content-Type` is that of server-sent events. */
export function isEventStream(type: unknown): boolean {
  return typeof type === 'string' && /^text\/event-stream/i.test(type);
}

/**
 * Moves `Content-Length` behind the other headers. If Node sees the length first, it changes or refuses a
 * `Content-Disposition` with characters beyond ASCII.
 */
export function lengthLast(headers: OutgoingHttpHeaders): OutgoingHttpHeaders {
  if (headers['content-disposition'] === undefined) return headers;
  const { 'content-length': length, ...others } = headers;
  return length === undefined ? others : { ...others, 'content-length': length };
}
