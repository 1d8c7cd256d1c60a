import { idProblem } from '../command/index.ts';
import { EvenkeelError } from '../errors.ts';
import { OPERATOR_ROLES, type PrincipalRole } from '../protocol/index.ts';

/** A role that holds only for some resources. */
export interface LimitedRole {
  readonly role: PrincipalRole;
  /** Keys such as `stream:carts`, and prefixes such as `stream:ads-*`. */
  readonly resources: readonly string[];
}

/** A caller that has proven who it is. */
export interface Principal {
  /**
   * The principal's name: `token:<name>`, `cert:<role>/<name>` or `jwt:<subject>`. Limits, sessions and the
   * audit log use it.
   */
  readonly name: string;
  /** The principal's role for the whole cluster, or `null` if it has only limited roles or none. */
  readonly role: PrincipalRole | null;
  readonly limited?: readonly LimitedRole[];
  /** When the credentials expire, in ms since 1970, or `null` for never. */
  readonly expiresAtMs: number | null;
  /** The id of its token in the replicated state, if it has one. */
  readonly tokenId: string | null;
}

/** The caller of a node that asks for no credentials. It may do everything. */
export const ANONYMOUS: Principal = { name: 'anonymous', role: null, expiresAtMs: null, tokenId: null };

/** The role that a request needs: a particular role, that of any broker, or any role at all. */
export type Need = PrincipalRole | 'broker' | 'any';

export function isRole(text: string): text is PrincipalRole {
  if (text.startsWith('broker:')) return idProblem('broker', text.slice('broker:'.length)) === null;
  return rankOf(text) >= 0;
}

/** Whether the text names a prefix of brokers' ids, as `broker:carts-*` does. The prefix is never empty. */
export function isPrefixRole(text: string): text is PrincipalRole {
  return text.startsWith('broker:') && text.endsWith('*') && isRole(text.slice(0, -1));
}

/** Whether a principal with this role may make a request with this need. */
export function grants(role: PrincipalRole | null, need: Need): boolean {
  if (role === null) return false;
  if (need === 'any' || need === role) return true;
  if (need === 'broker') return role.startsWith('broker:');
  if (role.endsWith('*')) return need.startsWith(role.slice(0, -1));
  return rankOf(need) >= 0 && rankOf(role) > rankOf(need);
}

export function unauthenticated(why: string): EvenkeelError {
  return new EvenkeelError('unauthenticated', why);
}

function rankOf(role: string): number {
  return OPERATOR_ROLES.findIndex((each) => each === role);
}
