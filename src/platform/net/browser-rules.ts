import type { IncomingMessage } from 'node:http';
import { isIP } from 'node:net';
import { TLSSocket } from 'node:tls';

/**
 * The headers of every HTTP response. They forbid inline scripts, embedding in a frame, guessing of content
 * types, and caching.
 */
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
  // A proxy that replaces `Host` keeps the browser's value in `X-Forwarded-Host`. A page cannot set that
  // header without the listener's consent.
  const [outer = ''] = String(forwarded ?? '').split(',');
  return !isOriginOf(outer, origin) || !isKnownHost(outer, request, listed);
}

/**
 * Whether the request is a browser's navigation to `/`, as when somebody clicks a link to the console. That
 * is harmless, because the page with the link cannot read the response.
 */
function followsLink({ method, url = '', headers }: IncomingMessage): boolean {
  const isWindow = headers['sec-fetch-mode'] === 'navigate' && headers['sec-fetch-dest'] === 'document';
  return isWindow && method === 'GET' && url.split('?', 1)[0] === '/';
}

/**
 * Whether an `Origin` header names this host and port. The scheme is not compared, because a proxy may end
 * TLS. The scheme only decides which port is the default.
 */
function isOriginOf(host: string, origin: string): boolean {
  if (!URL.canParse(origin)) return false;
  const page = new URL(origin);
  const usualPort = page.protocol === 'https:' ? 443 : 80;
  return page.host !== '' && [page.host, `${page.host}:${usualPort}`].includes(host.toLowerCase());
}

/**
 * Whether the `Host` of a request is an IP address, `localhost`, a listed name or a name in the listener's
 * certificate. This guards against DNS rebinding, in which a foreign page's own name resolves to the
 * listener, so that only the name gives the page away.
 *
 * @param listed - the allowed host names, in lower case.
 */
export function isForKnownHost(request: IncomingMessage, listed: ReadonlySet<string>): boolean {
  const { host } = request.headers;
  // A request without `Host` is allowed. Some load balancers probe with HTTP/1.0, and browsers always send
  // the header.
  return host === undefined || isKnownHost(host, request, listed);
}

function isKnownHost(host: string, { socket }: IncomingMessage, listed: ReadonlySet<string>): boolean {
  const match = /^(?:\[([\da-f:.]+)\]|(\w[\w.-]*))(?::\d+)?$/.exec(host.toLowerCase());
  const name = match?.[1] ?? match?.[2];
  if (name === undefined) return false;
  if (isIP(name) !== 0 || name === 'localhost' || listed.has(name)) return true;
  return socket instanceof TLSSocket && socket.getX509Certificate()?.checkHost(name) !== undefined;
}
