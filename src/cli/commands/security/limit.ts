import { InvalidArgumentError, Option } from 'commander';
import { parseResource, quote } from '../../../command/names.ts';

/** The option that limits a token or a certificate. Its value is the limit as a role has it: `carts+ads-*`. */
export function resourcesOption(): Option {
  return new Option(
    '--resources <list>',
    "limit it to these resources and prefixes, as in 'carts,ads-*'",
  ).argParser((text, before: string | undefined) =>
    [...(before === undefined ? [] : [before]), ...text.split(/[,+]/).map(parsePattern)].join('+'),
  );
}

/** Adds resources to the limit of a role, or of the name of a certificate. */
export function limitedTo(role: string, limit: string | undefined): string {
  return limit === undefined ? role : `${role}${role.includes('@') ? '+' : '@'}${limit}`;
}

function parsePattern(part: string): string {
  const text = part.trim();
  if (parseResource(text.replace(/\*$/, 'x')) !== null) return text;
  throw new InvalidArgumentError(`${quote(text)} is not a resource, or the beginning of one followed by *.`);
}
