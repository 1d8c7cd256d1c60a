import { once } from 'node:events';
import { createReadStream, statSync } from 'node:fs';
import {
  createServer,
  request as httpRequest,
  type IncomingMessage,
  type Server,
  type ServerResponse,
} from 'node:http';
import type { AddressInfo } from 'node:net';
import { setTimeout as sleep } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import express from 'express';
import Fastify, { type RouteHandlerMethod } from 'fastify';
import Koa2 from 'koa-2';
import { expect, it, onTestFinished } from 'vitest';
import { WebSocket, WebSocketServer } from 'ws';
import { stateByKey } from '../../../src/client/index.ts';
import { startTestCluster } from '../../../src/testing/index.ts';
import { until } from '../../support/processes/cluster.ts';

/** One worker that serves the path of a request as its key. */
async function start(server: Server, { ordered = false, handOverMs = 100, load = (): object => ({}) } = {}) {
  const cluster = await startTestCluster({ leaseMs: 4_000, timeoutMs: 100_000 });
  onTestFinished(() => cluster.close());
  onTestFinished(() => server.close().closeAllConnections());
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const address = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  const worker = await cluster.join({
    ...{ id: 'w1', address, handOverMs, resources: { one: { shards: 1 } } },
    ...stateByKey({ load }),
  });
  worker.serve(server, { resource: 'one', key: ({ url }) => url, ordered });
  await cluster.settled();
  /** Resolves with the failed requests once the cluster has counted this many. */
  const failedOf = async (count: number) => {
    const counted = async () => (await cluster.admin.call('broker.show', { id: 'w1' })).broker.requests;
    await until('the count', async () => (await counted())?.count === count);
    return (await counted())?.failed;
  };
  const send = (path = '/', method = 'POST') =>
    httpRequest(address + path, { method, agent: false })
      .on('error', () => {})
      .end();
  return { cluster, worker, address, failedOf, send };
}

type Route = () => Promise<void>;

/** Servers whose answer to a caller who has left is skipped or late, each around a route that the test ends. */
const APPS: Record<string, (route: Route) => Promise<Server>> = {
  async 'Koa 2, with the middleware of the guide'(route) {
    const app = new Koa2().use(async (context: { writable: boolean; res: ServerResponse }, next: Route) => {
      try {
        await next();
      } finally {
        if (!context.writable) context.res.end();
      }
    });
    app.use((context: { body: string }) => route().then(() => (context.body = 'done')));
    return createServer(app.callback());
  },
  'Fastify, whose route returns nothing': (route) => fastify(() => route()),
  'Fastify, whose route returns its reply': (route) =>
    fastify(async (_request, reply) => {
      void route().then(() => reply.send());
      return reply;
    }),
  'Express, whose route sends a file': async (route) =>
    createServer(
      express().use((_request, response) => {
        void route().then(() => response.sendFile(fileURLToPath(import.meta.url), { dotfiles: 'allow' }));
      }),
    ),
  'a logger that reads socket.writable': async (route) =>
    createServer(({ socket }, response) => {
      socket.once('close', () => setTimeout(() => socket.writable, 100));
      void route().then(() => response.end());
    }),
};

async function fastify(handler: RouteHandlerMethod) {
  const app = Fastify().post('/', handler);
  await app.ready();
  return app.server;
}

it.each(Object.keys(APPS))(
  'a caller who leaves keeps its turn until the route has ended: %s',
  async (name) => {
    const ends: (() => void)[] = [];
    const server = await APPS[name]!(() => new Promise((resolve) => ends.push(resolve)));
    const { send } = await start(server, { ordered: true });
    const first = send();
    await until('the first route', async () => ends.length === 1);
    const second = send();
    first.destroy();
    await sleep(2_000);
    expect(ends).toHaveLength(1);
    ends[0]!();
    // The request would get 503 after 18 s, long before the minute of an abandoned turn is over.
    const answered = once(second, 'response') as Promise<[IncomingMessage]>;
    await Promise.race([
      answered,
      until('the second route', async () => ends.length === 2).then(() => ends[1]!()),
    ]);
    expect((await answered)[0].statusCode).toBe(200);
  },
);

it.each([
  ['after', 'write'],
  ['before', 'write'],
  ['after', 'writeHead'],
  ['before', 'writeHead'],
])(
  'a route of Fastify that streams after its return keeps its turn if its caller leaves %s its %s',
  async (when, call) => {
    const responses: ServerResponse[] = [];
    const server = await fastify(async (_request, { raw }) => {
      if (responses.push(raw) === 1 && when === 'before') await once(raw, 'close');
      if (call === 'write') raw.write('the first part');
      else raw.writeHead(200);
    });
    const { send } = await start(server, { ordered: true, handOverMs: 60_000 });
    const first = send();
    await until('the first route', async () => responses.length === 1);
    first.destroy();
    send();
    await sleep(1_000);
    expect(responses).toHaveLength(1);
    responses[0]!.end();
    await until('the second route', async () => responses.length === 2);
    responses[1]!.end();
  },
);

const FILE = fileURLToPath(import.meta.url);

/** Starts a request whose caller leaves before the answer. `answer` then runs, and a second request of the key follows. */
async function leaveBefore(answer: (response: ServerResponse) => void, method?: string) {
  const responses: ServerResponse[] = [];
  const server = createServer((request, response) => void (request.resume(), responses.push(response)));
  const { send } = await start(server, { ordered: true, handOverMs: 60_000 });
  const first = send('/', method);
  await until('the first route', async () => responses.length === 1);
  first.destroy();
  await once(responses[0]!, 'close');
  answer(responses[0]!);
  send();
  return responses;
}

it.each(['GET', 'POST'])(
  'a %s that pipes a file as the head of its answer keeps its turn after its caller has left',
  async (method) => {
    const responses = await leaveBefore(
      (response) => createReadStream(FILE).pipe(response, { end: false }),
      method,
    );
    await sleep(1_000);
    expect(responses).toHaveLength(1);
    responses[0]!.end();
    await until('the second route', async () => responses.length === 2);
    responses[1]!.end();
  },
);

it('a POST whose whole answer is a file does not keep its turn for handOverMs', async () => {
  const responses = await leaveBefore((response) =>
    createReadStream(FILE).pipe(response.setHeader('content-length', statSync(FILE).size)),
  );
  await until('the second route', async () => responses.length === 2);
  expect(responses[0]!.writableEnded).toBe(false);
  responses[1]!.end();
});

it('a download that is cancelled frees its key, although a socket has begun to use the key meanwhile', async () => {
  const server = createServer((request, response) =>
    request.method === 'GET' ? response.write('the first part') : response.end(),
  );
  const { worker, address, send } = await start(server, { ordered: true });
  const download = httpRequest(address, { agent: false })
    .on('error', () => {})
    .end();
  await once(download, 'response');
  const socket = new AbortController();
  onTestFinished(() => socket.abort());
  await new Promise<void>((isUsed) => {
    void worker.run('one', '/', ({ state }) =>
      state.use('/', () => (isUsed(), once(socket.signal, 'abort'))),
    );
  });
  download.destroy();
  const [answer] = (await once(send(), 'response')) as [IncomingMessage];
  expect(answer.statusCode).toBe(200);
});

it('a request counts as failed if its caller has waited in vain, and not if the route answers late', async () => {
  const arrived: string[] = [];
  const server = createServer(({ url }, response) => {
    arrived.push(url!);
    if (url === '/late') response.on('close', () => response.end());
  });
  const { send, failedOf } = await start(server);
  const requests = ['/never', '/late'].map((path) => send(path));
  await until('the routes', async () => arrived.length === 2);
  await sleep(1_100);
  for (const request of requests) request.destroy();
  expect(await failedOf(2)).toBe(1);
});

it('a socket counts as failed if the service closes it on an error, or refuses it with one', async () => {
  const server = createServer();
  const sockets = new WebSocketServer({ noServer: true });
  server.on('upgrade', (request, socket, head) => {
    const code = Number(request.url?.slice(1));
    if (code < 1_000) socket.end(`HTTP/1.1 ${code} No\r\ncontent-length: 0\r\n\r\n`).resume();
    else sockets.handleUpgrade(request, socket, head, (client) => client.close(code, 'a reason'));
  });
  const { address, failedOf } = await start(server);
  for (const code of [1000, 1008, 4001, 401, 1011, 503])
    await new Promise((resolve) =>
      new WebSocket(`${address}/${code}`).on('error', () => {}).on('close', resolve),
    );
  expect(await failedOf(6)).toBe(2);
});

it.each([404, 200])('health notes a load that throws, also if its caller gets %i', async (status) => {
  const server = createServer((request, response) => {
    const { key, state } = worker.shardFor(request);
    state.use(key, () => {}).catch(() => response.writeHead(status).end());
  });
  const { cluster, worker, failedOf, send } = await start(server, {
    load: () => Promise.reject(new Error('none')),
  });
  send();
  expect(await failedOf(1)).toBe(0);
  const { checks } = await cluster.admin.call('cluster.health');
  expect(checks.find(({ name }) => name === 'requests')?.ok).toBe(true);
});
