import type { CliCommand } from '../../framework/command.ts';
import type { CliEnvironment } from '../../framework/environment.ts';
import type { ToolOptions } from '../../../kafka/index.ts';

/** The options that say how to call Kafka's tools. */
export interface ToolFlags {
  readonly kafkaBin?: string | undefined;
  readonly commandConfig?: string | undefined;
}

export function addToolOptions(command: CliCommand): CliCommand {
  return command
    .option('--kafka-bin <dir>', "the directory of Kafka's tools, if they are not on the PATH (KAFKA_BIN)")
    .option('--command-config <path>', 'properties for the tools, as for TLS or SASL (COMMAND_CONFIG)');
}

/** Fills in the tool options that are not given from the environment variables of `run.sh`. */
function toolFlagsOf({ kafkaBin, commandConfig }: ToolFlags, { env }: CliEnvironment): ToolFlags {
  return {
    kafkaBin: kafkaBin ?? (env['KAFKA_BIN'] || undefined),
    commandConfig: commandConfig ?? (env['COMMAND_CONFIG'] || undefined),
  };
}

/** Returns how to reach a cluster through the tools. Their notes go to standard error. */
export function toolOptionsOf(
  options: ToolFlags & { readonly bootstrapServer: string },
  environment: CliEnvironment,
): ToolOptions {
  const { env, clock } = environment;
  const note = (text: string): void => environment.note(`note: ${text}\n`);
  return { bootstrapServer: options.bootstrapServer, ...toolFlagsOf(options, environment), env, clock, note };
}
