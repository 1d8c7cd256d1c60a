import { resourceKey } from '../../placement/model/names.ts';
import type { AdminClient } from '../client/index.ts';
import { parseShard } from '../command/names.ts';
import { EvenkeelError, parseNoneNamed, type NamedThing } from '../errors.ts';
import { exactDuration } from '../platform/durations.ts';
import type { CliCommand } from './command.ts';
import { knownIds, knownResources } from './known-names.ts';
import { resourceText } from './output.ts';
import { didYouMean, similar } from './similar.ts';

/** Returns a node's error for the user of a command: with its flags instead of parameters, or with a similar name. */
export async function reworded(
  error: EvenkeelError,
  command: CliCommand,
  client: AdminClient,
): Promise<EvenkeelError> {
  const { code, message, data } = error;
  if (code === 'unreachable' && message.includes('ECONNREFUSED')) {
    return new EvenkeelError(code, `${message}; check that the cluster runs, and check --endpoints`, data);
  }
  if (code === 'unreachable' && message.includes('no such path: /rpc')) {
    return new EvenkeelError(
      code,
      `${message}; --endpoints takes the --listen address of a node, not its peer address`,
      data,
    );
  }
  const missing = parseNoneNamed(message);
  if (missing === null) return new EvenkeelError(code, withFlags(message, command), data);
  // The message lists the few members itself.
  if (missing.thing === 'member') return error;
  // The first error counts, even if the list of names cannot be read.
  const hint = await hintFor(client, missing).catch(() => null);
  const noun = missing.thing === 'token' ? 'security token' : missing.thing;
  const list = `\`evenkeel ${noun} list\` shows them`;
  return new EvenkeelError(code, `${message}; ${hint ?? list}`, data);
}

/**
 * A node starts a message about parameters with the method, and writes each parameter in double quotes. A parameter that
 * is an argument of the command loses its name, because the message quotes the value.
 */
function withFlags(message: string, command: CliCommand): string {
  const flagOf = (param: string): string | undefined =>
    command.options.find((option) =>
      [option.attributeName(), `${option.attributeName()}s`, `${option.attributeName()}Ms`].includes(param),
    )?.long;
  const [, problems] = /^[a-z]+(?:\.[a-z]+)+: (".*)$/s.exec(message) ?? [];
  if (problems === undefined) {
    return message.replace(/(?<=\bgive |, | or )"(\w+)"/g, (all, param: string) => flagOf(param) ?? all);
  }
  const withUnits = problems.replace(/(?<=Ms": must be at \w+ )\d+, not \d+/g, (bounds) =>
    bounds.replace(/\d+/g, (ms) => exactDuration(Number(ms))),
  );
  return withUnits.replace(
    /(?<=^|; )"(\w+)[^"]*"(:? )(must )?/g,
    (_all, param: string, gap: string, must?: string) => {
      const flag = flagOf(param);
      if (must !== undefined) return `${flag ?? param} must `;
      return flag === undefined && gap === ': ' ? '' : `${flag ?? param}${gap}`;
    },
  );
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
