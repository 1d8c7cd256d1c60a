import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import http from 'node:http';
import https from 'node:https';
import { connect, type Socket } from 'node:net';
import { buffer } from 'node:stream/consumers';
import type { TLSSocket } from 'node:tls';
import { afterEach, expect, test, vi } from 'vitest';
import { WebSocket } from 'ws';
import { createWebSocketNet } from '../../../../src/platform/net/websocket-net.ts';
import type { Connection, ListenOptions, Refused, TlsKeys } from '../../../../src/platform/net/net.ts';
import { SLICE_BYTES, SLICES_PER_TURN } from '../../../../src/platform/net/limits/read-turns.ts';
import { PING_EVERY_MS } from '../../../../src/platform/net/silence.ts';
import { HANDSHAKE_TIMEOUT_MS } from '../../../../src/platform/net/limits/socket-gate.ts';
import { MAX_SPARE_PER_ADDRESS } from '../../../../src/platform/net/limits/socket-shares.ts';
import { withTls } from '../../../../src/platform/tls/tls.ts';
import { MAX_PIPELINED } from '../../../../src/platform/net/ws-listen.ts';
import { TestAuthority, TestKeys } from '../../../support/certificates.ts';

const authority = await TestAuthority.create();
const node = await authority.issue('member/n1', { hosts: ['127.0.0.1', 'n1.example.org'] });
const ann = await authority.issue('admin/ann');
const { ca } = node;
const tls = { keys: new TestKeys(node), allowPlain: false };
const net = createWebSocketNet();
const undo: (() => unknown)[] = [];

afterEach(async () => {
  vi.useRealTimers();
  for (const step of undo.splice(0).reverse()) await step();
});

async function listen(options: Partial<ListenOptions> = {}) {
  const accepted: Connection[] = [];
  const refused: Refused[] = [];
  const listener = await net.listen('127.0.0.1:0', {
    routes: { '/ws': { subprotocols: [], maxPayloadBytes: 9, onConnection: (each) => accepted.push(each) } },
    http: (_, response) => response.end(),
    probes: ['/livez'],
    onRefused: (each) => refused.push(each),
    ...options,
  });
  undo.push(() => listener.close());
  const at = { host: '127.0.0.1', port: Number(listener.address.split(':')[1]) };
  /** With TLS if `ca` is given. */
  const get = (path: string, more: https.RequestOptions = {}) =>
    new Promise<http.IncomingMessage>((resolve, reject) => {
      const request = (more.ca === undefined ? http : https).get({ ...at, path, agent: false, ...more });
      request.on('response', (response) => resolve(response.resume())).on('error', reject);
    });
  return {
    ...{ at, accepted, refused, get },
    status: async (path: string, more?: https.RequestOptions) => (await get(path, more)).statusCode,
    dial: (keys: TlsKeys | null, headers = {}) =>
      (keys === null ? net : withTls(net, keys)).connect(listener.address, {
        path: '/ws',
        maxPayloadBytes: 9,
        timeoutMs: 30_000,
        headers,
      }),
    idle: async (count: number): Promise<Socket[]> => {
      const sockets = Array.from({ length: count }, () =>
        connect(at)
          .on('error', () => {})
          .resume(),
      );
      undo.push(() => sockets.forEach((socket) => socket.destroy()));
      await Promise.all(sockets.map((socket) => once(socket, 'connect')));
      return sockets;
    },
  };
}

test('a TLS listener tells the certificate of a client that shows one, and refuses a false one', async () => {
  const { dial, accepted } = await listen({ tls });
  await dial({ ca });
  await dial(ann);
  const forged = await (await TestAuthority.create()).issue('admin/ann');
  await expect(dial({ ...forged, ca })).rejects.toThrow(
    'the client certificate is not signed by a trusted CA',
  );
  expect(accepted.map(({ handshake }) => handshake)).toMatchObject([
    { encrypted: true, certificate: null },
    { encrypted: true, certificate: { uris: ['evenkeel://test/admin/ann'] } },
  ]);
});

test('a client refuses a server of another CA, of another host, or without TLS', async () => {
  await expect((await listen({ tls })).dial({})).rejects.toThrow('is not signed by a trusted CA');
  const keys = new TestKeys(await authority.issue('member/n1', { hosts: ['elsewhere'] }));
  await expect((await listen({ tls: { ...tls, keys } })).dial({ ca })).rejects.toThrow(
    'does not name this host',
  );
  await expect((await listen()).dial({ ca })).rejects.toThrow('it does not use TLS');
});

test('a TLS listener refuses TLS 1.2, and serves only its probes in plain text', async () => {
  const { status, dial, refused } = await listen({ tls });
  await expect(status('/', { ca, maxVersion: 'TLSv1.2' })).rejects.toThrow('protocol version');
  expect(await status('/', { ca })).toBe(200);
  expect(await status('/livez?verbose')).toBe(200);
  expect(await status('/livez/../v1')).toBe(426);
  await expect(dial(null)).rejects.toThrow('this port needs TLS');
  expect(refused.map(({ kind }) => kind)).toEqual(['handshake', 'plain', 'plain']);
  expect(refused[0]).toMatchObject({
    host: '127.0.0.1',
    reason: expect.stringContaining('UNSUPPORTED_PROTOCOL'),
  });
});

test('a TLS listener resumes no session, so it checks a certificate each time', async () => {
  const reused: boolean[] = [];
  const { get } = await listen({
    tls,
    http: ({ socket }, response) => {
      reused.push((socket as TLSSocket).isSessionReused());
      response.end();
    },
  });
  const agent = new https.Agent();
  for (let i = 0; i < 2; i += 1) await get('/', { ...ann, agent });
  expect(reused).toEqual([false, false]);
});

test('when a CA is no longer trusted, a listener drops the clients with its certificates and no others', async () => {
  const next = await (await TestAuthority.create()).issue('admin/bob');
  const keys = new TestKeys({ ...node, ca: ca + next.ca });
  const { dial, accepted } = await listen({ tls: { ...tls, keys } });
  const dropped = await dial(ann);
  const spared = [await dial({ ca }), await dial({ ...next, ca })];
  keys.trustOnly(next.ca);
  await Promise.all([dropped, accepted[0]!].map((end) => new Promise((resolve) => (end.onClose = resolve))));
  for (const [index, end] of spared.entries()) {
    accepted[index + 1]?.send('here');
    expect(await new Promise((resolve) => (end.onMessage = resolve))).toBe('here');
  }
});

test('a handshake that is under way when its CA is removed fails only with a certificate of that CA', async () => {
  const next = await (await TestAuthority.create()).issue('admin/bob');
  const overtaken = async (client: TlsKeys) => {
    const keys = new TestKeys({ ...node, ca: ca + next.ca });
    const { status } = await listen({ tls: { ...tls, keys } });
    // The listener has sent its half of the handshake, and has not read the client's yet.
    return status('/', {
      ...client,
      checkServerIdentity: () => {
        keys.trustOnly(next.ca);
        return undefined;
      },
    });
  };
  expect(await overtaken({ ca })).toBe(200);
  expect(await overtaken({ ...next, ca })).toBe(200);
  expect(await overtaken(ann)).toBe(403);
});

test.each(['evil.example:7401', 'localhost.evil.example', '127.0.0.1.evil.example', 'evil@localhost'])(
  'a page that has rebound the name %s can neither read nor upgrade',
  async (host) => {
    const { status, dial } = await listen();
    expect(await status('/', { headers: { host } })).toBe(403);
    await expect(dial(null, { host, origin: `http://${host}` })).rejects.toThrow('403');
  },
);

test('a listener goes by IP addresses, localhost, listed names and the names of its certificate', async () => {
  const { status } = await listen({ tls, hosts: ['Listed.example'] });
  const by = (host: string) => status('/', { ca, servername: 'n1.example.org', headers: { host } });
  const known = [
    '10.0.0.1:1',
    '[::1]:7401',
    'localhost',
    'listed.EXAMPLE:80',
    'n1.example.org',
    'n1.example.org:1',
  ];
  for (const host of known) expect(await by(host), host).toBe(200);
  expect(await by('n2.example.org')).toBe(403);
});

test.each([
  ['cross-site', 403],
  ['same-site', 403],
  ['same-origin', 200],
  ['none', 200],
])(
  'a GET with Sec-Fetch-Site %s gets status %i, and the headers that restrain browsers',
  async (site, statusCode) => {
    const response = await (await listen()).get('/', { headers: { 'sec-fetch-site': site } });
    expect(response.statusCode).toBe(statusCode);
    expect(response.headers).toMatchObject({
      'content-security-policy': expect.stringMatching(/^default-src 'self';.*frame-ancestors 'none'$/),
      'x-content-type-options': 'nosniff',
      'cache-control': 'no-store',
    });
  },
);

test.each([
  ['/', 'GET', 'document', 200],
  ['/?from=alert', 'GET', 'document', 200],
  ['/', 'GET', 'iframe', 403],
  ['/', 'POST', 'document', 403],
  ['/v1/export', 'GET', 'document', 403],
])('a link on another site to %s (%s, in a %s) gets status %i', async (path, method, dest, expected) => {
  const headers = { 'sec-fetch-site': 'cross-site', 'sec-fetch-mode': 'navigate', 'sec-fetch-dest': dest };
  expect(await (await listen()).status(path, { method, headers })).toBe(expected);
});

test.each([
  [true, 'http://localhost:9000', 'localhost:9000', null],
  [true, 'https://ops.example', 'ops.example', null],
  [true, 'https://ops.example', 'OPS.example:443', null],
  [true, 'https://ops.example:8443', '127.0.0.1:7401', 'ops.example:8443'],
  [true, 'https://ops.example', '127.0.0.1:7401', 'ops.example, inner.example'],
  [false, 'https://ops.example', '127.0.0.1:7401', null],
  [false, 'https://ops.example:8443', 'ops.example', null],
  [false, 'http://ops.example', 'ops.example:443', null],
  [false, 'https://other.example', '127.0.0.1:7401', 'ops.example'],
  [false, 'https://other.example', '127.0.0.1:7401', 'other.example'],
  [false, 'file://', '127.0.0.1:7401', ''],
])(
  'opens (%s) a WebSocket for %s with Host %s and X-Forwarded-Host %s',
  async (opens, origin, host, outer) => {
    const { dial } = await listen({ hosts: ['ops.example'] });
    const dialed = dial(null, { origin, host, ...(outer !== null && { 'x-forwarded-host': outer }) });
    if (opens) (await dialed).terminate();
    else await expect(dialed).rejects.toThrow('403');
  },
);

test('a request with more than 16 KiB of headers gets status 431', async () => {
  expect(await (await listen()).status('/', { headers: { long: 'x'.repeat(16 * 1024) } })).toBe(431);
});

test('idle sockets use up the share of their address, but never shut the probes', async () => {
  const { idle, status, dial } = await listen({ tls, maxConnectionsPerAddress: 5 });
  const sockets = await idle(5 + 2 * MAX_SPARE_PER_ADDRESS);
  expect([await status('/livez'), await status('/livez', { ca }), await status('/', { ca })]).toEqual([
    200, 200, 429,
  ]);
  await expect(dial({ ca })).rejects.toThrow('this address has 5 open connections');
  for (const socket of sockets) socket.destroy();
  await vi.waitFor(() => dial({ ca }), 30_000);
});

test('idle sockets do not keep out a client that the listener knows by its certificate', async () => {
  const { idle, dial, accepted } = await listen({
    tls: { ...tls, check: () => null },
    maxConnectionsPerAddress: 1,
  });
  await idle(1);
  const known = await dial(ann);
  await idle(2 * MAX_SPARE_PER_ADDRESS);
  await dial(ann);
  accepted[0]?.send('here');
  expect(await new Promise((resolve) => (known.onMessage = resolve))).toBe('here');
});

test('a socket that is silent, or stops within its handshake, is closed after the time limit', async () => {
  vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'] });
  const { idle, status } = await listen({ tls });
  const sockets = await idle(2);
  sockets[1]?.write(Uint8Array.of(22, 3, 1));
  await status('/', { ca });
  vi.advanceTimersByTime(HANDSHAKE_TIMEOUT_MS);
  await Promise.all(sockets.map((socket) => once(socket, 'close')));
  expect(await status('/', { ca })).toBe(200);
});

/** Counts events, and the most of them in one turn of the event loop. */
function turnCounter() {
  const counts = { all: 0, now: 0, most: 0 };
  const count = (): void => {
    if (counts.now === 0) setImmediate(() => (counts.now = 0));
    counts.all += 1;
    counts.most = Math.max(counts.most, (counts.now += 1));
  };
  return { counts, count };
}

/** The turn of a counter may overlap two of the listener. */
const MAX_TURN_BYTES = 2 * SLICES_PER_TURN * SLICE_BYTES;

test.each([
  [{}, MAX_PIPELINED],
  [{ tls }, 1],
])('floods of pipelined requests are parsed in turns, and cut off (%#)', async (options, each) => {
  const { counts, count } = turnCounter();
  const { idle, status } = await listen({ ...options, http: count });
  const sockets = await idle(40);
  const request = 'GET /livez HTTP/1.1\r\nHost: localhost\r\n\r\n';
  // The listener has accepted them all once it has refused this.
  await status('/', { headers: { origin: 'null' } });
  for (const socket of sockets) socket.write(request.repeat(1_500));
  await Promise.all(sockets.map((socket) => new Promise((resolve) => socket.once('close', resolve))));
  expect(counts.all).toBe(sockets.length * each);
  expect(counts.most * request.length).toBeLessThan(1.1 * MAX_TURN_BYTES);
});

test("a stranger's tiny frames are parsed in turns", async () => {
  const { counts, count } = turnCounter();
  const { dial, accepted } = await listen({ tls });
  const stranger = await dial({ ca });
  accepted[0]!.limitInput?.(Infinity);
  accepted[0]!.onMessage = count;
  for (let i = 0; i < 10_000; i += 1) stranger.send('');
  await vi.waitFor(() => expect(counts.all).toBe(10_000), 30_000);
  expect(counts.most * 6).toBeLessThan(1.1 * MAX_TURN_BYTES);
});

test('bodies that are read in turns arrive whole, also at a reader that pauses', async () => {
  const { at } = await listen({ tls, http: (request, response) => request.pipe(response) });
  const echoes = Array.from({ length: SLICES_PER_TURN + 2 }, async () => {
    const body = randomBytes(300_000);
    const [response] = await once(
      https.request({ ...at, ca, method: 'POST', agent: false }).end(body),
      'response',
    );
    expect((await buffer(response as http.IncomingMessage)).equals(body)).toBe(true);
  });
  await Promise.all(echoes);
});

test('an offer of HTTP/2 is ignored, request after request on one connection, with a body of any length', async () => {
  const ports = new Set();
  const { at } = await listen({
    http: (request, response) => {
      ports.add(request.socket.remotePort);
      buffer(request).then(
        (body) => response.end(body),
        () => response.destroy(),
      );
    },
  });
  const agent = new http.Agent({ keepAlive: true, maxSockets: 1 });
  undo.push(() => agent.destroy());
  const warned = vi.spyOn(process, 'emitWarning');
  const headers = { connection: 'Upgrade, HTTP2-Settings', upgrade: 'h2c', 'http2-settings': 'AAMAAABk' };
  for (let i = 0; i < 24; i += 1) {
    const body = randomBytes([0, 10, 5_000, 200_000][i % 4]);
    const request = http.request({ ...at, agent, headers, method: 'POST', path: '/ws' });
    // Without a length the body is sent in chunks.
    if (i % 3 === 0) request.write(body);
    request.end(i % 3 === 0 ? undefined : body);
    const [response] = await once(request, 'response');
    expect(response.statusCode).toBe(200);
    expect((await buffer(response)).equals(body)).toBe(true);
  }
  expect(ports.size).toBe(1);
  expect(warned).not.toHaveBeenCalled();
});

test('an upgrade behind an unanswered request ends the connection', async () => {
  const { idle } = await listen({ http: () => {} });
  const [socket] = await idle(1);
  const head = 'GET / HTTP/1.1\r\nhost: localhost\r\n';
  socket.write(`${head}\r\n${head}connection: upgrade\r\nupgrade: websocket\r\n\r\n`);
  await once(socket, 'close');
  expect(socket.bytesRead).toBe(0);
});

test('an idle connection outlasts those of load balancers', async () => {
  const { get } = await listen();
  const { headers } = await get('/', { headers: { connection: 'keep-alive' } });
  expect(headers['keep-alive']).toBe('timeout=620');
});

test('status 426 names the protocol to use', async () => {
  const { get } = await listen({ tls });
  const { statusCode, headers } = await get('/');
  expect([statusCode, headers.upgrade, headers.connection]).toEqual([
    426,
    'TLS/1.3, HTTP/1.1',
    'upgrade, close',
  ]);
});

test('a client that ignores pings has the time of its route, and learns why it is closed', async () => {
  vi.useFakeTimers({ toFake: ['setInterval', 'clearInterval'] });
  const route = { subprotocols: [], maxPayloadBytes: 9, maxSilenceMs: 30_000, onConnection: () => {} };
  const { at } = await listen({ routes: { '/ws': route } });
  const client = new WebSocket(`ws://${at.host}:${at.port}/ws`, { autoPong: false });
  await once(client, 'open');
  for (let waitedMs = 0; waitedMs < 30_000; waitedMs += PING_EVERY_MS) {
    vi.advanceTimersByTime(PING_EVERY_MS);
    await once(client, 'ping');
  }
  vi.advanceTimersByTime(PING_EVERY_MS);
  const [code, reason] = await once(client, 'close');
  expect([code, String(reason)]).toEqual([1013, 'no message and no reply to a ping for 30 s: connect again']);
});
