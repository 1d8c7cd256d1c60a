/** The longest host name (RFC 1035, 2.3.4). */
const MAX_HOST_LENGTH = 253;

/**
 * Parses `host:port`, with IPv6 addresses in brackets. Port 0 asks for any free port.
 * @returns null if the text is not an address
 */
export function parseAddress(text: string): { host: string; port: number } | null {
  const match = /^(?:\[([0-9a-fA-F:.]+)\]|([\w.-]+)):(\d{1,5})$/.exec(text);
  const host = match?.[1] ?? match?.[2];
  const port = Number(match?.[3]);
  return host !== undefined && port <= 65_535 ? { host, port } : null;
}

/**
 * Returns `host:port` for an endpoint that is given as `host:port` or as a URL without a path. Returns null
 * for any other text.
 */
export function addressOfEndpoint(endpoint: string): string | null {
  const url = /^(?:http|ws)(s?):\/\/([^/]*)\/?$/.exec(endpoint);
  const usualPort = url?.[1] === 's' ? 443 : 80;
  const forms = url === null ? [endpoint] : [url[2] ?? '', `${url[2]}:${usualPort}`];
  return forms.find((form) => (parseAddress(form)?.port ?? 0) > 0) ?? null;
}

/** Whether others can dial `host:port` or `host`: it is not a wildcard address, and its port is not 0. */
export function isDialable(text: string): boolean {
  const address = parseAddress(text) ?? parseAddress(`${text}:1`);
  if (address === null || address.host.length > MAX_HOST_LENGTH) return false;
  return address.port > 0 && !['0.0.0.0', '::'].includes(address.host);
}

/** Returns `host:port` as it is, and a host alone with the port of the other address. */
export function withPortOf(text: string, other: string): string {
  return parseAddress(text) === null ? `${text}:${parseAddress(other)?.port}` : text;
}

/** Whether only this machine can reach `host:port`. */
export function isLoopback(address: string): boolean {
  const host = parseAddress(address)?.host ?? '';
  return host === 'localhost' || host === '::1' || /^127(\.\d{1,3}){3}$/.test(host);
}
