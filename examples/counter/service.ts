/**
 * A sharded counter service. Start several, with different ids, while `npm start` runs:
 *
 *     node service.js w1
 *
 * `POST /KEY` adds one to a counter, and `GET /KEY` reads it. A directory that all workers share stands in for a database.
 * Files cannot refuse the late write of a paused worker: ../fenced-counter.ts shows how a database does.
 */
import { once } from 'node:events';
import { accessSync, appendFileSync, constants, mkdirSync, statSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { EvenkeelError, joinCluster, ownerHeaders, stateByKey } from 'evenkeel/client';

const [id = 'w1', directory = join(tmpdir(), 'evenkeel-counters')] = process.argv.slice(2);
mkdirSync(directory, { recursive: true });
/** The file of a key has one byte for each count. */
const fileOf = (key: string): string => join(directory, `${encodeURIComponent(key)}.count`);

const server = createServer().listen(0, '127.0.0.1');
await once(server, 'listening');

const worker = await joinCluster({
  id,
  address: `http://127.0.0.1:${(server.address() as AddressInfo).port}`,
  resources: { counters: { shards: 256 } },
  ...stateByKey({ load: (key) => ({ count: statSync(fileOf(key), { throwIfNoEntry: false })?.size ?? 0 }) }),
  check: () => accessSync(directory, constants.W_OK),
  onEvent(event) {
    if (event.type === 'activated') console.log(`${id} owns shard ${event.shard} at epoch ${event.epoch}`);
  },
});
worker.exitOnSignal({ servers: [server] });
console.log(`${id} has joined`);

function count(key: string, isIncrement: boolean): Promise<number> {
  return worker.run('counters', key, ({ state }) =>
    state.use(key, (counter) => {
      if (!isIncrement) return counter.count;
      appendFileSync(fileOf(key), '.');
      return ++counter.count;
    }),
  );
}

/** Returns the same key for each spelling of its escapes, or `null` if one is malformed. */
function keyIn(url = '/'): string | null {
  try {
    return decodeURIComponent(url.split('?')[0]!.slice(1));
  } catch {
    return null;
  }
}

server.on('request', (request, response) => {
  const key = keyIn(request.url);
  if (key === null) return void response.writeHead(400).end();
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
