import { isIP } from 'node:net';
import { EvenkeelError } from '../../errors.ts';

/** Where a worker's server listens, as `node:http` takes it. */
export interface Origin {
  readonly protocol: 'http:' | 'https:';
  readonly hostname: string;
  readonly port: string;
  /**
   * The name that TLS verifies. Without it, Node would check the certificate against the caller's `Host`
   * header.
   */
  readonly servername: string;
}

/**
 * Parses an address such as `http://10.0.0.7:8080`, `wss://w1.example.org` or `10.0.0.7:8080`. Returns `null`
 * for any other form.
 */
export function parseOrigin(address: string): Origin | null {
  const text = address.includes('://') ? address.replace(/^ws/i, 'http') : `http://${address}`;
  if (!URL.canParse(text)) return null;
  const { protocol, hostname: host, port } = new URL(text);
  if (protocol !== 'http:' && protocol !== 'https:') return null;
  const hostname = host.replace(/^\[(.*)\]$/, '$1');
  return { protocol, hostname, port, servername: isIP(hostname) === 0 ? hostname : '' };
}

/**
 * Refuses an address that begins like an HTTP or WebSocket URL but is not valid, and any URL with a password.
 * Other forms pass, since routers accept any address.
 *
 * @throws {EvenkeelError} `invalid_argument`
 */
export function checkAddress(address = ''): void {
  if (/:\/\/[^/]*:[^/]*@/.test(address)) {
    const message = 'joinCluster: address must not contain a password, because every viewer can read it';
    throw new EvenkeelError('invalid_argument', message);
  }
  if (!/^(?:http|ws)s?:\/\//i.test(address) || parseOrigin(address) !== null) return;
  const advice = /\/\/[\da-f]*:[\da-f]*:/i.test(address)
    ? 'put an IPv6 address in brackets, as in http://[fd00::7]:8080'
    : 'it needs a host and a valid port, as in http://10.0.0.7:8080';
  throw new EvenkeelError('invalid_argument', `joinCluster: address is not a valid URL: ${advice}`);
}

/** Returns the error for an address that another worker has registered too. */
export function sharedAddress(other: string): EvenkeelError {
  const message =
    `worker ${other} has the same address, so requests cannot find the owner of their key: give each process an address ` +
    'of its own, not a shared port or that of the balancer (docs/guides/workers.md#several-workers-on-one-machine)';
  return new EvenkeelError('conflict', message, { reason: 'shared_address', broker: other });
}
