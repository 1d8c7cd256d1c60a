/**
 * The services that keep counters in PostgreSQL, and their callers. The two stateless ones lock the row for each change, or need a
 * single `UPDATE`. Each server is a process of this file, and so is the proxy that delays the database.
 */
import { fork, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import {
  createServer,
  request as httpRequest,
  type Agent,
  type IncomingMessage,
  type Server,
} from 'node:http';
import { connect, createServer as createProxy, type AddressInfo, type Server as NetServer } from 'node:net';
import { text } from 'node:stream/consumers';
import { joinCluster } from 'evenkeel/client';
import { createTables, postgresStore, type Documents, type Pool } from 'evenkeel/postgres';
import pg from 'pg';
import { rpc, until, type Cluster } from '../../../tests/support/processes/cluster.ts';

/** The delay of the proxy in each direction, ms. */
const DELAY_MS = 1;
export const SHARDS = 256;
/** The key of the large document. Its answer is only the count. */
export const LARGE_KEY = -1;
const EMPTY = { count: 0, note: 'x'.repeat(200) };

type Counter = typeof EMPTY;
type Answer = (request: IncomingMessage, key: string) => Promise<unknown>;
/** `store` forwards requests with `serve`, and `calls` sends calls by key. */
export type Role = 'store' | 'calls' | 'transaction' | 'update';
export type Way = 'near' | 'delayed';
export type Started = { readonly child: ChildProcess; readonly port: number };

export const poolAt = (port: number): pg.Pool =>
  new pg.Pool({ host: '127.0.0.1', port, user: 'postgres', idleTimeoutMillis: 0 });

function stateless(currentPool: () => pg.Pool, role: Role): Answer {
  return async ({ method }, key) => {
    const pool = currentPool();
    const select = 'SELECT data FROM plain WHERE key = $1';
    if (method === 'GET') return (await pool.query<{ data: Counter }>(select, [key])).rows[0]?.data;
    const update = `UPDATE plain SET data = jsonb_set(data, '{count}', to_jsonb((data->>'count')::int + 1)) WHERE key = $1 RETURNING data`;
    if (role === 'update') return (await pool.query<{ data: Counter }>(update, [key])).rows[0]?.data;
    const client = await pool.connect();
    try {
      await client.query('BEGIN');
      const [{ data }] = (await client.query(`${select} FOR UPDATE`, [key])).rows as [{ data: Counter }];
      data.count++;
      await client.query('UPDATE plain SET data = $2 WHERE key = $1', [key, data]);
      await client.query('COMMIT');
      return data;
    } finally {
      client.release();
    }
  };
}

function useCounter(method: unknown, key: string, state: Documents<Counter>): Promise<unknown> {
  if (method === 'GET') return state.read(key);
  return state.change(key, (data) =>
    key === String(LARGE_KEY) ? ++data.count : { ...data, count: ++data.count },
  );
}

/** The resource of each sharded service has the name of its role. */
async function sharded(
  pool: Pool,
  server: Server,
  role: Role,
  id: string,
  endpoints: string,
): Promise<Answer> {
  const { port } = server.address() as AddressInfo;
  const worker = await joinCluster({
    ...{
      id: `${role}-${id}`,
      endpoints,
      address: `127.0.0.1:${port}`,
      resources: { [role]: { shards: SHARDS } },
    },
    ...postgresStore(pool, { empty: () => EMPTY, onAlarm: (_, { key }) => process.send?.(key) }),
    onCall:
      role === 'calls' ? { calls: (method, { key, state }) => useCounter(method, key, state) } : undefined,
  });
  if (role === 'calls') return ({ method }, key) => worker.call(role, key, method);
  worker.serve(server, { resource: role, key: ({ url }) => url.slice(1) });
  return (request, key) => useCounter(request.method, key, worker.shardFor(request).state);
}

/** Makes each turn of the event loop take this long, as on an overloaded worker. */
function stayBusy(turnMs: number): void {
  Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, turnMs);
  setImmediate(stayBusy, turnMs);
}

function delayingProxy(port: number): NetServer {
  return createProxy({ noDelay: true }, (near) => {
    const far = connect({ host: '127.0.0.1', port, noDelay: true });
    for (const [from, to] of [
      [near, far],
      [far, near],
    ] as const) {
      from.on('data', (chunk) => setTimeout(() => to.write(chunk), DELAY_MS));
      from.on('error', () => {}).on('close', () => to.destroy());
    }
  });
}

async function serve([role = '', near = '', delayed = '', id = '', endpoints = '']: string[]): Promise<void> {
  const server = (role === 'proxy' ? delayingProxy(Number(near)) : createServer()).listen(0, '127.0.0.1');
  await once(server, 'listening');
  let pool = poolAt(Number(near));
  process.on('message', (way: Way | { turnMs: number }) => {
    if (typeof way === 'object') return stayBusy(way.turnMs);
    pool.end().catch(console.error);
    pool = poolAt(Number(way === 'near' ? near : delayed));
  });
  const answer =
    role === 'store' || role === 'calls'
      ? await sharded(
          { query: (sql, values) => pool.query(sql, values) },
          server as Server,
          role,
          id,
          endpoints,
        )
      : stateless(() => pool, role as Role);
  (server as Server).on('request', (request, response) => {
    answer(request, request.url?.slice(1) ?? '').then(
      (data) => response.end(JSON.stringify(data)),
      (error: unknown) => response.writeHead(500).end(String(error)),
    );
  });
  process.on('disconnect', () => process.exit()).send?.((server.address() as AddressInfo).port);
}

export async function start(...args: string[]): Promise<Started> {
  const child = fork(import.meta.filename, args);
  const [port] = (await once(child, 'message')) as [number];
  return { child, port };
}

export function ask(port: number, agent: Agent, method: string, key: number): Promise<void> {
  return new Promise((resolve, reject) => {
    const call = httpRequest({ host: '127.0.0.1', port, agent, method, path: `/${key}` }, (answer) => {
      if (answer.statusCode === 200) answer.resume().on('end', resolve);
      else text(answer).then((body) => reject(new Error(`status ${answer.statusCode}: ${body}`)), reject);
    });
    call.on('error', reject).end();
  });
}

export async function untilBalanced(cluster: Cluster, role: Role, workers: number): Promise<void> {
  await until('balanced workers', async () => {
    const { items } = await rpc<{ items: { id: string; leaders: number }[] }>(
      cluster.address(0),
      'broker.list',
    );
    return (
      items.filter(({ id, leaders }) => id.startsWith(role) && leaders === SHARDS / workers).length ===
      workers
    );
  });
}

/** Creates the tables, with this many counters for each service. */
export async function fillTables(pool: pg.Pool, counters: number): Promise<void> {
  const rows = 'n, $1 FROM generate_series(0, $2) n';
  await createTables(pool);
  await pool.query('CREATE TABLE plain (key text PRIMARY KEY, data jsonb)');
  await pool.query(`INSERT INTO plain SELECT ${rows}`, [EMPTY, counters]);
  for (const role of ['store', 'calls'])
    await pool.query(`INSERT INTO evenkeel_documents (resource, key, data) SELECT $3, ${rows}`, [
      EMPTY,
      counters,
      role,
    ]);
  await pool.query('VACUUM ANALYZE');
}

if (process.argv[1] === import.meta.filename) await serve(process.argv.slice(2));
