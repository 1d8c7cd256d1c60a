import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { setTimeout as sleep } from 'node:timers/promises';
import { SignJWT, UnsecuredJWT } from 'jose';
import { expect, it, onTestFinished } from 'vitest';
import { DISCOVERY_PATH, KEY_FILE_MAX_AGE_MS, KEY_URL_MAX_AGE_MS } from '../../../src/access/jwt-keys.ts';
import { parseRoleMap } from '../../../src/access/jwt-roles.ts';
import { createJwtVerifier, JWT_CLOCK_SKEW_MS } from '../../../src/access/jwt.ts';
import type { Clock } from '../../../src/platform/clock.ts';
import { loggerInto } from '../../support/certificates.ts';
import { createIssuer, ISSUED } from '../../support/fakes/issuer.ts';
import { VirtualClock } from '../../support/fakes/virtual-clock.ts';

const issuer = await createIssuer();
const NOW = 1_000_000;

function verifier(
  change: object = {},
  file = { keys: issuer.keys, nowMs: 0 },
  logged: string[] = [],
  clock: Clock = Object.assign(new VirtualClock(), { now: () => file.nowMs }),
): ReturnType<typeof createJwtVerifier> {
  clock.wallNow = () => NOW * 1_000;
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
    logger: loggerInto(logged),
    onStop: onTestFinished,
  });
}

it.each([
  ['roles', { roles: ['view', 'broker:b1', 'admin', 7] }, 'admin'],
  ['roles', { roles: ['broker:', 'broker:*', 'broker:b2', 'broker:b3'] }, 'broker:b2'],
  ['scope', { scope: 'openid operate', roles: ['admin'] }, 'operate'],
  ['realm_access.roles', { realm_access: { roles: ['view'] } }, 'view'],
  ['https://example.com/roles', { 'https://example.com/roles': ['view'] }, 'view'],
  ['access.ek.example.org.roles', { access: { ek: {}, 'ek.example.org': { roles: ['view'] } } }, 'view'],
  ['realm_access.roles', {}, null],
  ['roles', { roles: 'admin' }, 'admin'],
  ['roles', { roles: 'db admin' }, null],
  ['groups', { groups: 'view only' }, null],
  ['scp', { scp: 'openid view' }, 'view'],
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
  ['the type of a logout', issuer.sign({}, { kid: 'k1', typ: 'logout+jwt' })],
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

const ROLE_MAP = parseRoleMap(
  'sub=system:serviceaccount:prod:ci=operate, email=ann@example.org=admin, groups=cn=ops\\,dc=org=view,' +
    'scope=ek.read=view, sub=brokers=broker:{kubernetes.io.pod.name}, project=7=broker:b7',
);

it.each([
  [{ sub: 'system:serviceaccount:prod:ci' }, 'operate'],
  [{ sub: 'x system:serviceaccount:prod:ci' }, null],
  [{ sub: 'system:serviceaccount:prod:ci', roles: ['admin'] }, 'admin'],
  [{ email: 'ann@example.org', email_verified: true, roles: ['view'] }, 'admin'],
  [{ email: 'ann@example.org', email_verified: false }, null],
  [{ groups: ['other', 'cn=ops,dc=org'] }, 'view'],
  [{ scope: 'openid ek.read' }, 'view'],
  [{ project: 7 }, 'broker:b7'],
  [{ sub: 'brokers' }, null],
  [{ sub: 'other', 'kubernetes.io': { pod: { name: 'b-0' } } }, null],
])('the role map gives the JWT %j the role %s', async (given, role) => {
  const verify = await verifier({ roleMap: ROLE_MAP });
  expect(await verify(await issuer.sign(given))).toMatchObject({ name: `jwt:${given.sub ?? 'ann'}`, role });
});

it('pods that share a service account are brokers and principals of their own', async () => {
  const verify = await verifier({ roleMap: ROLE_MAP });
  const jwt = await issuer.sign({ sub: 'brokers', 'kubernetes.io': { pod: { name: 'b-0' } } });
  expect(await verify(jwt)).toMatchObject({ name: 'jwt:brokers/broker:b-0', role: 'broker:b-0' });
});

it('a JWT without a key id is checked against each key', async () => {
  const [second, stranger] = [await createIssuer('k2'), await createIssuer('k3')];
  const keys = JSON.stringify({ keys: [issuer, second].flatMap((each) => JSON.parse(each.keys).keys) });
  const verify = await verifier({}, { keys, nowMs: 0 });
  await expect(verify(await second.sign({}, {}))).resolves.toBeDefined();
  await expect(verify(await stranger.sign({}, {}))).rejects.toMatchObject({ code: 'unauthenticated' });
});

it('a half-written file of keys does not replace the last keys', async () => {
  const file = { keys: issuer.keys, nowMs: 0 };
  const verify = await verifier({}, file);
  Object.assign(file, { keys: '{"ke', nowMs: KEY_FILE_MAX_AGE_MS });
  await expect(verify(await issuer.sign({}))).resolves.toBeDefined();
});

interface ServedOptions {
  readonly clock?: Clock;
  readonly path?: string;
  readonly keysUrl?: string;
}

/** An issuer with the status 0 does not answer. */
async function served(status: number, { clock, path = '/keys', keysUrl }: ServedOptions = {}) {
  const site = { status, keys: issuer.keys, nowMs: 0, fetches: 0 };
  const server = createServer(({ url, headers }, response) => {
    if (url === DISCOVERY_PATH)
      return void response.end(JSON.stringify({ jwks_uri: keysUrl ?? `http://${headers.host}/keys` }));
    site.fetches += 1;
    if (site.status === 0) return;
    const moved = site.status === 301 && { location: '/new' };
    response.writeHead(site.status, { connection: 'close', ...moved }).end(site.keys);
  });
  onTestFinished(() => void server.close());
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const logged: string[] = [];
  const keys = `http://127.0.0.1:${(server.address() as AddressInfo).port}${path}`;
  const verify = await verifier({ keys }, site, logged, clock);
  const login = async (by = issuer) =>
    verify(await by.sign({})).then(
      () => 'ok',
      ({ code }) => code,
    );
  return { site, server, logged, login };
}

it('a node asks an issuer that is down less and less often, and logs why once', async () => {
  const { site, logged, login } = await served(503);
  for (; site.nowMs < 100_000; site.nowMs += 1_000) expect(await login()).toBe('unavailable');
  // At 0, 1, 3, 7, 15, 31, 61 and 91 s.
  expect([site.fetches, logged]).toEqual([8, [expect.stringContaining('HTTP status 503')]]);
  Object.assign(site, { status: 200, nowMs: 121_000 });
  expect(await login()).toBe('ok');
});

it('the last keys stay in use while the issuer is down, and a new key is fetched once it is back', async () => {
  const { site, login } = await served(200);
  const next = await createIssuer('k2');
  expect([await login(), await login(next), site.fetches]).toEqual(['ok', 'unauthenticated', 1]);
  Object.assign(site, { status: 503, nowMs: KEY_URL_MAX_AGE_MS });
  expect([await login(), await login(next), site.fetches]).toEqual(['ok', 'unavailable', 2]);
  Object.assign(site, { status: 200, keys: next.keys, nowMs: KEY_URL_MAX_AGE_MS + 1_000 });
  expect([await login(next), await login()]).toEqual(['ok', 'unauthenticated']);
});

it('the log names a redirect and a refused connection', async () => {
  const { site, server, logged, login } = await served(301);
  await login();
  await once(server.close(), 'close');
  site.nowMs = 1_000;
  await login();
  expect(logged).toEqual([
    expect.stringContaining('redirect to /new'),
    expect.stringContaining('ECONNREFUSED'),
  ]);
});

it('a node fetches the keys at its start and on time, without any login', async () => {
  const [clock, next] = [new VirtualClock(), await createIssuer('k2')];
  const { site, login } = await served(200, { clock });
  const untilFetched = async (count: number) => {
    await expect.poll(() => site.fetches, { interval: 5, timeout: 30_000 }).toBe(count);
    // A login with an unknown key waits for the end of a fetch that has begun.
    await login(next);
  };
  await untilFetched(1);
  site.keys = next.keys;
  await clock.advance(KEY_URL_MAX_AGE_MS);
  await untilFetched(2);
  site.status = 503;
  expect([await login(next), await login(), site.fetches]).toEqual(['ok', 'unauthenticated', 2]);
});

it('a silent issuer delays no login that a known key can check', async () => {
  const { site, login } = await served(200);
  await login();
  Object.assign(site, { status: 0, nowMs: KEY_URL_MAX_AGE_MS });
  expect(await Promise.race([login(), sleep(4_000, 'waits', { ref: false })])).toBe('ok');
});

it('a node finds the keys by the discovery document, unless that names a file or a URL without TLS', async () => {
  const found = await served(200, { path: DISCOVERY_PATH });
  expect(await found.login()).toBe('ok');
  for (const keysUrl of ['keys.json', 'ftp://127.0.0.1/keys']) {
    const { login, logged } = await served(200, { path: DISCOVERY_PATH, keysUrl });
    expect([await login(), logged]).toEqual(['unavailable', [expect.stringContaining('jwks_uri')]]);
  }
});

it('a JWT whose key is not in the file says that the file may be out of date', async () => {
  const next = await createIssuer('k2');
  await expect((await verifier())(await next.sign({}))).rejects.toThrow('has rotated its keys');
});
