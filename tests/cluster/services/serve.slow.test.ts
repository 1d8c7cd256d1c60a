import { once } from 'node:events';
import { createServer, request as httpRequest, type RequestListener } from 'node:http';
import { createServer as createHttp2Server } from 'node:http2';
import type { AddressInfo, Server } from 'node:net';
import { setTimeout as sleep } from 'node:timers/promises';
import { describe, expect, it, onTestFinished } from 'vitest';
import { WebSocket, WebSocketServer } from 'ws';
import type { ServedShard, ServeOptions } from '../../../src/client/index.ts';
import { startTestCluster } from '../../../src/testing/index.ts';
import { until } from '../../support/processes/cluster.ts';

type Route = (...given: [...Parameters<RequestListener>, shard: () => ServedShard<'one', string>]) => unknown;

async function listen(server: Server): Promise<string> {
  await once(server.listen(0, '127.0.0.1'), 'listening');
  return `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
}

/** w1 owns the only shard, whose state is the id of its worker. As with `next()` of Express, nothing waits for the route. */
async function pair(
  route: Route,
  {
    handOverMs = 60_000,
    moveWaitMs,
    ...options
  }: Partial<ServeOptions<'one'>> & { handOverMs?: number; moveWaitMs?: number } = {},
) {
  const cluster = await startTestCluster({ leaseMs: 60_000, timeoutMs: 100_000 });
  onTestFinished(() => cluster.close());
  const [log, errors] = [[] as string[], [] as string[]];
  async function start(id: string) {
    const server = createServer();
    onTestFinished(() => server.close().closeAllConnections());
    const address = await listen(server);
    const worker = await cluster.join({
      ...{ id, address, handOverMs, moveWaitMs, resources: { one: { shards: 1 } } },
      onActivate: () => id,
      onDeactivate: () => log.push('save'),
      onError: ({ message }) => errors.push(message),
    });
    worker.serve(server, { resource: 'one', key: ({ url }) => url, ...options });
    const listener: RequestListener = (request, response) => {
      log.push(id);
      route(request, response, () => worker.shardFor(request));
    };
    const ask = (path = '/', init?: RequestInit) =>
      fetch(address + path, init).then(async (answer) => `${answer.status} ${await answer.text()}`);
    return { server: server.on('request', listener), worker, address, ask };
  }
  const w1 = await start('w1');
  await cluster.settled();
  const w2 = await start('w2');
  const begun = (count: number) => until('the routes', async () => log.length === count);
  return { w1, w2, log, errors, begun, move: () => cluster.move('one', 0, 'w2') };
}

describe('behind serve', () => {
  it('a request keeps its shard until its response ends', async () => {
    const { w2, log, begun, move } = await pair(async (_, response, shard) => {
      await once(shard().leaving, 'abort').then(() => sleep(200));
      log.push('answer');
      response.end(shard().state);
    });
    const answer = w2.ask();
    await begun(1).then(move);
    expect([await answer, log]).toEqual(['200 w1', ['w1', 'answer', 'save']]);
  });

  it('a request that misses the save is not acknowledged, and its route may still answer', async () => {
    const route: Route = async ({ url }, response, shard) => {
      if (url === '/begun') response.writeHead(200, { 'content-type': 'text/event-stream' }).flushHeaders();
      shard().signal.addEventListener('abort', () => response.headersSent && response.write('done'));
      await once(shard().signal, 'abort');
      if (!response.headersSent) response.setHeader('x-late', '1').writeHead(200);
      response.end('done');
    };
    const { w1, w2, begun, move } = await pair(route, { handOverMs: 100, moveWaitMs: 0 });
    const answers = ['/', '/begun'].flatMap((path) =>
      [w1, w2].map(({ ask }) => ask(path, { method: 'POST' }).catch(() => 'cut')),
    );
    await begun(4).then(move);
    const unknown = expect.stringMatching(/^502 .*outcome_unknown/);
    expect(await Promise.all(answers)).toEqual([unknown, unknown, 'cut', 'cut']);
  });

  it('an event stream ends when its shard leaves or its relay stops, and a download goes on', async () => {
    const finish: (() => void)[] = [];
    const { w1, w2, errors, move } = await pair(({ url }, response, shard) => {
      response
        .writeHead(200, url === '/file' ? { 'Content-Length': 3 } : { 'Content-Type': 'text/event-stream' })
        .write('a');
      shard().leaving.addEventListener('abort', () => response.write('b'));
      response.on('prefinish', () => url === '/file' || response.write('too late'));
      if (url === '/file') finish.push(() => response.end('c'));
    });
    const answers = await Promise.all(
      [w1.address, w2.address, `${w1.address}/file`].map((url) => fetch(url)),
    );
    await move();
    finish[0]!();
    answers.push(await fetch(w1.address));
    await w1.worker.close();
    expect([await Promise.all(answers.map((answer) => answer.text())), errors]).toEqual([
      ['ab', 'ab', 'abc', 'a'],
      [],
    ]);
  });

  it('a file name beyond ASCII reaches the caller through another worker', async () => {
    const head =
      'HTTP/1.1 200 OK\r\ncontent-length: 2\r\ncontent-disposition: attachment; filename="résumé.pdf"';
    const { w2 } = await pair(({ socket }) => socket.end(`${head}\r\n\r\nok`, 'latin1'), {
      handOverMs: 100,
    });
    expect(await w2.ask()).toBe('200 ok');
  });

  it('an early refusal of an upload reaches the caller through another worker', async () => {
    const { w2 } = await pair((_, response) => response.writeHead(413, { Connection: 'close' }).end());
    const body = Buffer.alloc(20_000_000);
    for (let tries = 0; tries < 10; tries++) {
      const call = httpRequest(w2.address, { method: 'POST' }).end(body);
      expect((await once(call, 'response'))[0].statusCode).toBe(413);
      call.on('error', () => {}).destroy();
    }
  });
});

describe('serve', () => {
  it('lets any worker answer a request without a key, and refuses one whose key throws', async () => {
    const route: Route = (_, response, shard) =>
      Promise.resolve()
        .then(shard)
        .then(
          ({ state }) => response.end(state),
          ({ code }) => response.end(code),
        );
    const { w2, log, errors } = await pair(route, {
      key: async ({ url }) => decodeURIComponent(url.slice(1)) || null,
    });
    expect([await w2.ask('/a'), await w2.ask('/'), await w2.ask('/%')]).toEqual([
      '200 w1',
      '200 invalid_argument',
      expect.stringMatching(/^400/),
    ]);
    expect([log, errors]).toEqual([['w1', 'w2'], [expect.stringContaining('URI malformed')]]);
  });

  it('lets ordered requests take turns until their routes answer, even if a caller has left', async () => {
    const ends: (() => void)[] = [];
    const { w1, w2, log, begun } = await pair(
      (_, response) => ends.push(() => response.end()) && response.flushHeaders(),
      {
        key: ({ url }) => ({ key: url, ordered: true }),
      },
    );
    const first = httpRequest(w1.address, { method: 'POST' })
      .on('error', () => {})
      .end();
    await begun(1);
    const second = w2.ask('/', { method: 'POST' });
    first.destroy();
    await sleep(300);
    expect(log).toHaveLength(1);
    ends[0]!();
    await begun(2);
    ends[1]!();
    expect(await second).toBe('200 ');
  });

  it('routes upgrades to a listener that is added later', async () => {
    const { w1, w2, move } = await pair(() => {});
    for (const { server, worker } of [w1, w2])
      new WebSocketServer({ server }).on('connection', (client, request) =>
        client.send(worker.shardFor(request).state),
      );
    const client = new WebSocket(w2.address);
    expect(String(await once(client, 'message').then(([data]) => data))).toBe('w1');
    const [[code]] = await Promise.all([once(client, 'close'), move()]);
    expect(code).toBe(1012);
  });

  it('lets no request wait once the last worker has stopped', async () => {
    const { w1, w2, errors } = await pair(() => {});
    await w2.worker.close();
    await w1.worker.close();
    expect([await w1.ask(), errors]).toEqual([
      expect.stringMatching(/^503/),
      [expect.stringContaining('no worker of')],
    ]);
  });

  it('names the mistake in its arguments', async () => {
    const {
      w1: { worker, server },
    } = await pair(() => {});
    const options = { resource: 'one', key: () => null } as const;
    expect(() => worker.serve(createHttp2Server(), options)).toThrow('For HTTP/2');
    expect(() => worker.serve(server, options)).toThrow('served already');
    expect(() => worker.serve(createServer(), { ...options, resource: 'two' as never })).toThrow(
      'not on two',
    );
  });
});
