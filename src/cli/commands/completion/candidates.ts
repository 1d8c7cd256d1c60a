import type { Option } from 'commander';
import { resourceKey } from '../../../../placement/model/fields/names.ts';
import { AdminClient } from '../../../client/admin/admin-client.ts';
import { printable } from '../../../command/names.ts';
import { LOG_LEVELS } from '../../../platform/logging/levels.ts';
import { findCommand, findOption } from '../../framework/command-line.ts';
import type { CliCommand } from '../../framework/command.ts';
import { resolveConnection } from '../../framework/connection.ts';
import type { CliEnvironment } from '../../framework/environment.ts';
import { knownIds, knownResources } from '../../framework/known-names.ts';
import { resourceText } from '../../framework/output/output.ts';
import { settingCandidates } from '../placement/policy-settings.ts';
import { readProfiles } from '../../../client/connecting/profiles.ts';

/** How long the Tab key waits for the cluster, ms. */
const TIMEOUT_MS = 2_000;
/** For each placeholder that the shell completes by itself, the line that tells it to. */
const LEFT_TO_SHELL: Readonly<Record<string, string>> = {
  path: ':files',
  file: ':files',
  dir: ':directories',
};
const IN_CLUSTER: ReadonlySet<string> = new Set([
  'broker',
  'member',
  'token',
  'resource',
  'stream',
  'cache',
  'shard',
]);

type Candidate = readonly [word: string, description?: string];

/** An argument, or the value of an option. */
interface Slot {
  readonly placeholder: string;
  readonly choices: readonly string[] | undefined;
  /** The part of the word before the value, as in `--to=`. */
  readonly prefix?: string;
}

/**
 * Defines `evenkeel __complete -- WORD…`, which the scripts of `completion.ts` call. It prints what the last word may
 * become: a line for each candidate, with a description after a tab.
 */
export function defineCandidates(own: CliCommand, environment: CliEnvironment): void {
  own.argument('<word...>').action(async (words: string[]) => {
    const typed = words.at(-1) ?? '';
    const { command, rest } = await findCommand(own.parent as CliCommand, words.slice(0, -1));
    const slot = await findSlot(command, rest, typed);
    const request = LEFT_TO_SHELL[slot?.placeholder ?? ''];
    if (request !== undefined) return environment.out(`${request}\n`);
    const prefix = slot?.prefix ?? '';
    const value = typed.slice(prefix.length);
    const all = slot === null ? wordsOf(command, typed) : await listValues(command, environment, slot, value);
    const lines = all
      .filter(([word]) => word.startsWith(value))
      .map((each) => each.map((part = '') => printable(part)));
    environment.out(lines.map((parts) => `${prefix}${parts.join('\t')}\n`).join(''));
  });
}

/**
 * Finds the argument or option value that is being typed, if any. It also gives the command the options typed
 * so far, such as `--endpoints`.
 */
async function findSlot(command: CliCommand, rest: readonly string[], typed: string): Promise<Slot | null> {
  const words = [...rest];
  let position = 0;
  for (let word = words.shift(); word !== undefined; word = words.shift()) {
    if (!word.startsWith('-')) {
      position += 1;
      continue;
    }
    const [flag = '', attached] = word.split(/=(.*)/s);
    const option = await findOption(command, flag);
    if (option === undefined) continue;
    const value = option.required ? (attached ?? words.shift()) : true;
    if (value === undefined) return optionSlot(option);
    const name = option.attributeName();
    const parsed: unknown = value === true ? value : option.parseArg?.(value, command.getOptionValue(name));
    command.setOptionValue(name, parsed ?? value);
  }
  if (typed.startsWith('-')) {
    const [, flag] = /^(--[^=]+)=/.exec(typed) ?? [];
    const option = flag === undefined ? undefined : await findOption(command, flag);
    return option === undefined ? null : { ...optionSlot(option), prefix: `${flag}=` };
  }
  const argument = command.registeredArguments.find(({ variadic }, i) => i === position || variadic);
  return argument === undefined ? null : { placeholder: argument.name(), choices: argument.argChoices };
}

function optionSlot({ flags, argChoices }: Option): Slot {
  const placeholder = /<(.*)>/.exec(flags)?.[1] ?? '';
  // The options of `serve` have no `argChoices`, since their values may come from the environment. Their
  // placeholders give the choices.
  const named =
    placeholder === 'level' ? LOG_LEVELS : placeholder.includes('|') ? placeholder.split('|') : [];
  return { placeholder, choices: argChoices ?? named };
}

function wordsOf(command: CliCommand, typed: string): Candidate[] {
  const help = command.createHelp();
  return typed.startsWith('-') || command.commands.length === 0
    ? help.visibleOptions(command).map(({ long = '', description }) => [long, description])
    : help.visibleCommands(command).map((verb) => [verb.name(), verb.description()]);
}

async function listValues(
  command: CliCommand,
  environment: CliEnvironment,
  { placeholder, choices = [] }: Slot,
  typed: string,
): Promise<Candidate[]> {
  if (placeholder === 'setting') return settingCandidates(typed).map((word) => [word]);
  if (placeholder === 'profile')
    return [...readProfiles(environment.env).profiles.keys()].map((word) => [word]);
  if (!IN_CLUSTER.has(placeholder)) return choices.map((word) => [word]);
  const client = new AdminClient({
    ...(await resolveConnection(command, environment)),
    timeoutMs: TIMEOUT_MS,
  });
  const names = await fetchNames(client, placeholder, typed).finally(() => client.close());
  return names.map((word) => [word]);
}

async function fetchNames(client: AdminClient, placeholder: string, typed: string): Promise<string[]> {
  if (placeholder === 'broker' || placeholder === 'member' || placeholder === 'token')
    return knownIds(client, placeholder);
  return (await knownResources(client)).flatMap((resource) => {
    const name = typed.includes(':') ? resourceKey(resource) : resourceText(resourceKey(resource));
    if (placeholder === 'resource') return [name];
    if (placeholder !== 'shard') return resource.kind === placeholder ? [resource.name] : [];
    // A shard is completed like a path: first its resource, then its number.
    if (!typed.startsWith(`${name}/`)) return [`${name}/`];
    return Array.from({ length: resource.shards }, (_, number) => `${name}/${number}`);
  });
}
