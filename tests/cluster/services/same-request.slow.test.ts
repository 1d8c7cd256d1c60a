// A route sees the same request, whether it has come directly or through another worker.
import { once } from 'node:events';
import {
  Agent,
  createServer,
  request as httpRequest,
  IncomingMessage,
  type OutgoingHttpHeaders,
  type RequestListener,
  type RequestOptions,
  type Server,
  type ServerResponse,
} from 'node:http';
import { connect, createServer as createHttp2Server } from 'node:http2';
import type { AddressInfo } from 'node:net';
import { json, text } from 'node:stream/consumers';
import { gzipSync } from 'node:zlib';
import express from 'express';
import Fastify, { type FastifyInstance } from 'fastify';
import Koa from 'koa';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { WebSocket, WebSocketServer } from 'ws';
import { MAX_RECORDED_BYTES } from '../../../src/client/http/as-sent.ts';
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

function served(listener: RequestListener): Mount {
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
      'middleware before handle',
      (worker, server) =>
        server.on(
          'request',
          express().use((request, response) => {
            const { ip } = request;
            return worker.handle('one', 'a', request, response, () => response.end(ip));
          }),
        ),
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
      (worker, server) =>
        server.on('upgrade', (request, socket, head) => {
          const { remoteAddress = '' } = request.socket;
          const sockets = new WebSocketServer({ noServer: true });
          void worker.handleUpgrade('one', 'a', request, socket, head, () =>
            sockets.handleUpgrade(request, socket, head, (client) => client.send(remoteAddress)),
          );
        }),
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
      forwarded: `for=192.0.2.1, for=${CALLER};host="shop.example";proto=http`,
      'x-forwarded-for': CALLER,
      'x-forwarded-proto': 'http',
      via: '1.1 evenkeel',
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

describe('what runs before handle changes a request once', () => {
  const inExpress: Mount = (worker, server) =>
    server.on(
      'request',
      express().use(express.json({ limit: '1gb' }), (request, response) => {
        request.body.price *= 100;
        request.headers['x-seen'] = `${String(request.headers['x-seen'] ?? '')}+`;
        const work = () => response.json([request.body.price, request.headers['x-seen']]);
        return worker.handle('one', 'a', request, response, work).catch(({ code }) => response.end(code));
      }),
    );

  it.each([
    { headers: JSON_TYPE, body: '{"price":5}' },
    { headers: { ...JSON_TYPE, 'Transfer-Encoding': 'chunked' }, body: '{"price":5}' },
    { headers: { ...JSON_TYPE, 'Content-Encoding': 'gzip' }, body: gzipSync('{"price":5}') },
  ])('in Express: $headers', async ({ headers, body }) => {
    for (const address of await start(inExpress))
      expect((await ask(address, { headers }, body)).body).toBe('[500,"+"]');
  });

  it('in Fastify', async () => {
    const addresses = await start(async (worker, server) => {
      const app = Fastify().post<{ Body: { price: number } }>('/', async ({ raw, body }, reply) => {
        body.price *= 100;
        reply.hijack();
        await worker.handle('one', 'a', raw, reply.raw, () => reply.raw.end(String(body.price)), { body });
      });
      await app.ready();
      server.on('request', (request, response) => app.routing(request, response));
    });
    for (const address of addresses)
      expect((await ask(address, { headers: JSON_TYPE }, '{"price":5}')).body).toBe('500');
  });

  it('under HTTP/2', async () => {
    const fronts: string[] = [];
    await start(async (worker, server) => {
      async function route(request: IncomingMessage, response: ServerResponse): Promise<void> {
        const body = (await json(request)) as { price: number };
        body.price *= 100;
        await worker.handle('one', 'a', request, response, () => response.end(String(body.price)), { body });
      }
      server.on('request', (request, response) => void route(request, response));
      const front = createHttp2Server(route as never).listen(0, '127.0.0.1');
      onTestFinished(() => void front.close());
      await once(front, 'listening');
      fronts.push(`http://127.0.0.1:${(front.address() as AddressInfo).port}`);
    });
    for (const front of fronts) {
      const session = connect(front);
      onTestFinished(() => session.destroy());
      expect(await text(session.request({ ':method': 'POST', ...JSON_TYPE }).end('{"price":5}'))).toBe('500');
    }
  });

  it('also its method and path', async () => {
    const addresses = await start((worker, server) =>
      server.on('request', (request, response) => {
        const line = `${request.method} ${request.url}`;
        Object.assign(request, { method: 'PUT', url: request.url!.slice(3) });
        void worker.handle('one', 'a', request, response, () => response.end(line));
      }),
    );
    for (const address of addresses) expect((await ask(address, { path: '/v1/a' })).body).toBe('POST /v1/a');
  });

  it('or every worker refuses, if the bytes were too many to keep', async () => {
    const body = JSON.stringify({ price: 5, more: 'x'.repeat(MAX_RECORDED_BYTES) });
    for (const address of await start(inExpress))
      expect((await ask(address, { headers: JSON_TYPE }, body)).body).toBe('invalid_argument');
  });
});

describe('a request that no server has received', () => {
  async function startApps(options: (body: unknown) => { body?: unknown }) {
    const apps: FastifyInstance[] = [];
    await start(async (worker, server) => {
      const app = Fastify().post('/', async ({ raw, body, ip }, reply) => {
        const work = () => reply.send({ body, ip });
        await worker.handle('one', 'a', raw, reply.raw, work, options(body));
      });
      apps.push(await app.ready());
      server.on('request', (request, response) => app.routing(request, response));
    });
    const call = { method: 'POST', url: '/', payload: { price: 5 }, remoteAddress: CALLER } as const;
    return Promise.all(apps.map(async (app) => (await app.inject(call)).json()));
  }
  const seen = { body: { price: 5 }, ip: CALLER };

  it("is served on every worker under Fastify's inject", async () => {
    expect(await startApps((body) => ({ body }))).toEqual([seen, seen]);
  });

  it('needs the option body only to be passed on', async () => {
    expect(await startApps(() => ({}))).toMatchObject([seen, { code: 'invalid_argument' }]);
  });

  it('keeps its headers and body if an adapter has built it without raw headers', async () => {
    async function adapt(worker: Worker<'one'>, received: IncomingMessage, response: ServerResponse) {
      const { method, url, headers, socket } = received;
      const body = await json(received);
      const work = () => response.end(JSON.stringify([headers['x-user'], body]));
      const isHop = socket !== response.socket;
      if (isHop) return worker.handle('one', 'a', received, response, work);
      const request = Object.assign(new IncomingMessage(socket), { method, url, headers, body });
      Object.assign(request, { httpVersion: '1.1', httpVersionMajor: 1, complete: true }).push('{}');
      request.read();
      return worker.handle('one', 'a', request, response, work);
    }
    const addresses = await start((worker, server) =>
      server.on('request', (request, response) => void adapt(worker, request, response)),
    );
    for (const address of addresses)
      expect((await ask(address, { headers: { ...JSON_TYPE, 'X-User': 'ann' } }, '[1]')).body).toBe(
        '["ann",[1]]',
      );
  });
});
