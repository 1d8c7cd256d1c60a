/** A worker process of evenkeel. Each of its workers answers `GET /KEY` with its id. */
import { once } from 'node:events';
import { existsSync } from 'node:fs';
import { createServer, type Server } from 'node:http';
import type { AddressInfo } from 'node:net';
import { setTimeout as sleep } from 'node:timers/promises';
import type * as Client from '../../../src/client/index.ts';
import { built } from '../built.ts';
import { faultFile, JOIN_MS, type WorkerSettings } from './system.ts';

const { EvenkeelError, joinCluster, ownerHeaders } = await built<typeof Client>('src/client/index.js');
const { ids, release, loadMs, fault, hasFaults, endpoints, resource } = JSON.parse(
  process.argv[2] ?? '',
) as WorkerSettings & {
  endpoints: string;
  hasFaults: boolean;
  resource: { shards: number };
};

const POISON_SHARD = 5;

async function watchFaults({ shard, signal }: Client.OwnedShard): Promise<void> {
  for (; !signal.aborted; await sleep(200)) {
    if (existsSync(faultFile('database'))) throw new Error('the database is away');
    if (shard === POISON_SHARD && existsSync(faultFile('poison'))) process.exit(9);
  }
}

async function serve(id: string, server: Server): Promise<Client.Worker<'jobs', string>> {
  const load = (): Promise<string> => sleep(loadMs, id);
  const worker = await joinCluster({
    id,
    endpoints,
    release,
    timeoutMs: JOIN_MS,
    address: `http://127.0.0.1:${(server.address() as AddressInfo).port}`,
    resources: { jobs: resource },
    ...(loadMs > 0 && { onPrepare: load }),
    async onActivate({ prepared }) {
      if (fault === 'throws') throw new Error('a wrong setting');
      if (fault === 'hangs') await new Promise(() => {});
      return prepared ?? load();
    },
    ...(hasFaults && { onShard: watchFaults, onError: () => {} }),
  });
  server.on('request', (request, response) => {
    const key = request.url?.slice(1) ?? '';
    worker
      .run('jobs', key, ({ state }) => response.end(state))
      .catch((error: unknown) => {
        const isElsewhere = error instanceof EvenkeelError && error.code === 'unavailable';
        if (isElsewhere) response.writeHead(421, ownerHeaders(worker.ownerOf('jobs', key))).end();
        else response.writeHead(500).end(String(error));
      });
  });
  return worker;
}

const servers = ids.map(() => createServer().listen(0, '127.0.0.1'));
process.on('SIGHUP', () => {
  throw new Error('a bug');
});
const told = once(process, 'SIGUSR2');
console.log('loaded');
await told;
const workers = await Promise.all(ids.map((id, n) => serve(id, servers[n]!)));
console.log('joined');
const probe = setInterval(() => {
  if (!workers.every(({ ready }) => ready)) return;
  console.log('ready');
  clearInterval(probe);
}, 100);
await once(process, 'SIGTERM');
await Promise.all(workers.map((worker) => worker.close()));
process.exit();
