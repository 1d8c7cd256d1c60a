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
 */
export function isFromForeignPage({ headers }: IncomingMessage): boolean {
  const { origin, host, 'sec-fetch-site': site = 'none' } = headers;
  if (site !== 'none' && site !== 'same-origin') return true;
  return origin !== undefined && (!URL.canParse(origin) || new URL(origin).host !== host);
}

/**
 * Whether the `Host` of a request is an IP address, `localhost`, a listed name or a name in the listener's certificate.
 * With DNS rebinding a page's own name leads here, so its origin looks like the listener's: only the name betrays it.
 *
 * @param listed - in lower case.
 */
export function isForKnownHost({ headers, socket }: IncomingMessage, listed: ReadonlySet<string>): boolean {
  // HTTP/1.0, as some load balancers probe. Browsers always send one.
  if (headers.host === undefined) return true;
  const match = /^(?:\[([\da-f:.]+)\]|(\w[\w.-]*))(?::\d+)?$/.exec(headers.host.toLowerCase());
  const name = match?.[1] ?? match?.[2];
  if (name === undefined) return false;
  if (isIP(name) !== 0 || name === 'localhost' || listed.has(name)) return true;
  return socket instanceof TLSSocket && socket.getX509Certificate()?.checkHost(name) !== undefined;
}
