import { Option } from 'commander';
import { AdminClient, DEFAULT_CALL_TIMEOUT_MS } from '../../client/admin/admin-client.ts';
import { EvenkeelError } from '../../errors.ts';
import { parseTimeout } from './arguments.ts';
import type { CliCommand } from './command.ts';
import { confirm, type Question } from './confirm.ts';
import {
  addConnectionOptions,
  CONNECTION_GROUP,
  resolveConnection,
  type ClientSettings,
} from './connection.ts';
import { checkMayWait } from './denied.ts';
import type { CliEnvironment } from './environment.ts';
import { FORMATS, type Format, type View } from './output/output.ts';
import { print } from './output/print.ts';

/** What a command gets to talk to the cluster and print its result. */
export interface Session extends Pick<ClientSettings, 'tlsKeys'> {
  readonly client: AdminClient;
  readonly command: CliCommand;
  readonly environment: CliEnvironment;
  readonly format: Format;
  /** Prints a result on stdout, in the chosen format. */
  readonly show: (view: View) => void;
  /**
   * Reports a write with a line on stderr. The answer or the names go to stdout only once the command has
   * succeeded, so that a failed `--wait` prints its error as the only answer.
   */
  readonly done: (line: string, answer: object, names?: readonly string[]) => void;
  /** Resolves if the user agrees, as `confirm` describes. */
  readonly confirm: (...questions: Question[]) => Promise<void>;
}

type Action<Given, Result> = (session: Session, options: Given, args: readonly string[]) => Promise<Result>;

/** Adds the options for a connection to the cluster. Runs the command with a client and closes it afterwards. */
export function clusterCommand<Given extends object>(
  command: CliCommand,
  environment: CliEnvironment,
  run: Action<Given, void>,
): CliCommand {
  const formats = FORMATS.filter((format) => format !== 'name' || command.hasNames);
  command.addOption(new Option('-o, --output <format>', 'output format').choices(formats).default('table'));
  addConnectionOptions(command).addOption(
    new Option('--timeout <duration>', 'time limit of each call, including retries (10s, at most 60s)')
      .argParser(parseTimeout)
      .helpGroup(CONNECTION_GROUP),
  );
  return command.action(async () => {
    const options = command.opts<Given & { output: Format; timeout?: number; wait?: boolean }>();
    const { output: format, timeout: timeoutMs = DEFAULT_CALL_TIMEOUT_MS } = options;
    const { tlsKeys, ...connection } = await resolveConnection(command, environment);
    const client = new AdminClient({ ...connection, timeoutMs });
    let written: View | undefined;
    const session: Session = {
      client,
      tlsKeys,
      command,
      environment,
      format,
      show: (view) => print(command, environment, view),
      done(line, data, names = []) {
        environment.status?.('');
        environment.note(`${line}\n`);
        written = { data, names, text: () => line };
      },
      confirm: (...questions) => confirm(command, environment, questions),
    };
    try {
      if (command.waitsForCluster && options.wait === true) await checkMayWait(client);
      await run(session, options, command.args);
      if (written !== undefined && format !== 'table' && format !== 'wide') session.show(written);
    } catch (error) {
      if (error instanceof TypeError)
        throw await (await import('./older-node.ts')).blameOlderNode(error, client);
      if (!(error instanceof EvenkeelError)) throw error;
      const { reworded } = await import('./reword.ts');
      throw await reworded(error, command, client);
    } finally {
      client.close();
    }
  });
}

/** A command that reads one view of the cluster and prints it: once, or with `--watch` until it is interrupted. */
export function viewCommand<Given extends object>(
  command: CliCommand,
  environment: CliEnvironment,
  read: Action<Given, View>,
): CliCommand {
  command.addOption(watchOption());
  return clusterCommand(command, environment, async (session, options: Given & { watch?: true }, args) => {
    if (options.watch !== true) return session.show(await read(session, options, args));
    const { watchView } = await import('./output/watch-view.ts');
    return watchView(session, () => read(session, options, args));
  });
}

export function watchOption(): Option {
  return new Option('-w, --watch', 'keep the output up to date until interrupted');
}
