import { InvalidArgumentError, Option } from 'commander';
import type { Connecting } from '../../client/connecting/connection-options.ts';
import {
  DEFAULT_ENDPOINT,
  prepareDialing,
  merged,
  settingsIn,
  VARIABLES,
  type Settings,
} from '../../client/connecting/settings.ts';
import { didYouMean } from '../../platform/text/similar.ts';
import { unknownVariables } from '../../platform/process/variables.ts';
import type { CliCommand } from './command.ts';
import type { CliEnvironment } from './environment.ts';
import { profileNamed, readProfiles, type Profile } from '../../client/connecting/profiles.ts';

/** The heading of the connection options in the help. */
export const CONNECTION_GROUP = 'Connection:';

/**
 * The connection options. None of them takes a secret as its value, because every user of a machine can read
 * a command line.
 */
const SETTINGS: readonly [setting: keyof Profile, flags: string, description: string][] = [
  ['endpoints', '--endpoints <a,b,c>', `nodes to call, as host:port or URL; default ${DEFAULT_ENDPOINT}`],
  ['ca', '--ca <file>', 'use TLS, and trust this CA'],
  ['tokenFile', '--token-file <file>', 'file with a token; or set EVENKEEL_TOKEN'],
  ['cert', '--cert <file>', 'client certificate'],
  ['key', '--key <file>', 'its private key'],
  ['tlsServerName', '--tls-server-name <name>', "expect this name in a node's certificate"],
];

/** The environment variables that set a command's CA and credentials. */
export const CREDENTIAL_VARIABLES: readonly string[] = [
  ...Object.values(VARIABLES).filter((variable) => variable !== VARIABLES.endpoints),
  'EVENKEEL_PROFILE',
];

/** All environment variables that a client reads. */
export const CLIENT_VARIABLES: readonly string[] = [VARIABLES.endpoints, ...CREDENTIAL_VARIABLES];

/** What every client of a cluster is built from. */
export type ClientSettings = Connecting;

/** Refuses a second `--endpoints`, which could mean either another cluster or more nodes of the same one. */
function onlyOnce(text: string, before?: string): string {
  if (before === undefined) return text;
  throw new InvalidArgumentError(
    '--endpoints is given twice. Give it once, with the nodes of one cluster: --endpoints a,b,c',
  );
}

/** Adds the options that a profile can keep. */
export function addSettingOptions(command: CliCommand): CliCommand {
  for (const [setting, flags, description] of SETTINGS) {
    const option = new Option(flags, `${description} (${VARIABLES[setting]})`).helpGroup(CONNECTION_GROUP);
    command.addOption(setting === 'endpoints' ? option.argParser(onlyOnce) : option);
  }
  return command;
}

/** Adds the options that say how to reach the cluster. */
export function addConnectionOptions(command: CliCommand): CliCommand {
  const profile = new Option('--profile <profile>', 'saved values of these options (EVENKEEL_PROFILE)');
  return addSettingOptions(command).addOption(profile.helpGroup(CONNECTION_GROUP));
}

/**
 * Builds the client's settings from the connection options. Flags take precedence over environment variables,
 * and those over the profile. With `--profile`, the environment variables are ignored. Rejects with
 * `invalid_argument`.
 */
export async function resolveConnection(
  command: CliCommand,
  environment: CliEnvironment,
): Promise<ClientSettings> {
  const { env } = environment;
  warnOfMistypedVariables(environment);
  const flags = command.opts<Profile & { profile?: string }>();
  const variables = settingsIn(env);
  // If endpoints are given, the current profile is not used, so that its credentials are not sent to another
  // cluster.
  const hasEndpoints = (flags.endpoints ?? variables.endpoints) !== undefined;
  const name =
    flags.profile ?? (env['EVENKEEL_PROFILE'] || (hasEndpoints ? null : readProfiles(env).current));
  const profile = name === null ? {} : profileNamed(readProfiles(env), name);
  return connectionFrom(
    merged(flags, flags.profile === undefined ? merged(variables, profile) : profile),
    environment,
  );
}

/**
 * Warns of each `EVENKEEL_` variable that resembles one of the client's variables. Other unknown variables
 * may be meant for a node, so they get no warning.
 */
function warnOfMistypedVariables({ env, note }: CliEnvironment): void {
  for (const { name, meant } of unknownVariables(env, CLIENT_VARIABLES)) {
    if (meant.length > 0) note(`warning: ${name} is not a known variable; ${didYouMean(meant)}\n`);
  }
}

/** Checks the settings and reads their files. Throws `invalid_argument`. */
export function connectionFrom(settings: Settings, { net, clock }: CliEnvironment): ClientSettings {
  return { ...prepareDialing(settings, net, { ca: '--ca', tokenFile: '--token-file' }), clock };
}
