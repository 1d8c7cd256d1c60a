// A role such as `broker:carts-*@carts` serves many workers. Each of them counts as a principal of its own, so that one worker
// cannot use up the limits of the others, and the audit log tells them apart.
import { grants, isRole, type Principal } from './principal.ts';

/** How many ids of one credential a node serves at once. */
export const MAX_IDS = 1_000;

export function hasIdPrefix({ limited = [] }: Pick<Principal, 'limited'>): boolean {
  return limited.some(({ role }) => role.endsWith('*'));
}

/** Returns the principal that acts for one id of a prefix, and for no other, or `null` if no prefix has that id. */
export function principalFor(principal: Principal, id: string): Principal | null {
  const role = `broker:${id}`;
  const { name, limited = [] } = principal;
  if (!isRole(role) || !limited.some((each) => each.role.endsWith('*') && grants(each.role, role)))
    return null;
  const narrowed = limited.flatMap((each) =>
    !each.role.endsWith('*') ? each : grants(each.role, role) ? { ...each, role } : [],
  );
  return { ...principal, name: `${name}/${role}`, limited: narrowed };
}
