import { isIP } from 'node:net';

/** Where a worker's server listens, as `node:http` takes it. */
export interface Origin {
  readonly protocol: 'http:' | 'https:';
  readonly hostname: string;
  readonly port: string;
  /** Without it, TLS would check the certificate against the caller's `Host`. */
  readonly servername: string;
}

/** Reads an address such as `http://10.0.0.7:8080`, `wss://w1.example.org` or `10.0.0.7:8080`. Returns `null` for others. */
export function originOf(address: string): Origin | null {
  const text = address.includes('://') ? address.replace(/^ws/i, 'http') : `http://${address}`;
  if (!URL.canParse(text)) return null;
  const { protocol, hostname: host, port } = new URL(text);
  if (protocol !== 'http:' && protocol !== 'https:') return null;
  const hostname = host.replace(/^\[(.*)\]$/, '$1');
  return { protocol, hostname, port, servername: isIP(hostname) === 0 ? hostname : '' };
}
