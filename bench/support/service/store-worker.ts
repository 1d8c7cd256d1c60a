/** A worker process that counts requests by key. It saves a count in Postgres only when `stateByKey` asks, and answers with its id. */
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import pg from 'pg';
import type * as Client from '../../../src/client/index.ts';
import { built } from '../built.ts';
import { JOIN_MS, type WorkerSettings } from './system.ts';

const CLAIM = `
  INSERT INTO counts VALUES ($1, $2, 0)
  ON CONFLICT (key) DO UPDATE SET epoch = $2 WHERE counts.epoch <= $2
  RETURNING count, pg_sleep($3)`;
const SAVE = 'UPDATE counts SET count = greatest(count, $3) WHERE key = $1 AND epoch = $2';

const { joinCluster, stateByKey } = await built<typeof Client>('src/client/index.js');
const settings = JSON.parse(process.argv[2] ?? '') as WorkerSettings & {
  endpoints: string;
  shards: number;
  port: number;
};
const { ids, release, loadMs, endpoints, shards, port } = settings;
const id = ids[0] ?? '';
const pool = new pg.Pool({ host: '127.0.0.1', port, user: 'postgres', max: 10 });
const server = createServer().listen({ port: 0, host: '127.0.0.1', backlog: 4_096 });
const told = once(process, 'SIGUSR2');
console.log('loaded');
await told;

const worker = await joinCluster({
  ...{ id, endpoints, release, timeoutMs: JOIN_MS, onError: () => {} },
  address: `http://127.0.0.1:${(server.address() as AddressInfo).port}`,
  resources: { counts: { shards } },
  ...stateByKey({
    idleMs: 600_000,
    async load(key, { epoch }) {
      const [row] = (await pool.query<{ count: number }>(CLAIM, [key, epoch, loadMs / 1_000])).rows;
      if (row === undefined) throw new Error('the key has a newer owner');
      return row;
    },
    save: (key, { count }, { epoch }) => pool.query(SAVE, [key, epoch, count]),
  }),
});
server.on('request', (request, response) => {
  const { key, state } = worker.shardFor(request);
  state
    .use(key, (value) => value.count++)
    .then(
      () => response.end(id),
      () => response.writeHead(500).end(),
    );
});
worker.serve(server, { resource: 'counts', key: ({ url }) => url.slice(1) });
worker.exitOnSignal();
console.log('joined');
let wasReady = false;
setInterval(() => {
  if (worker.ready !== wasReady) console.log(worker.ready ? 'ready' : 'unready');
  wasReady = worker.ready;
}, 100);
