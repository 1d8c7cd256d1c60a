/**
 * A sharded counter service. Start several, with different ids, while `npm start` runs:
 *
 *     node service.js w1
 *
 * `POST /KEY` adds one to a counter, and `GET /KEY` reads it. A directory that all workers share stands in for a database.
 */
import { once } from 'node:events';
import { appendFileSync, mkdirSync, readFileSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { joinCluster } from 'evenkeel/client';

const [id = 'w1', directory = join(tmpdir(), 'evenkeel-counters')] = process.argv.slice(2);
mkdirSync(directory, { recursive: true });
const fileOf = (shard: number): string => join(directory, `${shard}.log`);

/** The counters of each shard that this worker owns. */
const shards = new Map<number, Map<string, number>>();

const server = createServer().listen(0, '127.0.0.1');
await once(server, 'listening');

const worker = await joinCluster({
  id,
  address: `http://127.0.0.1:${(server.address() as AddressInfo).port}`,
  resources: { counters: { shards: 16 } },
  onShard({ shard, epoch, signal }) {
    const counters = new Map<string, number>();
    const keys = readFileSync(fileOf(shard), { encoding: 'utf8', flag: 'a+' }).split('\n').slice(0, -1);
    for (const key of keys) counters.set(key, (counters.get(key) ?? 0) + 1);
    shards.set(shard, counters);
    console.log(`${id} owns shard ${shard} at epoch ${epoch}`);
    signal.addEventListener('abort', () => {
      shards.delete(shard);
      console.log(`${id} gave up shard ${shard}`);
    });
  },
});
console.log(`${id} has joined`);

server.on('request', (request, response) => {
  const key = request.url?.slice(1) ?? '';
  const owned = worker.owns('counters', key);
  const counters = owned && shards.get(owned.shard);
  // 421 tells the router to look for the owner.
  if (!owned || !counters) return void response.writeHead(421).end();
  if (request.method === 'POST') {
    // A real database would also get `owned.epoch`, and refuse the write of an earlier owner.
    appendFileSync(fileOf(owned.shard), `${key}\n`);
    counters.set(key, (counters.get(key) ?? 0) + 1);
  }
  response.end(String(counters.get(key) ?? 0));
});

// Keep answering until the shards are handed over.
const stop = (): void => void worker.close().then(() => server.close());
process.once('SIGINT', stop).once('SIGTERM', stop);
