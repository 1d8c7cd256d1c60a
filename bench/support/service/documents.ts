/**
 * The store on PostgreSQL, beside a stateless service that locks the row for each change and reads it for each read.
 * Each server is a process of this file.
 */
import { fork, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { Agent, createServer, request as httpRequest, type IncomingMessage, type Server } from 'node:http';
import type { AddressInfo } from 'node:net';
import { joinCluster } from 'evenkeel/client';
import { createTables, postgresStore } from 'evenkeel/postgres';
import pg from 'pg';
import { Cluster, rpc, until } from '../../../tests/support/processes/cluster.ts';
import { Postgres } from '../../../tests/support/processes/postgres.ts';
import { median } from '../load.ts';

const ROUNDS = 3;
const ROUND_MS = 2_500;
const IN_FLIGHT = 32;
const SHARDS = 256;
const KEYS = 1_000;
const STORED_ALARMS = 1_000_000;
const TIMED_ALARMS = 9;
const EMPTY = { count: 0, note: 'x'.repeat(200) };

type Counter = typeof EMPTY;
type Answer = (request: IncomingMessage, key: string) => Promise<unknown>;
type Started = { readonly child: ChildProcess; readonly port: number };

const poolAt = (port: number): pg.Pool => new pg.Pool({ host: '127.0.0.1', port, user: 'postgres' });

function stateless(pool: pg.Pool): Answer {
  return async ({ method }, key) => {
    const select = 'SELECT data FROM plain WHERE key = $1';
    if (method === 'GET') return (await pool.query<{ data: Counter }>(select, [key])).rows[0]?.data;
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

async function sharded(pool: pg.Pool, server: Server, id: string, endpoints: string): Promise<Answer> {
  const { port } = server.address() as AddressInfo;
  const worker = await joinCluster({
    ...{ id, endpoints, address: `127.0.0.1:${port}`, resources: { counters: { shards: SHARDS } } },
    ...postgresStore(pool, { empty: () => EMPTY, onAlarm: (_, { key }) => process.send?.(key) }),
  });
  worker.serve(server, { resource: 'counters', key: ({ url }) => url.slice(1) });
  return (request, key) => {
    const { state } = worker.shardFor(request);
    return request.method === 'GET'
      ? state.read(key)
      : state.change(key, (data) => ({ ...data, count: ++data.count }));
  };
}

async function serve([database = '', id = '', endpoints = '']: string[]): Promise<void> {
  const server = createServer().listen(0, '127.0.0.1');
  await once(server, 'listening');
  const pool = poolAt(Number(database));
  const answer = id === '' ? stateless(pool) : await sharded(pool, server, id, endpoints);
  server.on('request', (request, response) => {
    answer(request, request.url?.slice(1) ?? '').then(
      (data) => response.end(JSON.stringify(data)),
      (error: unknown) => response.writeHead(500).end(String(error)),
    );
  });
  process.on('disconnect', () => process.exit()).send?.((server.address() as AddressInfo).port);
}

async function start(...args: string[]): Promise<Started> {
  const child = fork(import.meta.filename, args);
  const [port] = (await once(child, 'message')) as [number];
  return { child, port };
}

function ask(port: number, agent: Agent, method: string, key: number): Promise<void> {
  return new Promise((resolve, reject) => {
    const call = httpRequest({ host: '127.0.0.1', port, agent, method, path: `/${key}` }, (answer) => {
      if (answer.statusCode !== 200) reject(new Error(`status ${answer.statusCode}`));
      answer.resume().on('end', resolve);
    });
    call.on('error', reject).end();
  });
}

/** Returns the requests a second. Each goes to the next of the servers, whichever owns its key. */
async function round(servers: readonly Started[], method: string, keys: number): Promise<number> {
  const [agent, endMs] = [new Agent({ keepAlive: true }), performance.now() + ROUND_MS];
  let count = 0;
  const caller = async (): Promise<void> => {
    while (performance.now() < endMs)
      await ask(servers[++count % servers.length]!.port, agent, method, count % keys);
  };
  await Promise.all(Array.from({ length: IN_FLIGHT }, caller));
  agent.destroy();
  return (count * 1_000) / ROUND_MS;
}

async function compare(own: readonly Started[], plain: readonly Started[]): Promise<string[]> {
  const loads = [
    [`changes of ${KEYS} keys`, 'POST', KEYS],
    ['changes of one key', 'POST', 1],
    [`reads of ${KEYS} keys`, 'GET', KEYS],
  ] as const;
  for (const servers of [own, plain])
    for (const method of ['POST', 'GET', 'POST', 'POST']) await round(servers, method, KEYS);
  const lines: string[] = [];
  for (const [name, method, keys] of loads) {
    const rates: [number[], number[]] = [[], []];
    for (let n = 0; n < ROUNDS; n++)
      for (const [at, servers] of [own, plain].entries()) rates[at]?.push(await round(servers, method, keys));
    const [ours, theirs] = [median(rates[0]), median(rates[1])];
    const cells = [ours, theirs].map((rate) => Math.round(rate).toLocaleString('en-US'));
    lines.push(`| ${name} | ${own.length} | ${cells.join(' | ')} | ${(ours / theirs).toFixed(1)} |`);
  }
  return lines;
}

/** Returns the longest time from an alarm's due time until it fires, ms. */
async function timeAlarms(pool: pg.Pool, workers: readonly Started[]): Promise<number> {
  const insert = `INSERT INTO evenkeel_documents (resource, key, data, alarm_at)
    SELECT 'counters', $1 || n, '{}', now() + $2::interval FROM generate_series(1, $3) n`;
  await pool.query(insert, ['later-', '1 day', STORED_ALARMS]);
  let longestMs = 0;
  for (let n = 0; n < TIMED_ALARMS; n++) {
    const fired = Promise.race(workers.map(({ child }) => once(child, 'message')));
    const beganMs = performance.now();
    await pool.query(insert, [`due-${n}-`, '0', 1]);
    await fired;
    longestMs = Math.max(longestMs, performance.now() - beganMs);
  }
  return longestMs;
}

async function untilBalanced(cluster: Cluster, workers: number): Promise<void> {
  await until('balanced workers', async () => {
    const { items } = await rpc<{ items: { leaders: number }[] }>(cluster.address(0), 'broker.list');
    return items.filter(({ leaders }) => leaders === SHARDS / workers).length === workers;
  });
}

/** Returns the lines of a table. */
export async function measureDocuments(): Promise<string[]> {
  const [cluster, postgres] = [await Cluster.start({ nodes: 1 }), await Postgres.create()];
  const pool = poolAt(postgres.port);
  const [own, plain]: [Started[], Started[]] = [[], []];
  try {
    await createTables(pool);
    await pool.query('CREATE TABLE plain (key text PRIMARY KEY, data json)');
    await pool.query('INSERT INTO plain SELECT n, $1 FROM generate_series(0, $2) n', [EMPTY, KEYS]);
    const lines = [
      '| a second | processes | `postgresStore` | stateless | ratio |',
      '| --- | ---: | ---: | ---: | ---: |',
    ];
    for (const id of ['w1', 'w2']) {
      own.push(await start(String(postgres.port), id, cluster.endpoints));
      plain.push(await start(String(postgres.port)));
      await untilBalanced(cluster, own.length);
      lines.push(...(await compare(own, plain)));
    }
    const lateMs = Math.round(await timeAlarms(pool, own));
    return [
      ...lines,
      '',
      `Beside ${STORED_ALARMS} stored alarms, the latest of ${TIMED_ALARMS} fired after ${lateMs} ms.`,
    ];
  } finally {
    for (const { child } of [...own, ...plain]) child.kill('SIGKILL');
    await pool.end();
    await Promise.all([cluster.stop(), postgres.remove()]);
  }
}

if (process.argv[1] === import.meta.filename) await serve(process.argv.slice(2));
