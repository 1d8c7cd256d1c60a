import { resourceKey } from '../../../placement/model/fields/names.ts';
import type { AdminClient } from '../../client/index.ts';
import { parseShard } from '../../command/names.ts';
import { EvenkeelError, type NamedThing, type ParamProblem } from '../../errors.ts';
import { exactDuration } from '../../platform/text/durations.ts';
import type { CliCommand } from './command.ts';
import { knownIds, knownResources } from './known-names.ts';
import { resourceText } from './output/output.ts';
import { didYouMean, similar } from '../../platform/text/similar.ts';

/**
 * Rewords a node's error for the user of a command. The message then names flags in place of parameters, or
 * suggests a similar name for an unknown one.
 */
export async function reworded(
  error: EvenkeelError,
  command: CliCommand,
  client: AdminClient,
): Promise<EvenkeelError> {
  const { code, message, data } = error;
  const saying = (text: string): EvenkeelError => new EvenkeelError(code, text, data);
  if (code === 'unreachable' && data['cause'] === 'ECONNREFUSED')
    return saying(`${message}; check that the cluster runs, and check --endpoints`);
  if (code === 'unreachable' && data['status'] === 404)
    return saying(`${message}; --endpoints takes the --listen address of a node, not its peer address`);
  if (code === 'no_leader') return saying(`${message}; \`evenkeel cluster health\` says what to do`);
  const { thing, name, problems, params = [] } = data as Facts;
  if (problems !== undefined) return saying(problems.map((each) => problemText(each, command)).join('; '));
  if (thing === undefined || name === undefined) return saying(withFlags(message, params, command));
  // The node's message already lists the members, so it needs no hint.
  if (thing === 'member') return error;
  // If the list of names cannot be read, the original error is still the one to report.
  const hint = await hintFor(client, { thing, name }).catch(() => null);
  const noun = thing === 'token' ? 'security token' : thing;
  const list = `\`evenkeel ${noun} list\` shows them`;
  return saying(`${message}; ${hint ?? list}`);
}

/** The parts of `error.data` that name what the user gave. */
interface Facts {
  readonly thing?: NamedThing;
  readonly name?: string;
  readonly problems?: readonly ParamProblem[];
  /** The parameters that the message names in double quotes. */
  readonly params?: readonly string[];
}

function flagOf(param: string, command: CliCommand): string | undefined {
  return command.options.find((option) =>
    [option.attributeName(), `${option.attributeName()}s`, `${option.attributeName()}Ms`].includes(param),
  )?.long;
}

function withFlags(message: string, params: readonly string[], command: CliCommand): string {
  return params.reduce(
    (text, param) => text.replaceAll(`"${param}"`, (quoted) => flagOf(param, command) ?? quoted),
    message,
  );
}

/**
 * Describes a problem with one parameter, using its flag. A parameter that is a positional argument is not
 * named, because the message quotes its value.
 */
function problemText({ param: path, message, given, min, max }: ParamProblem, command: CliCommand): string {
  const [param = path] = path.split('.');
  const flag = flagOf(param, command);
  const bound = min ?? max;
  if (given === undefined || bound === undefined) return flag === undefined ? message : `${flag}: ${message}`;
  const shown = path.endsWith('Ms') && given >= 0 ? exactDuration : String;
  return `${flag ?? param} must be at ${min === undefined ? 'most' : 'least'} ${shown(bound)}, not ${shown(given)}`;
}

async function hintFor(
  client: AdminClient,
  { thing, name }: { thing: NamedThing; name: string },
): Promise<string | null> {
  if (thing === 'broker' || thing === 'token')
    return didYouMean(similar(name, await knownIds(client, thing)));
  const resources = await knownResources(client);
  const shard = thing === 'shard' ? parseShard(name) : null;
  const own = shard === null ? undefined : resources.find((each) => resourceKey(each) === resourceKey(shard));
  if (own !== undefined) return `the last shard is ${resourceText(resourceKey(own))}/${own.shards - 1}`;
  const near = similar(
    shard?.name ?? name,
    resources.map((each) => each.name),
  );
  const keys = resources.filter((each) => near.includes(each.name)).map(resourceKey);
  const names = thing === 'cache' ? keys : keys.map(resourceText);
  return didYouMean(shard === null ? names : names.map((each) => `${each}/${shard.number}`));
}
