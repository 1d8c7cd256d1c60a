import { Option } from 'commander';
import { EvenkeelError } from '../../../errors.ts';
import { WAYS, type ClientOptions, type Way } from '../../../kafka/index.ts';
import type { CliCommand } from '../../framework/command.ts';
import type { CliEnvironment } from '../../framework/environment.ts';

/** The options that say how to reach Kafka. */
export interface ConnectionFlags {
  readonly via?: Way | undefined;
  readonly kafkaBin?: string | undefined;
  readonly commandConfig?: string | undefined;
}

export interface Connection {
  readonly way: Way;
  readonly options: ClientOptions;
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
        'how to reach Kafka; direct by default, and through its tools with --kafka-bin (KAFKA_VIA)',
      ).choices(WAYS),
    )
    .option('--kafka-bin <dir>', "use Kafka's tools in this directory (KAFKA_BIN)");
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
  return { way: chosen ?? (options.kafkaBin === undefined ? 'direct' : 'tools'), options };
}

function readWay(text: string | undefined): Way | undefined {
  const way = WAYS.find((each) => each === text);
  if (way !== undefined || text === undefined) return way;
  throw new EvenkeelError('usage', `KAFKA_VIA=${text} is invalid. It must be ${WAYS.join(' or ')}.`);
}
