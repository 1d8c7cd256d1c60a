import type { IncomingMessage } from 'node:http';
import { isIP } from 'node:net';
import { TLSSocket } from 'node:tls';

/** On every HTTP response: no inline script, no frame around it, no guessing of types, no cache. */
export const BROWSER_HEADERS: Readonly<Record<string, string>> = {
  'content-security-policy':
    "default-src 'self'; object-src 'none'; base-uri 'none'; form-action 'none'; frame-ancestors 'none'",
  'x-content-type-options': 'nosniff',
  'cache-control': 'no-store',
  'referrer-policy': 'no-referrer',
  'cross-origin-resource-policy': 'same-origin',
};

/**
 * Whether a request comes from a web page of another origin. Browsers let any page reach a loopback listener. They
 * send `Origin` with writes and upgrades, and `Sec-Fetch-Site` with plain GETs too. Programs send neither.
 *
 * @param listed - the listener's host names, in lower case.
 */
export function isFromForeignPage(request: IncomingMessage, listed: ReadonlySet<string>): boolean {
  const { origin, 'sec-fetch-site': site = 'none' } = request.headers;
  if (site !== 'none' && site !== 'same-origin' && !followsLink(request)) return true;
  if (origin === undefined) return false;
  const { host = '', 'x-forwarded-host': forwarded } = request.headers;
  if (isOriginOf(host, origin)) return false;
  // A proxy that replaces `Host` keeps the browser's in this header. A page cannot set it without the listener's consent.
  const [outer = ''] = String(forwarded ?? '').split(',');
  return !isOriginOf(outer, origin) || !isKnownHost(outer, request, listed);
}

/** Whether a browser opens `/` in a window of its own. The page with the link cannot read that window. */
function followsLink({ method, url = '', headers }: IncomingMessage): boolean {
  const isWindow = headers['sec-fetch-mode'] === 'navigate' && headers['sec-fetch-dest'] === 'document';
  return isWindow && method === 'GET' && url.split('?', 1)[0] === '/';
}

/** The scheme is not compared, because a proxy may end TLS. It only says which port may be left out. */
function isOriginOf(host: string, origin: string): boolean {
  if (!URL.canParse(origin)) return false;
  const page = new URL(origin);
  const usualPort = page.protocol === 'https:' ? 443 : 80;
  return page.host !== '' && [page.host, `${page.host}:${usualPort}`].includes(host.toLowerCase());
}

/**
 * Whether the `Host` of a request is an IP address, `localhost`, a listed name or a name in the listener's certificate.
 * With DNS rebinding a page's own name leads here, so its origin looks like the listener's: only the name betrays it.
 *
 * @param listed - in lower case.
 */
export function isForKnownHost(request: IncomingMessage, listed: ReadonlySet<string>): boolean {
  const { host } = request.headers;
  // HTTP/1.0, as some load balancers probe. Browsers always send one.
  return host === undefined || isKnownHost(host, request, listed);
}

function isKnownHost(host: string, { socket }: IncomingMessage, listed: ReadonlySet<string>): boolean {
  const match = /^(?:\[([\da-f:.]+)\]|(\w[\w.-]*))(?::\d+)?$/.exec(host.toLowerCase());
  const name = match?.[1] ?? match?.[2];
  if (name === undefined) return false;
  if (isIP(name) !== 0 || name === 'localhost' || listed.has(name)) return true;
  return socket instanceof TLSSocket && socket.getX509Certificate()?.checkHost(name) !== undefined;
}
