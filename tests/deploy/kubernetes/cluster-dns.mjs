// Preloaded into the processes of pods (NODE_OPTIONS=--import). Resolves names from the file TEST_HOSTS, and from nowhere else.
import dns from 'node:dns';
import { readFileSync } from 'node:fs';
import { isIP } from 'node:net';

const lookup = dns.lookup;

dns.lookup = (host, ...rest) => {
  const address = isIP(host) === 0 ? JSON.parse(readFileSync(process.env.TEST_HOSTS, 'utf8'))[host] : host;
  if (address !== undefined) return lookup(address, ...rest);
  const error = Object.assign(new Error(`getaddrinfo ENOTFOUND ${host}`), { code: 'ENOTFOUND' });
  return process.nextTick(rest.at(-1), error);
};
