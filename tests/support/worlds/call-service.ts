import { once } from 'node:events';
import { createServer, type Server } from 'node:http';
import type { AddressInfo, Socket } from 'node:net';
import { onTestFinished } from 'vitest';
import { shardOf, type RequestShard, type Worker, type WorkerOptions } from '../../../src/client/index.ts';
import { startTestCluster } from '../../../src/testing/index.ts';

export const SHARDS = 2;

export type Handler = (
  message: never,
  shard: RequestShard<'keys', unknown>,
  worker: Worker<'keys', unknown>,
) => unknown;

/** Returns the nth key of a shard. */
export function keyIn(shard: number, nth = 0): string {
  for (let n = 0, left = nth; ; n++) if (shardOf(`k${n}`, SHARDS) === shard && left-- === 0) return `k${n}`;
}

/** The first key of shard 0, which w1 owns, and that of shard 1, which w2 owns. */
export const [OF_W1, OF_W2] = [keyIn(0), keyIn(1)];

type More = Partial<WorkerOptions<'keys', unknown>>;

/** Workers w1 and w2 with real servers in this process, which were never given to them. */
export async function startCallService(handler: Handler, more: More = {}) {
  const cluster = await startTestCluster({ leaseMs: 60_000, timeoutMs: 60_000 });
  onTestFinished(() => cluster.close());
  const errors: string[] = [];
  async function start(id: string, own: More = {}, server: Server = createServer(), scheme = 'http') {
    const sockets = new Set<Socket>();
    server.on('connection', (socket) => sockets.add(socket.once('close', () => sockets.delete(socket))));
    onTestFinished(() => server.close().closeAllConnections());
    await once(server.listen(0, '127.0.0.1'), 'listening');
    const address = `${scheme}://127.0.0.1:${(server.address() as AddressInfo).port}`;
    const worker: Worker<'keys', unknown> = await cluster.join<'keys', unknown>({
      id,
      address,
      resources: { keys: { shards: SHARDS } },
      handOverMs: 60_000,
      onError: ({ message }) => void errors.push(message),
      onCall: { keys: (message, shard) => handler(message, shard, worker) },
      ...more,
      ...own,
    });
    return Object.assign(worker, { server, sockets, address });
  }
  const [w1, w2] = [await start('w1'), await start('w2')];
  await cluster.move('keys', 0, 'w1');
  await cluster.move('keys', 1, 'w2');
  /** Begins a move, and does not wait for its end. */
  const startMove = (shard: number, to: string) =>
    cluster.admin.call('move.start', { shard: `stream:keys/${shard}`, to });
  return { cluster, w1, w2, start, startMove, errors };
}

/** Resolves with the code and reason of the error with which a call rejects. */
export function failureOf(call: Promise<unknown>) {
  return call.then(
    (value) => ({ value }),
    ({ code, data }) => ({ code, reason: data?.reason }),
  );
}
