import { OPERATOR_ROLES, type PrincipalRole } from '../protocol/index.ts';
import type { JwtConfig, RoleRule } from './options.ts';
import { isRole } from './principal.ts';

type Claims = Readonly<Record<string, unknown>>;

/** A broker's role whose id is the value of a claim. */
const BROKER_BY_CLAIM = /^broker:\{(.+)\}$/;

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
    if (!isRole(role) && !BROKER_BY_CLAIM.test(role))
      return `"${role}" is not a role: give ${OPERATOR_ROLES.join(', ')}, broker:ID or broker:{CLAIM}`;
    rules.push({ claim, value, role });
  }
  return rules;
}

/**
 * Returns the strongest operator's role that the claim with the roles or a rule gives, or else the first broker's role.
 * `isShared`: a rule gives the subject one of many brokers' roles.
 */
export function roleOf(
  claims: Claims,
  { rolesClaim, roleMap = [] }: JwtConfig,
): { readonly role: PrincipalRole | null; readonly isShared: boolean } {
  const named = claimAt(claims, rolesClaim);
  const rules = roleMap.filter((rule) => matches(rule, claims));
  const roles = [
    ...(typeof named === 'string' ? named.split(' ') : textsOf(named)),
    ...rules.map(({ role }) => filledIn(role, claims)),
  ].filter(isRole);
  const role = OPERATOR_ROLES.findLast((each) => roles.includes(each)) ?? roles[0] ?? null;
  const isShared = rules.some((rule) => rule.role !== role && filledIn(rule.role, claims) === role);
  return { role, isShared };
}

function matches({ claim, value }: RoleRule, claims: Claims): boolean {
  // Many issuers let a user type any address.
  if (claim === 'email' && textsOf(claims['email_verified']).includes('false')) return false;
  const found = textsOf(claimAt(claims, claim));
  const isScope = claim === 'scope' || claim === 'scp';
  return (isScope ? found.flatMap((text) => text.split(' ')) : found).includes(value);
}

function filledIn(role: string, claims: Claims): string {
  const claim = BROKER_BY_CLAIM.exec(role)?.[1];
  if (claim === undefined) return role;
  const id = claimAt(claims, claim);
  return typeof id === 'string' ? `broker:${id}` : '';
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
