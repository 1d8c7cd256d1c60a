import type { IncomingMessage, OutgoingHttpHeaders } from 'node:http';
import { fieldOf } from '../../platform/thrown.ts';
import { valuesAsSent, type RawHead } from './as-sent.ts';

type Lines = Record<string, string | string[]>;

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
/** The public key of the process that refuses a hop. It shows whether the owner's address leads to the owner. */
export const REFUSED_BY_HEADER = 'evenkeel-refused-by';

/** Node silently drops the headers after the first 1,000, and a hop adds a few. */
export const MAX_HEADERS = 990;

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

/** Whether a name in lower case is that of a header that every hop changes, or is in `more`. */
export function isChangedByHop(name: string, more: readonly string[]): boolean {
  return CHANGED_BY_HOP.has(name) || more.includes(name);
}

/** Returns the further headers that the sender has declared as hop-by-hop, in lower case. */
export function namedByConnection(message: RawHead): string[] {
  const named = valuesAsSent(message, 'connection').join().toLowerCase();
  if (named === '' || named === 'keep-alive') return [];
  return named.split(',').map((name) => name.trim());
}

/**
 * Returns the headers of an answer that a proxy passes on, with their spelling and their repeated lines.
 *
 * @param dropped Matches the names, in lower case, of further headers to leave out.
 */
export function endToEnd(rawHeaders: readonly string[], dropped?: RegExp): OutgoingHttpHeaders {
  const named = namedByConnection({ rawHeaders });
  const spellings = new Map<string, string>();
  const kept: Lines = {};
  for (let at = 0; at < rawHeaders.length; at += 2) {
    const name = rawHeaders[at]!.toLowerCase();
    if (HOP_BY_HOP.has(name) || named.includes(name) || dropped?.test(name) === true) continue;
    addLine(kept, spellings.getOrInsert(name, rawHeaders[at]!), rawHeaders[at + 1]!);
  }
  const length = spellings.get('content-length');
  if (length === undefined || !spellings.has('content-disposition')) return kept;
  // If Node sees the length first, it changes or refuses a `Content-Disposition` with characters beyond ASCII.
  const { [length]: value, ...others } = kept;
  return { ...others, [length]: value };
}

function addLine(lines: Lines, name: string, value: string): void {
  const earlier = Object.hasOwn(lines, name) ? lines[name] : undefined;
  if (earlier === undefined) lines[name] = value;
  else if (Array.isArray(earlier)) earlier.push(value);
  else if (name !== 'host') lines[name] = [earlier, value];
}

/**
 * Returns the headers with which a request is forwarded, by their names in lower case. They lack the program's
 * changes to `headers`, which the owner will make itself.
 */
export function forwardedHeaders(request: IncomingMessage, dropped?: RegExp): OutgoingHttpHeaders {
  const { rawHeaders } = request;
  const named = namedByConnection(request);
  const kept: Lines = {};
  for (let at = 0; at < rawHeaders.length; at += 2) {
    const name = rawHeaders[at]!.toLowerCase();
    // `Expect` is dropped, since this worker has already sent "100 Continue" to the caller.
    const isDropped = HOP_BY_HOP.has(name) || name === 'expect' || name === CALLER_HEADER;
    if (isDropped || named.includes(name) || dropped?.test(name) === true) continue;
    addLine(kept, name, rawHeaders[at + 1]!);
  }
  return kept;
}

/**
 * Names the caller as a proxy does, for a server that cannot check a proof. It says no more than it must, since a word about
 * this connection, such as `proto=http`, would contradict what a balancer has said about the caller's.
 */
export function nameCaller({ socket }: IncomingMessage, headers: OutgoingHttpHeaders): void {
  const { remoteAddress: from = 'unknown' } = socket;
  const earlier = headers['x-forwarded-for'];
  headers['x-forwarded-for'] = earlier === undefined ? from : [earlier, from].flat().join(', ');
  if (fieldOf(socket, 'encrypted') === true) headers['x-forwarded-proto'] ??= 'https';
}

/** Adds the proof of a hop. The headers of earlier proxies are left out, since its claim has them. */
export function addProof(headers: OutgoingHttpHeaders, proof: string): void {
  for (const name of ['forwarded', 'via', 'x-forwarded-for'])
    if (name in headers) Reflect.deleteProperty(headers, name);
  headers[CALLER_HEADER] = proof;
}

/** Gives headers the caller's spelling and order, which a route can see in `rawHeaders`. */
export function spelledAsSent(
  { rawHeaders }: IncomingMessage,
  headers: OutgoingHttpHeaders,
): OutgoingHttpHeaders {
  // Node changes or refuses a `Content-Disposition` with characters beyond ASCII if it sees the length first.
  const last = headers['content-disposition'] === undefined ? null : 'content-length';
  const spelled: OutgoingHttpHeaders = {};
  const placed = new Set<string>();
  // These come first, so that a server with a low `maxHeadersCount` cannot take the hop for a caller.
  for (const name of [HOP_HEADER, CALLER_HEADER]) if (name in headers) spelled[name] = headers[name];
  for (let at = 0; at < rawHeaders.length; at += 2) {
    const name = rawHeaders[at]!.toLowerCase();
    if (name === last || !Object.hasOwn(headers, name)) continue;
    spelled[rawHeaders[at]!] = headers[name];
    placed.add(name);
  }
  for (const name in headers) if (!placed.has(name)) spelled[name] = headers[name];
  return spelled;
}

/** Reads from a hop header how long the forwarding worker still waits for the work to begin, ms. */
export function waitOf(mark: string): number {
  return Number(/;wait=(\d{1,9})$/.exec(mark)?.[1] ?? Infinity);
}

/** Whether a `Content-Type` is that of server-sent events. */
export function isEventStream(type: unknown): boolean {
  return typeof type === 'string' && /^text\/event-stream/i.test(type);
}
