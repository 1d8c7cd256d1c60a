import { statSync } from 'node:fs';
import { Option } from 'commander';
import type { AdminClientOptions, TokenSource } from '../../client/index.ts';
import { quote } from '../../command/names.ts';
import { EvenkeelError } from '../../errors.ts';
import { addressOfEndpoint, isLoopback } from '../../platform/net/address.ts';
import type { Net } from '../../platform/net/net.ts';
import { readTokenFile } from '../../platform/disk/private-file.ts';
import { didYouMean } from '../../platform/text/similar.ts';
import { unknownVariables } from '../../platform/process/variables.ts';
import { joinList } from './arguments.ts';
import type { CliCommand } from './command.ts';
import type { CliEnvironment } from './environment.ts';
import { profileNamed, readProfiles, type Profile } from './profiles.ts';

const DEFAULT_ENDPOINT = '127.0.0.1:7401';
/** The heading of these options in the help. */
export const CONNECTION_GROUP = 'Connection:';

/** No option takes a secret itself: every user of a machine can read a command line. */
const SETTINGS: readonly [setting: keyof Profile, flags: string, variable: string, description: string][] = [
  [
    'endpoints',
    '--endpoints <a,b,c>',
    'EVENKEEL_ENDPOINTS',
    `nodes to call, as host:port or URL; default ${DEFAULT_ENDPOINT}`,
  ],
  ['ca', '--ca <file>', 'EVENKEEL_CA', 'use TLS, and trust this CA'],
  ['tokenFile', '--token-file <file>', 'EVENKEEL_TOKEN_FILE', 'file with a token; or set EVENKEEL_TOKEN'],
  ['cert', '--cert <file>', 'EVENKEEL_CERT', 'client certificate'],
  ['key', '--key <file>', 'EVENKEEL_KEY', 'its private key'],
];

/** The variables that say whom a command trusts, and who it is. */
export const CREDENTIAL_VARIABLES: readonly string[] = [
  ...SETTINGS.flatMap(([setting, , variable]) => (setting === 'endpoints' ? [] : [variable])),
  'EVENKEEL_TOKEN',
  'EVENKEEL_PROFILE',
];

/** All variables that a client reads. */
export const CLIENT_VARIABLES: readonly string[] = ['EVENKEEL_ENDPOINTS', ...CREDENTIAL_VARIABLES];

/** What every client of a cluster is built from. */
export type ClientSettings = Omit<AdminClientOptions, 'timeoutMs'>;
type Settings = Profile & { token?: string };

/** Adds the options that a profile can keep. */
export function addSettingOptions(command: CliCommand): CliCommand {
  for (const [setting, flags, variable, description] of SETTINGS) {
    const option = new Option(flags, `${description} (${variable})`).helpGroup(CONNECTION_GROUP);
    command.addOption(setting === 'endpoints' ? option.argParser(joinList) : option);
  }
  return command;
}

/** Adds the options that say how to reach the cluster. */
export function addConnectionOptions(command: CliCommand): CliCommand {
  const profile = new Option('--profile <profile>', 'saved values of these options (EVENKEEL_PROFILE)');
  return addSettingOptions(command).addOption(profile.helpGroup(CONNECTION_GROUP));
}

/**
 * Reads those options. Flags count first, then the environment, then the profile. `--profile` sets the environment
 * aside. Rejects with `invalid_argument`.
 */
export async function connectionOf(
  command: CliCommand,
  environment: CliEnvironment,
): Promise<ClientSettings> {
  const { env } = environment;
  warnOfMistypedVariables(environment);
  const flags = command.opts<Profile & { profile?: string }>();
  const variables: Settings = env['EVENKEEL_TOKEN'] ? { token: env['EVENKEEL_TOKEN'] } : {};
  for (const [setting, , variable] of SETTINGS) if (env[variable]) variables[setting] = env[variable];
  // The credentials of the current profile are not for other endpoints.
  const hasEndpoints = (flags.endpoints ?? variables.endpoints) !== undefined;
  const name =
    flags.profile ?? (env['EVENKEEL_PROFILE'] || (hasEndpoints ? null : readProfiles(env).current));
  const profile = name === null ? {} : profileNamed(readProfiles(env), name);
  return connectionFrom(
    merged(flags, flags.profile === undefined ? merged(variables, profile) : profile),
    environment,
  );
}

/** A name that is unlike those of a client may be meant for a node. */
function warnOfMistypedVariables({ env, note }: CliEnvironment): void {
  for (const { name, meant } of unknownVariables(env, CLIENT_VARIABLES)) {
    if (meant.length > 0) note(`warning: ${name} is not a known variable; ${didYouMean(meant)}\n`);
  }
}

/** Credentials come from one source, so that a leftover token does not outrank the certificate in a flag. */
function merged(first: Settings, second: Settings): Settings {
  const { token: _token, tokenFile: _file, cert: _cert, key: _key, ...place } = second;
  const hasCredentials = (first.token ?? first.tokenFile ?? first.cert) !== undefined;
  return { ...(hasCredentials ? place : second), ...first };
}

/** Checks the settings and reads their files. Rejects with `invalid_argument`. */
export async function connectionFrom(
  settings: Settings,
  { net, clock }: CliEnvironment,
): Promise<ClientSettings> {
  const given = (settings.endpoints ?? DEFAULT_ENDPOINT)
    .split(',')
    .map((endpoint) => endpoint.trim())
    .filter((endpoint) => endpoint !== '');
  const endpoints = given.map(addressOf);
  const { ca, cert, key, tokenFile } = settings;
  const token = settings.token?.trim() ?? (tokenFile === undefined ? undefined : tokenIn(tokenFile));
  if ((ca ?? cert ?? key) !== undefined || given.some((endpoint) => /^(?:https|wss):/.test(endpoint)))
    return { net: await secured(net, settings), clock, endpoints, token };
  const exposed = given.find((endpoint) => !endpoint.includes('://') && !isLoopback(endpoint));
  if (token === undefined || exposed === undefined) return { net, clock, endpoints, token };
  const message = `the token would travel to ${exposed} in plain text: give --ca, or write http://${exposed} to allow it`;
  throw new EvenkeelError('invalid_argument', message);
}

async function secured(net: Net, paths: Profile): Promise<Net> {
  const { withTls } = await import('../../platform/tls/tls.ts');
  const { readTlsFiles } = await import('../../platform/tls/files.ts');
  return withTls(
    net,
    fresh([paths.ca, paths.cert, paths.key], () => readTlsFiles(paths)),
  );
}

function tokenIn(path: string): TokenSource {
  if (/^(?:evk_[\da-f]{16}_|eyJ[\w-]+\.eyJ)/.test(path))
    throw new EvenkeelError(
      'invalid_argument',
      '--token-file takes the path of a file, not the token itself',
    );
  return fresh([path], () => readTokenFile(path));
}

/**
 * Reads files now, and again for each connection, so that a broker or watch follows a rotation. While they are half
 * replaced, the last good value stands. A pipe is read once.
 */
function fresh<T>(paths: readonly (string | undefined)[], read: () => T): () => T {
  let value = read();
  return () => {
    try {
      if (paths.every((path) => path === undefined || statSync(path).isFile())) value = read();
    } catch {
      // The node says so if the old value no longer works.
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
