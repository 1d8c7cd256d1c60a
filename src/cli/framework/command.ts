import { Command, Help, type Argument, type ErrorOptions, type Option } from 'commander';

/** The alias of each verb, by verb. It is the name that other tools use, such as `ls` for `list`. */
const ALIASES: Readonly<Record<string, string>> = {
  list: 'ls',
  show: 'describe',
  delete: 'rm',
  remove: 'rm',
};

/**
 * Matches the options whose value names a single thing. People may repeat such an option by mistake,
 * expecting the values to add up.
 */
const NAMES_ONE = /<(?:broker|file|kind|name|path|principal|resource|shard|zone)>/;

/**
 * A command of the CLI: a noun, a verb or the program. The placeholder of a value says how a shell completes it, as in
 * `<broker>` or `<path>` (`candidates.ts`).
 */
export class CliCommand extends Command {
  declare readonly commands: readonly CliCommand[];
  /** Command lines without the leading `evenkeel`. */
  readonly examples: string[] = [];
  /** Whether the command supports the output format `-o name`. */
  hasNames = false;
  /** Whether its `--wait` needs credentials for the whole cluster. */
  waitsForCluster = false;
  /** The verb that runs if the word after this noun is not one of its verbs. */
  defaultVerb: CliCommand | null = null;
  readonly #deferred: (() => Promise<void>)[] = [];

  override createCommand(name = ''): CliCommand {
    const command = new CliCommand(name);
    const alias = ALIASES[name];
    return alias === undefined ? command : command.alias(alias);
  }

  override createHelp(): Help {
    return new CliHelp();
  }

  override addArgument(argument: Argument): this {
    return super.addArgument(inAnyCase(argument));
  }

  override addOption(option: Option): this {
    if (option.parseArg === undefined && NAMES_ONE.test(option.flags)) this.#warnIfRepeated(option);
    return super.addOption(inAnyCase(option));
  }

  /** Points from `--json` and `--yaml`, which many other tools have, to `-o`. */
  override error(message: string, options?: ErrorOptions): never {
    const [unknown, format] = /^error: unknown option '--(json|yaml)'/.exec(message) ?? [];
    const hasHint = unknown !== undefined && this.options.some(({ short }) => short === '-o');
    return super.error(hasHint ? `${unknown}\n(Did you mean -o ${format}?)` : message, options);
  }

  /**
   * Prints a warning if the option is given twice with different values. The last value counts, so that a
   * script can override an earlier one.
   */
  #warnIfRepeated(option: Option): void {
    const key = option.attributeName();
    this.on(`option:${option.name()}`, (value: string) => {
      if (this.getOptionValueSource(key) !== 'cli' || this.getOptionValue(key) === value) return;
      this.configureOutput().writeErr?.(
        `warning: ${option.long} takes one value: only the last one counts\n`,
      );
    });
  }

  /** Adds command lines to the help, without the leading `evenkeel`. A test parses each of them. */
  example(...lines: string[]): this {
    this.examples.push(...lines);
    return this;
  }

  /** Enables the output format `-o name`. The command's `View` must then provide `names`. */
  printsNames(): this {
    this.hasNames = true;
    return this;
  }

  /** Adds `--yes`. The command calls `Session.confirm` before it destroys anything. */
  destructive(): this {
    return this.option('-y, --yes', 'do not ask; for scripts');
  }

  /** Defers parts of the command's definition, so that a short command loads few files. A part may defer further ones. */
  lazily(...parts: (() => Promise<void>)[]): this {
    this.#deferred.push(...parts);
    return this;
  }

  /** Loads the next deferred part. */
  async load(): Promise<void> {
    await this.#deferred.shift()?.();
  }

  async loadAll(): Promise<void> {
    while (this.#deferred.length > 0) await this.load();
  }

  /** Loads deferred parts until one defines this subcommand, and returns the subcommand. */
  async loadChild(word: string): Promise<CliCommand | undefined> {
    while (this.child(word) === undefined && this.#deferred.length > 0) await this.load();
    return this.child(word);
  }

  /** Returns the subcommand with this name or alias. */
  child(word: string | undefined): CliCommand | undefined {
    return this.commands.find((each) => [each.name(), ...each.aliases()].some((name) => name === word));
  }

  /** The words that name the command, such as `broker drain`; empty for the program. */
  get path(): string {
    return this.parent instanceof CliCommand ? `${this.parent.path} ${this.name()}`.trim() : '';
  }
}

/** Lets an option or argument take its choices in any letter case. */
function inAnyCase<T extends Argument | Option>(taker: T): T {
  const { argChoices: choices, parseArg: choose } = taker;
  if (choices === undefined || choose === undefined) return taker;
  taker.argParser((text: string, before: unknown) =>
    choose(choices.find((choice) => choice.toLowerCase() === text.toLowerCase()) ?? text, before),
  );
  return taker;
}

/** Shows required options in the usage line, and examples at the end. */
class CliHelp extends Help {
  override commandUsage(command: Command): string {
    const required = command.options.filter(({ mandatory }) => mandatory);
    return [super.commandUsage(command), ...required.map(({ flags }) => flags.replace(/^-\w, /, ''))].join(
      ' ',
    );
  }

  override subcommandTerm(command: Command): string {
    return super.subcommandTerm(command).replace(' [options]', '');
  }

  override optionDescription(option: Option): string {
    return `${option.mandatory ? 'required: ' : ''}${super.optionDescription(option)}`;
  }

  override formatHelp(command: CliCommand, helper: Help): string {
    const lines = examplesOf(command).map((line) => `  evenkeel ${line}\n`);
    return `${super.formatHelp(command, helper)}\nExamples:\n${lines.join('')}`;
  }
}

/**
 * Returns the examples for a command's help. A noun without examples of its own shows the first example of
 * each of its verbs.
 */
function examplesOf({ examples, commands }: CliCommand): string[] {
  return examples.length > 0 ? examples : commands.flatMap((verb) => examplesOf(verb).slice(0, 1));
}
