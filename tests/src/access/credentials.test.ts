import { expect, it } from 'vitest';
import { readCredentials } from '../../../src/access/credentials.ts';

it.each([
  [
    'evenkeel://test/operate/ann',
    { name: 'cert:operate/ann', role: 'operate', expiresAtMs: 7, tokenId: null },
  ],
  ['evenkeel://other/admin/ann', null],
  ['evenkeel://test/member/n1', null],
  ['evenkeel://test/admin/', null],
  ['evenkeel://test/view/../admin/ann', null],
  ['https://test/admin/ann', null],
])('a certificate for %s is the principal %j', (uri, principal) => {
  const certificate = { uris: ['spiffe://mesh/x', uri], dnsNames: [], expiresAtMs: 7 };
  expect(readCredentials({ host: 'a', headers: {}, encrypted: true, certificate }, 'test').certified).toEqual(
    principal,
  );
});
