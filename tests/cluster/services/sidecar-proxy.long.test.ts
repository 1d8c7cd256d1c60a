// Sends the same requests through HAProxy, through the sidecar that owns their key, and through another one. Both ends must see
// the same on all three ways.
import { createHash } from 'node:crypto';
import { once } from 'node:events';
import { request, type ClientRequest, type RequestOptions } from 'node:http';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { expect, it, onTestFinished, type TestContext } from 'vitest';
import { freePorts, until } from '../../support/processes/cluster.ts';
import { startHaproxy } from '../../support/processes/haproxy.ts';
import { needs } from '../../support/processes/installed.ts';
import { Sidecars } from '../../support/processes/sidecars.ts';

const MIRROR = join(import.meta.dirname, '../../support/mirror');
/** The commands of the guide. */
const SERVERS: Record<string, (port: number) => string[]> = {
  node: () => [process.execPath, join(MIRROR, 'mirror.mjs')],
  gunicorn: (port) => [
    'gunicorn',
    `--chdir=${MIRROR}`,
    `--bind=127.0.0.1:${port}`,
    '--workers=1',
    '--threads=8',
    'mirror:wsgi',
  ],
  uvicorn: (port) => ['uvicorn', `--app-dir=${MIRROR}`, `--port=${port}`, '--no-access-log', 'mirror:asgi'],
};

async function start(context: TestContext, server: string, flags: string[] = []) {
  needs(context, server);
  const sidecars = await Sidecars.start({ flags: ['--lease-ms=11000', '--expiry-ms=12000'] });
  const programs = await freePorts(2);
  const both = await Promise.all(
    programs.map((port, n) =>
      sidecars.join(`w${n}`, [...flags, `--program-port=${port}`, '--', ...SERVERS[server]!(port)], {
        PYTHONDONTWRITEBYTECODE: '1',
      }),
    ),
  );
  await sidecars.balancedOver('w0', 'w1');
  const log = () => both.map(({ process }) => process.stderr).join('');
  return { sidecars, both, log, ports: both.map(({ port }) => port), program: programs[0]! };
}

interface Asking extends RequestOptions {
  readonly route?: string;
  readonly send?: (sent: ClientRequest) => unknown;
}

/** The headers that concern one connection, that differ from second to second, or that the contract adds. */
const UNCOMPARED = /^(?:connection|keep-alive|transfer-encoding|date|evenkeel-(?:key|shard|epoch))$/;

/** Repeated lines keep their order. HAProxy gives the caller's address a line of its own, which means the same as a comma. */
function byName(lines: readonly (readonly string[])[]): Record<string, string[]> {
  const headers: Record<string, string[]> = {};
  for (const [spelled = '', value = ''] of lines) {
    const name = spelled.toLowerCase();
    if (!UNCOMPARED.test(name))
      (headers[name] ??= []).push(...(name === 'x-forwarded-for' ? value.split(/, ?/) : [value]));
  }
  return headers;
}

/** Returns what the caller sees, which includes what the program has seen if it says so. */
async function ask(
  port: number,
  { route = 'see', send = (sent) => sent.end(), headers, ...options }: Asking = {},
) {
  const path = `/visits/ann/${route}`;
  const all = Array.isArray(headers)
    ? ['Host', 'shop.example', ...headers]
    : Object.assign({ host: 'shop.example' }, headers);
  const sent = request({ host: '127.0.0.1', port, path, headers: all, maxHeaderSize: 100_000, ...options });
  const interim: unknown[] = [];
  sent
    .on('error', () => {})
    .on('information', ({ statusCode, headers }) => interim.push([statusCode, headers['link']]));
  void send(sent);
  const [answer] = await once(sent, 'response');
  const chunks: Buffer[] = [];
  await new Promise((resolve) =>
    answer
      .on('data', (chunk: Buffer) => chunks.push(chunk))
      .on('error', () => {})
      .on('close', resolve),
  );
  const { statusCode: status, statusMessage, rawHeaders, complete } = answer;
  if (status === 502) return { status };
  const head = byName(
    rawHeaders.flatMap((name: string, at: number) => (at % 2 === 0 ? [[name, rawHeaders[at + 1]]] : [])),
  );
  const body = Buffer.concat(chunks);
  if (answer.headers['content-type'] !== 'application/json' || body.length === 0)
    return {
      status,
      statusMessage,
      interim,
      head,
      complete,
      digest: createHash('sha256').update(body).digest('hex'),
    };
  const seen = JSON.parse(body.toString());
  return { status, interim, seen: { ...seen, headers: byName(seen.headers) } };
}

const sized = (length: number, more = {}) => ({
  method: 'POST',
  headers: { 'content-length': length, ...more },
});
const whole = (length: number): Asking => ({
  ...sized(length),
  send: (sent) => sent.end(Buffer.alloc(length, 'abc')),
});

/** Sends the head, and each part after a pause. */
const paced =
  (pauseMs: number, ...parts: string[]) =>
  async (sent: ClientRequest) => {
    sent.write('', 'latin1');
    for (const part of parts) sent.write(await sleep(pauseMs, part));
    sent.end();
  };

const SCENES: Record<string, Asking> = {
  'a plain request': {},
  'an unusual URL': { path: '/visits/ann/%2e%2E//a;b=c/see?q=a+b&r=%20|{}' },
  'a balancer that ends TLS': {
    headers: {
      'x-forwarded-for': '203.0.113.9',
      'x-forwarded-proto': 'https',
      'x-forwarded-host': 'shop.example',
    },
  },
  'a balancer that sends Forwarded': {
    headers: { forwarded: 'for=203.0.113.9;proto=https', via: '1.1 edge' },
  },
  'a balancer that sends X-Forwarded-Ssl': { headers: { 'x-forwarded-ssl': 'on' } },
  'repeated, empty and accented headers': {
    headers: ['X-A', '1', 'x-a', '2', 'X-Empty', '', 'X-Name', 'Müller'],
  },
  'large headers': { headers: Object.fromEntries([1, 2, 3, 4, 5].map((n) => [`x-${n}`, 'a'.repeat(8_000)])) },
  HEAD: { method: 'HEAD', route: 'refuse' },
  'an empty body': whole(0),
  'a small body': whole(100),
  'a large body': whole(8_000_000),
  'a body of unknown length': { method: 'PUT', send: paced(20, 'a', 'b') },
  'a body of a DELETE': { ...whole(100), method: 'DELETE' },
  // uvicorn closes an idle connection after 5 s.
  'a late body': { ...sized(5, { 'x-name': 'Müller' }), send: paced(5_500, 'hello') },
  'a body in quick parts': { ...sized(3), send: paced(1, 'a', 'b', 'c') },
  'a slow body': { ...sized(4), send: paced(300, 'a', 'b', 'c', 'd') },
  'a small body that is not read': { ...whole(100), route: 'refuse' },
  'a refusal before the body': {
    ...sized(5),
    route: 'refuse',
    agent: false,
    send: (sent) => sent.flushHeaders(),
  },
  'an empty answer': { route: 'empty' },
  'an answer with repeated and accented headers': { route: 'unusual' },
  'an answer with large headers': { route: 'large-head' },
  'a large answer': { route: 'large' },
  'an answer whose body is late': { route: 'late' },
  'an answer that closes its connection': { route: 'closing' },
  'an answer that breaks off': { route: 'broken' },
  'a connection that closes without an answer': { route: 'dropped' },
};

it.for(Object.keys(SERVERS))('%s and its callers see the same as behind HAProxy', async (server, context) => {
  needs(context, 'haproxy');
  const { sidecars, ports, program } = await start(context, server);
  const [peer = 0] = await freePorts(1);
  await startHaproxy(sidecars.cluster.directory, peer, program);
  for (const [scene, asking] of Object.entries(SCENES)) {
    const [expected, ...seen] = await Promise.all([peer, ...ports].map((port) => ask(port, asking)));
    expect.soft(seen, scene).toEqual([expected, expected]);
  }
  const absolute = { path: 'http://other.example/visits/ann/see?a=b' };
  const usual = await ask(peer, { path: '/visits/ann/see?a=b', headers: { host: 'other.example' } });
  for (const port of ports) expect(await ask(port, absolute)).toEqual(usual);
});

it('differs from HAProxy as the guide says, and logs each 502 with its cause', async (context) => {
  const { ports, log } = await start(context, 'node');
  for (const port of ports) {
    const { interim, seen } = await ask(port, {
      method: 'PUT',
      headers: { expect: '100-continue', trailer: 'x-sum', te: 'trailers', 'proxy-authorization': 'a' },
      send: (sent) =>
        sent.on('continue', () => (sent.write('a'), sent.addTrailers({ 'x-sum': '1' }), sent.end())),
    });
    expect([interim, Object.keys(seen.headers)]).toEqual([[[100, undefined]], ['host', 'x-forwarded-for']]);
    expect(await ask(port, { route: 'hints' })).toMatchObject({ status: 200, interim: [] });
    expect((await ask(port, { headers: { cookie: 'a'.repeat(70_000) } })).status).toBe(431);
    expect((await ask(port, { path: '/visits/ann/x?secret/dropped' })).status).toBe(502);
  }
  const line = 'the program has given no complete answer to GET "/visits/ann/x": socket hang up\n';
  await until('two lines', async () => log().length >= 2 * line.length);
  expect(log()).toBe(line.repeat(2));
});

it.for(Object.keys(SERVERS))("under %s, one caller's request fails no other's", async (server, context) => {
  const { ports } = await start(context, server);
  const harmful: Asking[] = [
    { ...whole(300_000), route: 'refuse' },
    { route: 'task' },
    { route: 'broken' },
    { route: 'dropped' },
    { ...sized(5), send: (sent) => sent.write('a', () => setTimeout(() => sent.destroy(), 20)) },
  ];
  const statuses: unknown[] = [];
  const refusals: unknown[] = [];
  await Promise.all(
    harmful.flatMap((asking) =>
      ports.map(async (port) => {
        for (let n = 0; n < 40; n++) {
          const own = await ask(port, asking).catch(() => null);
          if (asking.route === 'refuse') refusals.push(own?.status);
          statuses.push((await ask(port, { route: asking.route === 'task' ? 'slow' : 'see' })).status);
        }
      }),
    ),
  );
  expect(new Set(statuses)).toEqual(new Set([200]));
  expect(new Set(refusals)).toEqual(new Set([401]));
});

it('a program whose threads all stream is not killed, and a stalled upload costs only itself', async (context) => {
  const { sidecars, both, log } = await start(context, 'gunicorn', [
    '--open-timeout=10s',
    '--request-timeout=1s',
    '--hang-timeout=6s',
  ]);
  const { port, process } = both[0]!;
  const begin = (options: RequestOptions) => {
    const sent = request({ host: '127.0.0.1', port, agent: false, ...options }).on('error', () => {});
    onTestFinished(() => void sent.destroy());
    sent.flushHeaders();
    return sent;
  };
  const streams = Array.from({ length: 8 }, () => begin({ path: '/events' }).end());
  const answers = await Promise.all(streams.map(async (sent) => (await once(sent, 'response'))[0].resume()));
  await until('a word in health', async () =>
    (await sidecars.cluster.cli('cluster', 'health')).stdout.includes('all its threads are busy'),
  );
  expect([process.running, answers.filter(({ destroyed }) => destroyed)]).toEqual([true, []]);
  for (const sent of streams) sent.destroy();

  const uploads = Array.from({ length: 8 }, () => begin({ path: '/see', ...sized(5) }));
  const statuses = await Promise.all(
    uploads.map(async (sent) => (await once(sent, 'response'))[0].statusCode),
  );
  expect(statuses).toEqual(uploads.map(() => 502));
  expect([(await ask(port, { path: '/see' })).status, process.running]).toEqual([200, true]);
  expect(log()).toContain('its caller was slow');
});
