import { statSync } from 'node:fs';
import { EvenkeelError } from '../../errors.ts';
import { readTokenFile } from '../../platform/disk/private-file.ts';
import { addressOfEndpoint, isLoopback } from '../../platform/net/address.ts';
import type { Net, TlsKeys } from '../../platform/net/net.ts';
import { quote } from '../../platform/text/printable.ts';
import { readTlsFiles } from '../../platform/tls/files.ts';
import type { Env, Profile } from './profiles.ts';
import type { TokenSource } from './token-source.ts';

export const DEFAULT_ENDPOINT = '127.0.0.1:7401';

/** How to reach a cluster, as given by flags, options, environment variables or a profile. */
export type Settings = Profile & { token?: TokenSource };

/** The environment variable of each setting. */
export const VARIABLES = {
  endpoints: 'EVENKEEL_ENDPOINTS',
  ca: 'EVENKEEL_CA',
  tokenFile: 'EVENKEEL_TOKEN_FILE',
  cert: 'EVENKEEL_CERT',
  key: 'EVENKEEL_KEY',
  tlsServerName: 'EVENKEEL_TLS_SERVER_NAME',
  token: 'EVENKEEL_TOKEN',
} as const satisfies Record<keyof Settings, string>;

/** Returns the settings that the environment gives. An empty variable counts as unset. */
export function settingsIn(env: Env): Settings {
  return Object.fromEntries(
    Object.entries(VARIABLES).flatMap(([setting, variable]) =>
      env[variable] ? [[setting, env[variable]]] : [],
    ),
  );
}

/**
 * Fills in from `second` what `first` leaves undefined. All credentials come from one of the two, so that a
 * leftover token does not override a certificate in a flag.
 */
export function merged(
  first: { [Name in keyof Settings]?: Settings[Name] | undefined },
  second: Settings,
): Settings {
  const { token: _token, tokenFile: _file, cert: _cert, key: _key, ...place } = second;
  const hasCredentials = (first.token ?? first.tokenFile ?? first.cert) !== undefined;
  const given = Object.entries(first).filter(([, value]) => value !== undefined);
  return { ...(hasCredentials ? place : second), ...Object.fromEntries(given) };
}

/** What a client needs in order to connect: the network, the endpoints and the credentials. */
export interface Dialing {
  readonly net: Net;
  readonly endpoints: readonly string[];
  readonly token?: TokenSource | undefined;
  /** Returns the keys with which `net` dials, if it uses TLS. */
  readonly tlsKeys?: (() => TlsKeys) | undefined;
}

/**
 * Checks the settings, and reads the files that they name.
 *
 * @param names How messages refer to the CA and the token file, for example by their flags.
 * @throws {EvenkeelError} `invalid_argument`
 */
export function prepareDialing(
  settings: Settings,
  net: Net,
  names: { ca: string; tokenFile: string },
): Dialing {
  const given = (settings.endpoints ?? DEFAULT_ENDPOINT)
    .split(',')
    .map((endpoint) => endpoint.trim())
    .filter((endpoint) => endpoint !== '');
  const endpoints = given.map(addressOf);
  const { ca, cert, key, tokenFile, tlsServerName } = settings;
  if (tlsServerName !== undefined && !/^[\w.:-]{1,253}$/.test(tlsServerName))
    throw new EvenkeelError(
      'invalid_argument',
      `the TLS server name ${quote(tlsServerName)} is not a host name`,
    );
  const token =
    typeof settings.token === 'string'
      ? settings.token.trim()
      : (settings.token ?? (tokenFile === undefined ? undefined : tokenIn(tokenFile, names.tokenFile)));
  if (
    (ca ?? cert ?? key ?? tlsServerName) !== undefined ||
    given.some((endpoint) => /^(?:https|wss):/.test(endpoint))
  ) {
    const tlsKeys = fresh([ca, cert, key], () => readTlsFiles(settings));
    return { net: secured(net, tlsKeys, tlsServerName), endpoints, token, tlsKeys };
  }
  const exposed = given.find((endpoint) => !endpoint.includes('://') && !isLoopback(endpoint));
  if (token === undefined || exposed === undefined) return { net, endpoints, token };
  const message = `the token would travel to ${exposed} in plain text: give ${names.ca}, or write http://${exposed} to allow it`;
  throw new EvenkeelError('invalid_argument', message);
}

/**
 * Wraps a network in TLS. The TLS module is loaded only at the first connection, since most commands of the
 * CLI need none.
 */
function secured(net: Net, keys: () => TlsKeys, serverName: string | undefined): Net {
  return {
    connect: async (...args) =>
      (await import('../../platform/tls/tls.ts')).withTls(net, keys, serverName).connect(...args),
    listen: (...args) => net.listen(...args),
    lifetime: net.lifetime,
  };
}

function tokenIn(path: string, name: string): TokenSource {
  if (/^(?:evk_[\da-f]{16}_|eyJ[\w-]+\.eyJ)/.test(path))
    throw new EvenkeelError('invalid_argument', `${name} takes the path of a file, not the token itself`);
  return fresh([path], () => readTokenFile(path));
}

/**
 * Returns a function that reads the files again for each connection, so that a broker or a watch follows a
 * rotation. While the files are half replaced, it returns the last good value. A pipe is read only once.
 */
function fresh<T>(paths: readonly (string | undefined)[], read: () => T): () => T {
  let value = read();
  return () => {
    try {
      if (paths.every((path) => path === undefined || statSync(path).isFile())) value = read();
    } catch {
      // The last good value stays in use. If it no longer works, the node's refusal says so.
    }
    return value;
  };
}

function addressOf(endpoint: string): string {
  const address = addressOfEndpoint(endpoint);
  if (address !== null) return address;
  throw new EvenkeelError(
    'invalid_argument',
    `endpoint ${quote(endpoint)} is not host:port or http://host:port, as in ${DEFAULT_ENDPOINT}`,
  );
}
