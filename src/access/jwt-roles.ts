import { OPERATOR_ROLES } from '../protocol/index.ts';
import { LIMIT_SYNTAX, parseRights, type Rights } from './limited-role.ts';
import type { JwtConfig, RoleRule } from './options.ts';
import { isRole } from './principal.ts';

type Claims = Readonly<Record<string, unknown>>;

/** Matches a broker's role whose id comes from a claim, as in `broker:{CLAIM}`, with an optional limit. */
const BROKER_BY_CLAIM = /^broker:\{(.+)\}(@.*)?$/;

/**
 * Parses `claim=value=role,…`. A value may contain `=`, and `\,` for a comma.
 * @returns the rules, or what is wrong with the text
 */
export function parseRoleMap(text: string): RoleRule[] | string {
  const rules: RoleRule[] = [];
  for (const part of text.split(/(?<!\\),/).map((each) => each.trim())) {
    if (part === '') continue;
    const [, claim, value, role] = /^([^=]+)=(.+)=([^=]+)$/.exec(part.replaceAll('\\,', ',')) ?? [];
    if (claim === undefined || value === undefined || role === undefined)
      return `"${part}" is not claim=value=role, as in sub=ci=operate`;
    if (parseRights(role.replace(BROKER_BY_CLAIM, 'broker:any$2')) === null)
      return `"${role}" is not a role: give ${OPERATOR_ROLES.join(', ')}, broker:ID or broker:{CLAIM}; ${LIMIT_SYNTAX}`;
    rules.push({ claim, value, role });
  }
  return rules;
}

/**
 * Returns the rights that a JWT's claims give: the strongest operator role, or else the first broker role,
 * plus any limited roles. `sharedRole` is set if a rule has given the subject one of many brokers' roles.
 */
export function deriveRights(
  claims: Claims,
  { rolesClaim, roleMap = [] }: JwtConfig,
): Rights & { readonly sharedRole: string | null } {
  const rules = roleMap.filter((rule) => matches(rule, claims));
  const texts = [...valuesOf(claims, rolesClaim), ...rules.map(({ role }) => filledIn(role, claims))];
  const roles = texts.filter(isRole);
  const role = OPERATOR_ROLES.findLast((each) => roles.includes(each)) ?? roles[0] ?? null;
  const limited = texts.flatMap((text) => parseRights(text)?.limited ?? []);
  const byClaim = rules
    .filter((rule) => BROKER_BY_CLAIM.test(rule.role))
    .map((rule) => filledIn(rule.role, claims).split('@')[0]);
  const sharedRole =
    [role, ...limited.map((each) => each.role)].find((each) => each !== null && byClaim.includes(each)) ??
    null;
  return { role, ...(limited.length > 0 && { limited }), sharedRole };
}

function matches({ claim, value }: RoleRule, claims: Claims): boolean {
  // An unverified email address matches no rule, since many issuers let a user enter any address.
  if (claim === 'email' && textsOf(claims['email_verified']).includes('false')) return false;
  return valuesOf(claims, claim).includes(value);
}

/**
 * Only scopes are separated by spaces (RFC 8693, 4.2). Issuers send a user's only role or group as a string, and its name
 * may contain spaces.
 */
function valuesOf(claims: Claims, claim: string): string[] {
  const found = textsOf(claimAt(claims, claim));
  return claim === 'scope' || claim === 'scp' ? found.flatMap((text) => text.split(' ')) : found;
}

function filledIn(role: string, claims: Claims): string {
  const [, claim, limit = ''] = BROKER_BY_CLAIM.exec(role) ?? [];
  if (claim === undefined) return role;
  const id = claimAt(claims, claim);
  return typeof id === 'string' && isRole(`broker:${id}`) ? `broker:${id}${limit}` : '';
}

function textsOf(value: unknown): string[] {
  return [value]
    .flat()
    .filter((each) => ['string', 'number', 'boolean'].includes(typeof each))
    .map(String);
}

/** Follows a path such as `kubernetes.io.pod.name`, in which a key may have dots of its own. */
function claimAt(value: unknown, path: string): unknown {
  if (typeof value !== 'object' || value === null) return undefined;
  if (Object.hasOwn(value, path)) return (value as Claims)[path];
  return Object.entries(value)
    .filter(([key]) => path.startsWith(`${key}.`))
    .map(([key, inner]) => claimAt(inner, path.slice(key.length + 1)))
    .find((found) => found !== undefined);
}
