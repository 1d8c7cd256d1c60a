import { EvenkeelError } from '../../errors.ts';
import { createSystemClock, type Clock } from '../../platform/clock.ts';
import { lazyNet } from '../../platform/net/lazy-net.ts';
import type { Net } from '../../platform/net/net.ts';
import { checkOptions, OBJECT, type Rule, type Rules } from './option-checks.ts';
import { profileNamed, readProfiles } from './profiles.ts';
import { prepareDialing, merged, settingsIn, type Dialing } from './settings.ts';
import type { TokenSource } from './token-source.ts';

/**
 * How a client reaches the cluster. Options that are left out come from the CLI's environment variables,
 * including `EVENKEEL_PROFILE`.
 */
export interface ConnectionOptions {
  /** One or more nodes, as `host:port` or URL: a list, or text with commas. Default: `EVENKEEL_ENDPOINTS`, or `127.0.0.1:7401`. */
  readonly endpoints?: string | readonly string[] | undefined;
  /** A token of the cluster or a JWT. A function is called for each connection. Default: `EVENKEEL_TOKEN`. */
  readonly token?: TokenSource | undefined;
  /** The path of a file with the token, which is read for each connection. Default: `EVENKEEL_TOKEN_FILE`. */
  readonly tokenFile?: string | undefined;
  /** The path of the CA to trust. It switches TLS on. Default: `EVENKEEL_CA`. */
  readonly ca?: string | undefined;
  /** The path of a client certificate. Default: `EVENKEEL_CERT`. */
  readonly cert?: string | undefined;
  /** The path of the client certificate's private key. Default: `EVENKEEL_KEY`. */
  readonly key?: string | undefined;
  /**
   * Replaces the network, as in a simulation. A client that is given this and `endpoints` reads no
   * environment variable.
   */
  readonly net?: Net | undefined;
  /** Replaces the system's clock. */
  readonly clock?: Clock | undefined;
}

/** Connection options with every default filled in. */
export interface Connecting extends Dialing {
  readonly clock: Clock;
}

const PATH: Rule = {
  expected: 'the path of a file',
  accepts: (value) => typeof value === 'string' && value !== '' && !value.includes('-----BEGIN'),
};

export const CONNECTION_RULES: Rules<ConnectionOptions> = {
  endpoints: {
    expected: 'host:port, or a list of them',
    accepts: (value) => [value].flat().every((endpoint) => typeof endpoint === 'string'),
  },
  token: {
    expected: 'a string or a function',
    accepts: (value) => typeof value === 'string' || typeof value === 'function',
  },
  tokenFile: PATH,
  ca: PATH,
  cert: PATH,
  key: PATH,
  net: OBJECT,
  clock: OBJECT,
};

/**
 * Checks the options of a class, and fills in the defaults of its connection. Options with a `net` are not
 * checked, since programs that pass one also pass extra keys of their own.
 */
export function checkedConnecting(
  owner: string,
  options: ConnectionOptions,
  rules: Readonly<Record<string, Rule>>,
): Connecting {
  if ((options as ConnectionOptions | null)?.net === undefined) checkOptions(owner, options, rules);
  return resolveConnecting(options);
}

/**
 * Fills in the defaults of connection options, from the environment and the profile.
 * @throws {EvenkeelError} `invalid_argument`, or `not_found` for an unknown profile
 */
export function resolveConnecting(options: ConnectionOptions): Connecting {
  const dialing = dialingFor(options);
  if (dialing.endpoints.length === 0)
    throw new EvenkeelError('invalid_argument', 'no endpoints given: give the host:port of a node');
  return { ...dialing, clock: options.clock ?? createSystemClock() };
}

function dialingFor({ net, endpoints, token, tokenFile, ca, cert, key }: ConnectionOptions): Dialing {
  const namesFiles = [tokenFile, ca, cert, key].some(PATH.accepts);
  // A network that the program supplies is used as it is. It may have its own form of address, and may
  // already do TLS with PEM keys from these options.
  if (net !== undefined && typeof endpoints === 'object' && !namesFiles) return { net, endpoints, token };
  const given = { endpoints: endpoints && [endpoints].flat().join(), token, tokenFile, ca, cert, key };
  const env = net !== undefined && endpoints !== undefined ? {} : process.env;
  const profile = env['EVENKEEL_PROFILE'] ? profileNamed(readProfiles(env), env['EVENKEEL_PROFILE']) : {};
  return prepareDialing(merged(given, merged(settingsIn(env), profile)), net ?? lazyNet(), {
    ca: 'the option ca or EVENKEEL_CA',
    tokenFile: 'the option tokenFile or EVENKEEL_TOKEN_FILE',
  });
}
