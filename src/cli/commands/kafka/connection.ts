import { Option } from 'commander';
import { EvenkeelError } from '../../../errors.ts';
import { usualWay, WAYS, type ClientOptions, type Way } from '../../../kafka/index.ts';
import type { CliCommand } from '../../framework/command.ts';
import type { CliEnvironment } from '../../framework/environment.ts';

const FASTER = "using Kafka's tools. --via direct is much faster, and needs neither them nor Java";

/** The options that say how to reach Kafka. */
export interface ConnectionFlags {
  readonly via?: Way | undefined;
  readonly kafkaBin?: string | undefined;
  readonly commandConfig?: string | undefined;
}

export interface Connection {
  readonly way: Way;
  readonly options: ClientOptions;
  /** A line that mentions the faster way, if the operator has not chosen the slower one. */
  readonly hint: string | null;
}

export function addConnectionOptions(command: CliCommand): CliCommand {
  return command
    .option(
      '--command-config <path>',
      "the properties file of Kafka's clients, as for TLS or SASL (COMMAND_CONFIG)",
    )
    .addOption(
      new Option(
        '--via <way>',
        'how to reach Kafka; by default its tools if they are given or on the PATH, and else direct (KAFKA_VIA)',
      ).choices(WAYS),
    )
    .option('--kafka-bin <dir>', "the directory of Kafka's tools, if they are not on the PATH (KAFKA_BIN)");
}

/** Returns how to reach a cluster. The variables of `run.sh` stand in for missing options, and notes go to standard error. */
export function connectionOf(
  flags: ConnectionFlags & { readonly bootstrapServer: string },
  environment: CliEnvironment,
): Connection {
  const { env, clock } = environment;
  const options = {
    bootstrapServer: flags.bootstrapServer,
    kafkaBin: flags.kafkaBin ?? (env['KAFKA_BIN'] || undefined),
    commandConfig: flags.commandConfig ?? (env['COMMAND_CONFIG'] || undefined),
    env,
    clock,
    note: (text: string): void => environment.note(`note: ${text}\n`),
  };
  const chosen = flags.via ?? readWay(env['KAFKA_VIA'] || undefined);
  const way = chosen ?? usualWay(options);
  return { way, options, hint: chosen === undefined && way === 'tools' ? FASTER : null };
}

function readWay(text: string | undefined): Way | undefined {
  const way = WAYS.find((each) => each === text);
  if (way !== undefined || text === undefined) return way;
  throw new EvenkeelError('usage', `KAFKA_VIA=${text} is invalid. It must be ${WAYS.join(' or ')}.`);
}
