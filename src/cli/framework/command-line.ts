import type { Option } from 'commander';
import type { CliCommand } from './command.ts';

/** A command line, split into the command and the remaining words. */
export interface CommandLine {
  /** The last command that the line names, loaded. */
  readonly command: CliCommand;
  /** All other words, in their order. */
  readonly rest: readonly string[];
}

/**
 * Finds the noun and the verb of a command line, wherever its options stand. If a word names no command, `rest` starts
 * with that word, so that the error is about it.
 */
export async function findCommand(program: CliCommand, args: readonly string[]): Promise<CommandLine> {
  const words = [...args];
  const options: string[] = [];
  let command = program;
  while (command.commands.length > 0 && words.length > 0 && words[0] !== '--') {
    const word = words.shift() ?? '';
    const child = await command.loadChild(word);
    if (child !== undefined) {
      command = child;
      await command.load();
    } else if (word === 'help') options.push('--help');
    else if (command.defaultVerb !== null && !/^-./.test(word)) {
      command = command.defaultVerb;
      words.unshift(word);
    } else if (!word.startsWith('-')) return { command, rest: [word] };
    else options.push(word, ...words.splice(0, (await takesValue(command, word)) ? 1 : 0));
  }
  await command.loadAll();
  return { command, rest: [...options, ...words] };
}

async function takesValue(command: CliCommand, word: string): Promise<boolean> {
  const isComplete = /^(?:--help$|-h$|--[^=]*=|-[^-].)/.test(word);
  return !isComplete && (await findOption(command, word))?.required === true;
}

/**
 * Returns the option with this flag from the command or one of its subcommands. Subcommands are searched in
 * order and loaded only as needed.
 */
export async function findOption(command: CliCommand, flag: string): Promise<Option | undefined> {
  await command.loadAll();
  let found = command.options.find(({ long, short }) => long === flag || short === flag);
  for (const child of command.commands) found ??= await findOption(child, flag);
  return found;
}

/** Returns the commands with this verb, for a line that has left out the noun: `cluster status` for `status`. */
export async function commandsWithVerb(program: CliCommand, verb: string): Promise<string[]> {
  await Promise.all(program.commands.map((noun) => noun.loadAll()));
  return program.commands.flatMap((noun) => noun.child(verb)?.path ?? []);
}

/** Returns the value of `-o`, also from a command line that is not valid. */
export function findOutputFormat(args: readonly string[]): string | undefined {
  let format: string | undefined;
  for (const [i, word] of args.entries()) {
    if (word === '--') break;
    if (word === '-o' || word === '--output') format = args[i + 1];
    else format = /^(?:-o|--output=)(.+)$/.exec(word)?.[1] ?? format;
  }
  return format?.toLowerCase();
}
