import { withoutSecrets } from '../platform/text/secrets.ts';
import { VERSION } from '../version.ts';
import { CliCommand } from './framework/command.ts';
import type { CliEnvironment } from './framework/environment.ts';
import { NOUN_GROUPS, NOUNS, type Noun } from './nouns.ts';
import { shortened } from './framework/output/output.ts';

/** Returns the program with its nouns, none of them loaded yet. Usage errors are thrown and do not exit. */
export function buildProgram(environment: CliEnvironment, more: readonly Noun[] = []): CliCommand {
  const program = new CliCommand('evenkeel')
    .description(
      'The control plane of sharded stream brokers and services: assigns shard leaders and keeps them balanced.',
    )
    .example('dev', 'cluster health', 'stream create orders --shards 12', 'broker drain b2 --wait')
    .version(VERSION, '-v, --version', 'print the version of this program')
    .exitOverride()
    .configureOutput({
      writeOut: (text) => environment.out(text),
      writeErr: (text) => environment.note(text),
      getOutHelpWidth: () => environment.size().columns,
      getErrHelpWidth: () => environment.size().columns,
      outputError: (text, write) => write(shortened(withoutSecrets(text))),
    })
    .showHelpAfterError('(add --help for usage)');
  for (const noun of [...NOUNS, ...more]) {
    const command = program.command(noun.name, { hidden: noun.summary === undefined });
    command.helpGroup(NOUN_GROUPS[noun.group ?? 'run']);
    command.description(noun.summary ?? '').lazily(async () => (await noun.load())(command, environment));
  }
  // This comes after the nouns, because a noun would inherit the program's `help` command with its heading.
  return program.commandsGroup(NOUN_GROUPS.program).helpCommand(true);
}
