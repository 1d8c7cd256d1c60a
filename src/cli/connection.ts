import { Option } from 'commander';
import type { AdminClientOptions } from '../client/index.ts';
import { quote } from '../command/names.ts';
import { EvenkeelError } from '../errors.ts';
import { parseAddress } from '../platform/address.ts';
import type { CliCommand } from './command.ts';
import type { CliEnvironment } from './environment.ts';

const DEFAULT_ENDPOINT = '127.0.0.1:7401';
/** The heading of these options in the help. */
export const CONNECTION_GROUP = 'Connection:';

/** What every client of a cluster is built from. */
export type Connection = Omit<AdminClientOptions, 'timeoutMs'>;

/** Adds the options that say how to reach the cluster. */
export function addConnectionOptions(command: CliCommand): CliCommand {
  const description = `nodes to call: host:port or http://host:port (EVENKEEL_ENDPOINTS, else ${DEFAULT_ENDPOINT})`;
  return command.addOption(new Option('--endpoints <a,b,c>', description).helpGroup(CONNECTION_GROUP));
}

/** Reads those options, and the environment where they are missing. Rejects with `invalid_argument`. */
export async function connectionOf(command: CliCommand, environment: CliEnvironment): Promise<Connection> {
  const { net, clock, env } = environment;
  const given = command.opts<{ endpoints?: string }>();
  const endpoints = (given.endpoints ?? env['EVENKEEL_ENDPOINTS'] ?? DEFAULT_ENDPOINT)
    .split(',')
    .map((endpoint) => endpoint.trim())
    .filter((endpoint) => endpoint !== '');
  return { net, clock, endpoints: endpoints.map(addressOf) };
}

function addressOf(endpoint: string): string {
  const address = /^(?:http|ws):\/\/([^/]*)\/?$/.exec(endpoint)?.[1] ?? endpoint;
  if ((parseAddress(address)?.port ?? 0) > 0) return address;
  throw new EvenkeelError(
    'invalid_argument',
    `endpoint ${quote(endpoint)} is not host:port or http://host:port, as in ${DEFAULT_ENDPOINT}`,
  );
}
