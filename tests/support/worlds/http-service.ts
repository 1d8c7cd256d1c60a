import { once } from 'node:events';
import {
  createServer,
  request as httpRequest,
  type IncomingMessage,
  type RequestOptions,
  type ServerResponse,
} from 'node:http';
import type { AddressInfo } from 'node:net';
import { text } from 'node:stream/consumers';
import { onTestFinished, vi } from 'vitest';
import { WebSocketServer } from 'ws';
import { Gateway } from '../../../src/client/http/gateway.ts';
import type { RequestRoute, ServedShard, WorkerOptions } from '../../../src/client/index.ts';
import { startTestCluster } from '../../../src/testing/index.ts';

export interface Visit {
  readonly id: string;
  readonly request: IncomingMessage;
  readonly response: ServerResponse;
  readonly shard: ServedShard;
}

/** Returns a function that counts the requests which any worker has begun to route since this call, and is not done with. */
export function watchOpenRequests(): () => number {
  const spy = vi.spyOn(Gateway.prototype, 'handleRequest');
  onTestFinished(() => spy.mockRestore());
  return () =>
    spy.mock.calls.length - spy.mock.settledResults.filter(({ type }) => type !== 'incomplete').length;
}

/** Workers w1, w2 and w3 with real servers in this process. w1 owns the only shard. A WebSocket gets its messages back. */
export async function startHttpService(more: Partial<WorkerOptions<'one'>> = {}) {
  const cluster = await startTestCluster({ leaseMs: 60_000, timeoutMs: 60_000 });
  onTestFinished(() => cluster.close());
  const service = {
    /** The ids of the workers on which work has begun. */
    runs: [] as string[],
    /** Runs in the work of an upgrade, before it accepts the socket. */
    beforeAccepting: null as ((shard: ServedShard) => Promise<unknown>) | null,
    options: {} as Omit<RequestRoute<'one'>, 'key'>,
    work: async ({ id, request, response }: Visit): Promise<unknown> =>
      response.end(`${id}:${await text(request)}`),
    /** Runs in the function `key`, on each worker that a request reaches. */
    before: async (_visit: Pick<Visit, 'id' | 'request'>): Promise<unknown> => null,
  };
  async function start(id: string) {
    const server = createServer().listen(0, '127.0.0.1');
    const webSockets = new WebSocketServer({ noServer: true });
    onTestFinished(() => server.close().closeAllConnections());
    await once(server, 'listening');
    const address = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
    const worker = await cluster.join({
      id,
      address,
      resources: { one: { shards: 1 } },
      onError() {},
      ...more,
    });
    worker.serve(server, {
      resource: 'one',
      async key(request) {
        // Upgrades are left to `handleUpgrade`.
        if (request.headers.upgrade !== undefined) return null;
        await service.before({ id, request });
        return { ...service.options, key: 'a' };
      },
    });
    server.on('request', (request, response) => {
      service.runs.push(id);
      service
        .work({ id, request, response, shard: worker.shardFor(request) })
        .catch((error) => response.headersSent || response.writeHead(500).end(error.code));
    });
    server.on('upgrade', (request, socket, head) => {
      const accept = async (shard: ServedShard) => {
        await service.beforeAccepting?.(shard);
        if (request.url === '/secret') socket.end('HTTP/1.1 401 Unauthorized\r\ncontent-length: 2\r\n\r\nno');
        else
          webSockets.handleUpgrade(request, socket, head, (client) =>
            client
              .on('error', () => {})
              .on('message', (data: Buffer) => client.send(`${id}:${data.toString()}`))
              .send('hello'),
          );
      };
      const { timeoutMs } = service.options;
      worker
        .handleUpgrade('one', 'a', request, socket, head, accept, { timeoutMs })
        .catch(() => socket.destroy());
    });
    const open = (options: RequestOptions = {}) =>
      httpRequest(address, { method: 'POST', agent: false, ...options });
    async function ask(body?: string | Buffer, options?: RequestOptions) {
      const [answer] = (await once(open(options).end(body), 'response')) as [IncomingMessage];
      return { status: answer.statusCode, headers: answer.headers, body: await text(answer) };
    }
    return { worker, server, webSockets, address, open, ask };
  }
  const [w1, w2, w3] = [await start('w1'), await start('w2'), await start('w3')];
  await cluster.move('one', 0, 'w1');
  return { cluster, service, w1, w2, w3 };
}
