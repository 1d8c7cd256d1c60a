import { InvalidArgumentError, Option } from 'commander';
import type { ResourceKind } from '../../../../placement/model/index.ts';
import { parseCount, resourceArgument } from '../../framework/arguments.ts';
import type { CliCommand } from '../../framework/command.ts';

/** The options that say which resources a command is for. */
export interface TargetOptions {
  readonly kind?: ResourceKind;
  readonly selector?: string;
  readonly all?: true;
  readonly expectedRevision?: number;
}

/** One resource by its name, or many by their labels, as the methods take them. */
export type ResourceTarget =
  | { readonly kind: ResourceKind; readonly name: string; readonly expectedRevision: number | undefined }
  | {
      readonly kind: ResourceKind | undefined;
      readonly selector: string | undefined;
      readonly all: true | undefined;
    };

/**
 * Adds a verb whose option `kind` comes from the noun, or else from `--kind`.
 *
 * @param usage the verb and its arguments; `resource` in it stands for the noun
 */
export function addVerb(noun: CliCommand, usage: string, ...examples: string[]): CliCommand {
  const name = noun.name();
  const command = noun.command(usage.replace('resource', name)).printsNames();
  command.example(...examples.map((rest) => `${name} ${command.name()} ${rest}`));
  if (name !== 'resource') return command.setOptionValue('kind', name);
  return command.addOption(new Option('--kind <kind>', 'kind of the resource').choices(['stream', 'cache']));
}

/**
 * Returns the `--selector` option. It may be given only once, since letting the last one win could select
 * more resources than the user expects.
 */
export function selectorOption(what: string): Option {
  return new Option(
    '-l, --selector <labels>',
    `${what} whose labels fit, as in team=web,env!=test`,
  ).argParser((text, before?: string) => {
    if (before !== undefined) throw new InvalidArgumentError('Give it once, and join its terms with commas.');
    return text;
  });
}

export function revisionOption(): Option {
  return new Option('--expected-revision <n>', 'refuse if it has another revision').argParser(parseCount);
}

/** Adds the options that `targetOf` reads. */
export function withTarget(command: CliCommand): CliCommand {
  return command
    .addOption(selectorOption('in place of a name: all'))
    .option('--all', 'in place of a name: all resources, whatever their labels')
    .addOption(revisionOption().conflicts(['selector', 'all']));
}

export function targetOf(command: CliCommand): ResourceTarget {
  const { kind, selector, all, expectedRevision } = command.opts<TargetOptions>();
  const [name] = command.args;
  if ([name, selector, all].filter((given) => given !== undefined).length !== 1) {
    command.error('error: give one of a name, --selector <labels> and --all');
  }
  return name === undefined ? { kind, selector, all } : { ...resourceArgument(name, kind), expectedRevision };
}
