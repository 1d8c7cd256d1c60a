/**
 * A sharded counter service. Start several, with different ids, while `npm start` runs:
 *
 *     node service.js w1
 *
 * `POST /KEY` adds one to a counter, and `GET /KEY` reads it. A directory that all workers share stands in for a database.
 * Files cannot refuse the late write of a paused worker: ../fenced-counter.ts shows how a database does.
 */
import { once } from 'node:events';
import { appendFileSync, mkdirSync, readFileSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { EvenkeelError, joinCluster, ownerHeaders } from 'evenkeel/client';

const [id = 'w1', directory = join(tmpdir(), 'evenkeel-counters')] = process.argv.slice(2);
mkdirSync(directory, { recursive: true });
const fileOf = (shard: number): string => join(directory, `${shard}.log`);

const server = createServer().listen(0, '127.0.0.1');
await once(server, 'listening');

const worker = await joinCluster({
  id,
  address: `http://127.0.0.1:${(server.address() as AddressInfo).port}`,
  resources: { counters: { shards: 16 } },
  // What this returns is the shard's state.
  onActivate({ shard, epoch }) {
    const counters = new Map<string, number>();
    const keys = readFileSync(fileOf(shard), { encoding: 'utf8', flag: 'a+' }).split('\n').slice(0, -1);
    for (const key of keys) counters.set(key, (counters.get(key) ?? 0) + 1);
    console.log(`${id} owns shard ${shard} at epoch ${epoch}`);
    return counters;
  },
  onDeactivate: ({ shard }) => console.log(`${id} gave up shard ${shard}`),
});
console.log(`${id} has joined`);

function count(key: string, isIncrement: boolean): Promise<number> {
  return worker.run('counters', key, ({ shard, state: counters }) => {
    if (isIncrement) {
      appendFileSync(fileOf(shard), `${key}\n`);
      counters.set(key, (counters.get(key) ?? 0) + 1);
    }
    return counters.get(key) ?? 0;
  });
}

server.on('request', (request, response) => {
  const key = request.url?.slice(1) ?? '';
  count(key, request.method === 'POST').then(
    (value) => response.end(String(value)),
    (error) => {
      if (!(error instanceof EvenkeelError && error.code === 'unavailable'))
        return response.writeHead(500).end();
      // 421 tells the router to look for the owner.
      return response.writeHead(421, ownerHeaders(worker.ownerOf('counters', key))).end();
    },
  );
});

// Keep answering until the shards are handed over.
const stop = (): void => void worker.close();
process.once('SIGINT', stop).once('SIGTERM', stop);
if ((await worker.stopped) !== null) process.exitCode = 1;
server.close();
