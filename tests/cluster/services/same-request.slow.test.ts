// A route sees the same request, whether it has come directly or through another worker.
import { once } from 'node:events';
import {
  Agent,
  createServer,
  request as httpRequest,
  type IncomingMessage,
  type OutgoingHttpHeaders,
  type RequestListener,
  type RequestOptions,
  type Server,
} from 'node:http';
import type { AddressInfo } from 'node:net';
import { text } from 'node:stream/consumers';
import { gzipSync } from 'node:zlib';
import express from 'express';
import Fastify from 'fastify';
import Koa from 'koa';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { WebSocket, WebSocketServer } from 'ws';
import type { Worker } from '../../../src/client/index.ts';
import { Routes } from '../../../src/client/router/routes.ts';
import { startTestCluster } from '../../../src/testing/index.ts';

type Mount = (worker: Worker<'one'>, server: Server) => unknown;
const CALLER = '127.0.0.9';
const JSON_TYPE = { 'Content-Type': 'application/json' };

/** Starts two workers, and returns the address of the owner and then that of the other. */
async function start(mount: Mount): Promise<[string, string]> {
  const cluster = await startTestCluster({ leaseMs: 60_000, timeoutMs: 60_000 });
  onTestFinished(() => cluster.close());
  async function join(id: string): Promise<string> {
    const server = createServer().listen(0, '127.0.0.1');
    onTestFinished(() => server.close().closeAllConnections());
    await once(server, 'listening');
    const address = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
    await mount(await cluster.join({ id, address, resources: { one: { shards: 1 } }, onError() {} }), server);
    return address;
  }
  const addresses: [string, string] = [await join('w1'), await join('w2')];
  await cluster.move('one', 0, 'w1');
  return addresses;
}

async function ask(address: string, options: RequestOptions = {}, body?: string | Buffer) {
  const headers = { Host: 'shop.example', ...(options.headers as OutgoingHttpHeaders) };
  const call = httpRequest(address, {
    method: 'POST',
    agent: false,
    localAddress: CALLER,
    ...options,
    headers,
  });
  const [answer] = (await once(call.end(body), 'response')) as [IncomingMessage];
  return { status: answer.statusCode, body: await text(answer) };
}

function served(listener: (...args: Parameters<RequestListener>) => unknown): Mount {
  return (worker, server) =>
    worker.serve(server.on('request', listener), { resource: 'one', key: () => 'a' });
}

const ipOfExpress = served(express().use((request, response) => response.end(request.ip)));

describe("the caller's address", () => {
  it.each([
    [{ a: Array(980).fill('1') }, 200],
    [{ a: Array(1_000).fill('1') }, 431],
    [{ 'x-forwarded-for': Array(900).fill('10.0.0.1').join(', ') }, 200],
  ])('is not lost among long headers, case %#', async (headers, status) => {
    for (const address of await start(ipOfExpress))
      expect(await ask(address, { headers })).toMatchObject({
        status,
        ...(status === 200 && { body: CALLER }),
      });
  });

  it.each<[string, Mount]>([
    ['Express', ipOfExpress],
    ['Koa', served(new Koa().use((context) => (context.body = context.ip)).callback())],
    [
      'Fastify',
      async (worker, server) => {
        const app = await Fastify()
          .all('/', (request) => request.ip)
          .ready();
        served((request, response) => app.routing(request, response))(worker, server);
      },
    ],
    [
      'the function key',
      (worker, server) => {
        server.on('request', (request, response) => response.end(worker.shardFor(request).key));
        worker.serve(server, { resource: 'one', key: ({ socket }) => socket.remoteAddress });
      },
    ],
  ])('reaches %s', async (_name, mount) => {
    const headers = { 'x-forwarded-for': '127.0.0.1', 'evenkeel-caller': 'x' };
    for (const address of await start(mount))
      expect(await ask(address, { headers })).toEqual({ status: 200, body: CALLER });
  });

  it.each<[string, Mount]>([
    [
      'serve',
      (worker, server) => {
        new WebSocketServer({ server }).on('connection', (client, { socket }) =>
          client.send(socket.remoteAddress!),
        );
        worker.serve(server, { resource: 'one', key: () => 'a' });
      },
    ],
    [
      'handleUpgrade',
      (worker, server) => {
        worker.serve(server, { resource: 'one', key: () => null });
        server.on('upgrade', (request, socket, head) => {
          const { remoteAddress = '' } = request.socket;
          const sockets = new WebSocketServer({ noServer: true });
          void worker.handleUpgrade('one', 'a', request, socket, head, () =>
            sockets.handleUpgrade(request, socket, head, (client) => client.send(remoteAddress)),
          );
        });
      },
    ],
  ])('reaches a WebSocket under %s', async (_name, mount) => {
    for (const address of await start(mount)) {
      const client = new WebSocket(address, { localAddress: CALLER });
      expect(String(await once(client, 'message').then(([data]) => data))).toBe(CALLER);
      client.terminate();
    }
  });

  it('stays with its request when the connection carries the next one', async () => {
    const requests: IncomingMessage[] = [];
    const [, other] = await start(served((request, response) => (requests.push(request), response.end())));
    const callers = Array.from({ length: 15 }, (_, n) => `127.0.0.${n + 2}`);
    for (const localAddress of callers) await ask(other, { localAddress });
    expect(requests.map(({ socket }) => socket.remoteAddress)).toEqual(callers);
    expect(requests[0]!.socket.listenerCount('close')).toBeLessThan(10);
  });

  it('cannot be claimed without the token of two workers', async () => {
    const agent = new Agent();
    const sent = vi.spyOn(
      agent as Agent & { addRequest: (call: { getHeaders(): Record<string, string> }) => void },
      'addRequest',
    );
    const [owner, other] = await start((worker, server) => {
      server.on('request', ({ socket }, response) => response.end(socket.remoteAddress));
      worker.serve(server, { resource: 'one', key: () => 'a', agent });
    });
    await ask(other, { localAddress: '127.0.0.5' });
    const { 'evenkeel-hop': mark = '', 'evenkeel-caller': proof = '' } = sent.mock.calls[0]![0].getHeaders();
    const [to, from, token = ''] = proof.split('.');
    const forge = (caller: string) =>
      ask(owner, { headers: { 'evenkeel-hop': mark, 'evenkeel-caller': caller } });
    const answers = [
      await forge(proof.replace(token, 'x'.repeat(token.length))),
      await forge(`${to}.${from}.${token}.[`),
      await forge('x'),
    ];
    expect(answers.map(({ status }) => status)).toEqual([421, 421, 421]);
    const unproven = await ask(owner, { headers: { 'evenkeel-hop': mark, 'x-forwarded-for': '127.0.0.1' } });
    expect(unproven).toEqual({ status: 200, body: CALLER });
    expect((await ask(other, { headers: { 'evenkeel-hop': mark } })).status).toBe(421);
  });

  it('goes to an owner without a key as a proxy would send it', async () => {
    const keyOf = vi.spyOn(Routes.prototype, 'hopKeyOf').mockReturnValue(undefined);
    onTestFinished(() => keyOf.mockRestore());
    const [, other] = await start(served(({ headers }, response) => response.end(JSON.stringify(headers))));
    expect(
      JSON.parse((await ask(other, { headers: { forwarded: 'for=192.0.2.1', te: 'trailers' } })).body),
    ).toEqual({
      host: 'shop.example',
      connection: 'keep-alive',
      'content-length': '0',
      forwarded: 'for=192.0.2.1',
      'x-forwarded-for': CALLER,
    });
  });
});

it.each<[RequestOptions, string?]>([
  [
    {
      method: 'GET',
      headers: { 'X-Twice': ['a', 'b'], Cookie: 'a=1', 'X-Forwarded-For': ['192.0.2.1', '192.0.2.2'] },
    },
  ],
  [
    { headers: { Connection: 'close, x-own', 'X-Own': '1', TE: 'trailers', Via: '1.1 edge', 'X-Name': 'é' } },
    'x',
  ],
  [
    { headers: { 'Transfer-Encoding': 'chunked', Expect: '100-continue', 'X-Forwarded-Proto': 'https' } },
    'x',
  ],
])('the headers are those of the caller: %j', async (options, body) => {
  const [owner, other] = await start(
    served(({ headers, headersDistinct, rawHeaders }, response) =>
      response.end(JSON.stringify({ headers, headersDistinct, rawHeaders })),
    ),
  );
  expect(JSON.parse((await ask(other, options, body)).body)).toEqual(
    JSON.parse((await ask(owner, options, body)).body),
  );
});

it('a header that the function key adds goes with the request', async () => {
  const addresses = await start((worker, server) => {
    server.on('request', ({ headers }, response) => response.end(headers['x-entry']));
    worker.serve(server, {
      resource: 'one',
      key: ({ headers }) => ((headers['x-entry'] ??= worker.id), 'a'),
    });
  });
  expect([(await ask(addresses[0])).body, (await ask(addresses[1])).body]).toEqual(['w1', 'w2']);
});

describe('a request is changed only once', () => {
  const inExpress = served(
    express().use(express.json(), (request, response) => {
      request.body.price *= 100;
      request.headers['x-seen'] = `${String(request.headers['x-seen'] ?? '')}+`;
      response.json([request.body.price, request.headers['x-seen']]);
    }),
  );

  it.each([
    { headers: JSON_TYPE, body: '{"price":5}' },
    { headers: { ...JSON_TYPE, 'Transfer-Encoding': 'chunked' }, body: '{"price":5}' },
    { headers: { ...JSON_TYPE, 'Content-Encoding': 'gzip' }, body: gzipSync('{"price":5}') },
  ])('by middleware of Express: $headers', async ({ headers, body }) => {
    for (const address of await start(inExpress))
      expect((await ask(address, { headers }, body)).body).toBe('[500,"+"]');
  });

  it('by a function key that rewrites its method and path', async () => {
    const addresses = await start((worker, server) => {
      server.on('request', (request, response) => response.end(worker.shardFor(request).key));
      worker.serve(server, {
        resource: 'one',
        key(request) {
          const line = `${request.method} ${request.url}`;
          Object.assign(request, { method: 'PUT', url: request.url.slice(3) });
          return line;
        },
      });
    });
    for (const address of addresses) expect((await ask(address, { path: '/v1/a' })).body).toBe('POST /v1/a');
  });
});

it('handleUpgrade refuses to route for a worker that has been given no server', async () => {
  const errors: unknown[] = [];
  const [owner] = await start((worker, server) =>
    server.on('upgrade', (request, socket, head) => {
      worker
        .handleUpgrade('one', 'a', request, socket, head, () => {})
        .catch((error) => {
          errors.push(error);
          socket.destroy();
        });
    }),
  );
  await once(new WebSocket(owner), 'error');
  expect(errors).toMatchObject([
    { code: 'invalid_argument', message: expect.stringContaining('exitOnSignal') },
  ]);
});
