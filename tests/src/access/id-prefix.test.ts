import { expect, it } from 'vitest';
import { principalFor } from '../../../src/access/id-prefix.ts';
import { deriveRights } from '../../../src/access/jwt-roles.ts';
import { hasRole, parseRights } from '../../../src/access/limited-role.ts';

it.each([
  'broker:carts-*',
  'broker:*@carts',
  'broker:a*b@carts',
  'broker:a**@carts',
  'oper*@carts',
  '*@carts',
])('%s is no role', (text) => expect(parseRights(text)).toBeNull());

it('a prefix has only its own ids, and a connection that has named one has no other', () => {
  const shared = {
    name: 'token:carts',
    ...parseRights('broker:carts-*@carts')!,
    expiresAtMs: null,
    tokenId: '1',
  };
  const roles = ['broker:carts-1', 'broker:carts-2', 'broker:cart', 'view'] as const;
  expect(roles.map((role) => hasRole(shared, role))).toEqual([true, true, false, false]);
  const one = principalFor(shared, 'carts-1')!;
  expect([one.name, ...roles.map((role) => hasRole(one, role))]).toEqual([
    'token:carts/broker:carts-1',
    true,
    false,
    false,
    false,
  ]);
  expect(['other', 'carts-*', 'carts- '].map((id) => principalFor(shared, id))).toEqual([null, null, null]);
});

it("an id from a JWT's claim is never a prefix", () => {
  const roleMap = [{ claim: 'sub', value: 'a', role: 'broker:{pod}@carts' }];
  const rights = deriveRights({ sub: 'a', pod: 'carts-*' }, { rolesClaim: 'roles', roleMap } as never);
  expect(rights).toEqual({ role: null, sharedRole: null });
});
