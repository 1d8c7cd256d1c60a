import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { SignJWT, UnsecuredJWT } from 'jose';
import { expect, it, onTestFinished } from 'vitest';
import { createJwtVerifier, JWT_CLOCK_SKEW_MS, KEY_FILE_MAX_AGE_MS } from '../../../src/access/jwt.ts';
import { createSystemClock, SILENT_LOGGER } from '../../../src/index.ts';
import { createIssuer, ISSUED } from '../../support/issuer.ts';

const issuer = await createIssuer();
const NOW = 1_000_000;

function verifier(
  change: object = {},
  file = { keys: issuer.keys, nowMs: 0 },
): ReturnType<typeof createJwtVerifier> {
  const clock = { ...createSystemClock(), now: () => file.nowMs, wallNow: () => NOW * 1_000 };
  const config = {
    issuer: ISSUED.iss,
    audience: ISSUED.aud,
    keys: 'keys.json',
    rolesClaim: 'roles',
    ...change,
  };
  return createJwtVerifier(config, {
    clock,
    disk: { readFile: async () => Buffer.from(file.keys) },
    logger: SILENT_LOGGER,
  });
}

it.each([
  ['roles', { roles: ['view', 'broker:b1', 'admin', 7] }, 'admin'],
  ['roles', { roles: ['broker:', 'broker:*', 'broker:b2', 'broker:b3'] }, 'broker:b2'],
  ['scope', { scope: 'openid operate', roles: ['admin'] }, 'operate'],
  ['realm_access.roles', { realm_access: { roles: ['view'] } }, 'view'],
  ['https://example.com/roles', { 'https://example.com/roles': ['view'] }, 'view'],
  ['realm_access.roles', {}, null],
])('the claim %s of the JWT %j gives the role %s', async (rolesClaim, claims, role) => {
  expect(await (await verifier({ rolesClaim }))(await issuer.sign(claims))).toMatchObject({
    name: 'jwt:ann',
    role,
  });
});

it('a JWT is valid within the clock skew', async () => {
  const principal = await (await verifier())(await issuer.sign({ exp: NOW - 29, nbf: NOW + 30 }));
  expect(principal.expiresAtMs).toBe((NOW - 29) * 1_000 + JWT_CLOCK_SKEW_MS);
});

const claims = { ...ISSUED, sub: 'ann', exp: NOW + 60 };
it.each([
  ['another issuer', issuer.sign({ iss: 'other' })],
  ['another audience', issuer.sign({ aud: 'other' })],
  ['no expiry', issuer.sign({ exp: undefined })],
  ['an expiry beyond the skew', issuer.sign({ exp: NOW - 30 })],
  ['a start beyond the skew', issuer.sign({ nbf: NOW + 31 })],
  ['a control character in its subject', issuer.sign({ sub: 'a\nb' })],
  ['over 16 KiB', issuer.sign({ padding: 'x'.repeat(16_384) })],
  ['no signature', new UnsecuredJWT(claims).encode()],
  [
    'the public keys as a shared secret',
    new SignJWT(claims).setProtectedHeader({ alg: 'HS256', kid: 'k1' }).sign(Buffer.from(issuer.keys)),
  ],
  ['malformed parts', 'a.b.c'],
])('a JWT with %s is refused', async (_, jwt) => {
  await expect((await verifier())(await jwt)).rejects.toMatchObject({ code: 'unauthenticated' });
});

it('a file of keys is read again, and must be valid at the start', async () => {
  const [file, next] = [{ keys: issuer.keys, nowMs: 0 }, await createIssuer('k2')];
  const verify = await verifier({}, file);
  Object.assign(file, { keys: next.keys, nowMs: KEY_FILE_MAX_AGE_MS });
  await expect(verify(await next.sign({}))).resolves.toBeDefined();
  await expect(verify(await issuer.sign({}))).rejects.toMatchObject({ code: 'unauthenticated' });
  await expect(verifier({}, { keys: '{}', nowMs: 0 })).rejects.toThrow('--jwt-keys');
});

it('keys come from a URL, and a login can be retried while it fails', async () => {
  let status = 503;
  const server = createServer((_, response) =>
    response.writeHead(status, { connection: 'close' }).end(issuer.keys),
  );
  onTestFinished(() => void server.close());
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const verify = await verifier({ keys: `http://127.0.0.1:${(server.address() as AddressInfo).port}/keys` });
  await expect(verify(await issuer.sign({}))).rejects.toMatchObject({ code: 'unavailable' });
  status = 200;
  await expect(verify(await issuer.sign({}))).resolves.toBeDefined();
});
