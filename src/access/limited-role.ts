import { parseResource } from '../command/index.ts';
import type { PrincipalRole } from '../protocol/index.ts';
import { grants, isPrefixRole, isRole, type LimitedRole, type Need, type Principal } from './principal.ts';

const MAX_PATTERNS = 32;

/** How a limit is written, for messages. */
export const LIMIT_SYNTAX = `add @ and up to ${MAX_PATTERNS} resources or prefixes to limit it, as in operate@carts+ads-*. Only with such a limit may an id end in *, as in broker:carts-*@carts`;

/** What a principal may do. */
export type Rights = Pick<Principal, 'role' | 'limited'>;

/** The keys of the resources that a request reads or changes; `null` if it concerns the whole cluster. */
export type Reach = readonly string[] | null;

/** Reads a role such as `operate`, or a limited one such as `broker:w1@carts+cache:ads-*`. Returns `null` for other texts. */
export function parseRights(text: string): Rights | null {
  const [role = '', limit, ...more] = text.split('@');
  // A prefix of ids needs a limit, which confines it to workers. It could otherwise act as a broker that stores records.
  if (!(isRole(role) || (isPrefixRole(role) && limit !== undefined)) || more.length > 0) return null;
  if (limit === undefined) return { role };
  const resources = limit.split('+').map(parsePattern);
  if (resources.length > MAX_PATTERNS || !resources.every((pattern) => pattern !== null)) return null;
  return { role: null, limited: [{ role, resources }] };
}

/** Returns the limited roles of a principal that meet a need. */
export function limitedFor({ limited = [] }: Rights, need: Need): LimitedRole[] {
  return limited.filter(({ role }) => grants(role, need));
}

/** Returns the resources that a principal may view, or `null` if its view has no limit. */
export function viewLimitOf(rights: Rights): string[] | null {
  if (rights.limited === undefined || grants(rights.role, 'view')) return null;
  return limitedFor(rights, 'view').flatMap(({ resources }) => resources);
}

export function covers({ resources }: Pick<LimitedRole, 'resources'>, key: string): boolean {
  return resources.some((pattern) =>
    pattern.endsWith('*') ? key.startsWith(pattern.slice(0, -1)) : key === pattern,
  );
}

/** Whether a principal has a role, for all resources or for some. */
export function hasRole(rights: Rights | null, role: PrincipalRole): boolean {
  return rights !== null && (rights.role === role || limitedFor(rights, role).length > 0);
}

/**
 * Parses one resource pattern into a key, or a key prefix followed by `*`. Returns `null` if it is invalid.
 */
function parsePattern(text: string): string | null {
  const isPrefix = text.endsWith('*');
  // A prefix is valid if a name can begin with it.
  const parsed = parseResource(isPrefix ? `${text.slice(0, -1)}x` : text);
  if (parsed === null) return null;
  const key = `${parsed.kind}:${parsed.name}`;
  return isPrefix ? `${key.slice(0, -1)}*` : key;
}
