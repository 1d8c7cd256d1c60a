import { CommanderError } from 'commander';
import { ERRORS, EvenkeelError } from '../../errors.ts';
import { withoutSecrets } from '../../platform/text/secrets.ts';
import { commandsWithVerb, findCommand, findOutputFormat } from './command-line.ts';
import type { CliCommand } from './command.ts';
import { errorEnvelope } from './output/print.ts';
import type { CliEnvironment } from './environment.ts';
import { serialize, shortened } from './output/output.ts';

/** Ends the command with an exit code and prints nothing. */
export class CliExit extends Error {
  readonly code: number;

  constructor(code: number) {
    super(`exit ${code}`);
    this.name = 'CliExit';
    this.code = code;
  }
}

/**
 * Runs a command line and resolves with the exit code. `argv` is that of the process. An error is a line on stderr, and
 * with `-o json` or `-o yaml` also an answer on stdout.
 */
export async function runProgram(
  program: CliCommand,
  argv: readonly string[],
  { note, out }: Pick<CliEnvironment, 'note' | 'out'>,
): Promise<number> {
  const args = argv.slice(2);
  const { command, rest } = await findCommand(program, args);
  try {
    const [word = '-'] = rest;
    const meant = command === program && !word.startsWith('-') ? await commandsWithVerb(program, word) : [];
    if (meant.length > 0) program.error(`error: '${word}' needs a noun before it: ${meant.join(', ')}`);
    await program.parseAsync([...command.path.split(' ').filter(Boolean), ...rest], { from: 'user' });
    return 0;
  } catch (thrown) {
    if (thrown instanceof CliExit) return thrown.code;
    if (thrown instanceof CommanderError && thrown.exitCode === 0) return 0;
    const error = toEvenkeelError(thrown);
    // Commander has printed its own message already.
    if (!(thrown instanceof CommanderError)) {
      const outcome = error.data['outcome'] === 'unknown' ? '; outcome unknown' : '';
      note(`error: ${shortened(withoutSecrets(error.message))} (${error.code}${outcome})\n`);
    }
    const format = findOutputFormat(args);
    if (format === 'json' || format === 'yaml')
      out(withoutSecrets(serialize(errorEnvelope(command.path, error), format)));
    return ERRORS[error.code].exit;
  }
}

function toEvenkeelError(thrown: unknown): EvenkeelError {
  if (thrown instanceof EvenkeelError) return thrown;
  if (thrown instanceof CommanderError)
    return new EvenkeelError(
      'usage',
      thrown.message
        .replace(/^error: /, '')
        .replace('(outputHelp)', 'a command is missing')
        .replace('\n', ' '),
    );
  return new EvenkeelError(
    'internal',
    (thrown instanceof Error ? thrown.stack : undefined) ?? String(thrown),
  );
}
