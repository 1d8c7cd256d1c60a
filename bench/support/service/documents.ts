/**
 * The store on PostgreSQL, beside two stateless services: one locks the row for each change, and one needs a single `UPDATE`.
 * Each server is a process of this file, and so is the proxy that delays the database.
 */
import { fork, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { Agent, createServer, request as httpRequest, type IncomingMessage, type Server } from 'node:http';
import { connect, createServer as createProxy, type AddressInfo, type Server as NetServer } from 'node:net';
import { joinCluster } from 'evenkeel/client';
import { createTables, postgresStore, type Pool } from 'evenkeel/postgres';
import pg from 'pg';
import { Cluster, rpc, until } from '../../../tests/support/processes/cluster.ts';
import { Postgres } from '../../../tests/support/processes/postgres.ts';
import { median } from '../load.ts';

const ROUNDS = 3;
const ROUND_MS = 1_000;
const IN_FLIGHT = 64;
/** The delay of the proxy in each direction, ms. */
const DELAY_MS = 1;
const SHARDS = 256;
const KEYS = 1_000;
/** A round on keys that are not loaded yet ends after this many requests. */
const COLD_KEYS = 3_000;
const STORED_ALARMS = 1_000_000;
const TIMED_ALARMS = 9;
/** The rush on one large document: its key, its callers, and its seats, which make it about 260 kB. */
const RUSH = { key: -1, callers: 800, seats: 6_000 };
const EMPTY = { count: 0, note: 'x'.repeat(200) };

type Counter = typeof EMPTY;
type Answer = (request: IncomingMessage, key: string) => Promise<unknown>;
type Role = 'store' | 'transaction' | 'update';
type Way = 'near' | 'delayed';
type Started = { readonly child: ChildProcess; readonly port: number };

const poolAt = (port: number): pg.Pool =>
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

async function sharded(pool: Pool, server: Server, id: string, endpoints: string): Promise<Answer> {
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
      : state.change(key, (data) =>
          key === String(RUSH.key) ? ++data.count : { ...data, count: ++data.count },
        );
  };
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
  process.on('message', (way: Way) => {
    pool.end().catch(console.error);
    pool = poolAt(Number(way === 'near' ? near : delayed));
  });
  const answer =
    role === 'store'
      ? await sharded({ query: (sql, values) => pool.query(sql, values) }, server as Server, id, endpoints)
      : stateless(() => pool, role as Role);
  (server as Server).on('request', (request, response) => {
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

interface Load {
  readonly name: string;
  readonly method: 'GET' | 'POST';
  readonly keys: number;
  /** Whether each round uses keys that no round has used before. */
  readonly isCold?: true;
}

const LOADS: readonly Load[] = [
  { name: 'changes of one key', method: 'POST', keys: 1 },
  { name: 'changes of 1,000 keys', method: 'POST', keys: KEYS },
  { name: 'changes of keys that are not loaded', method: 'POST', keys: COLD_KEYS, isCold: true },
  { name: 'reads of 1,000 keys', method: 'GET', keys: KEYS },
];
const WAYS: readonly Way[] = ['delayed', 'near'];
const ROLES: readonly Role[] = ['store', 'transaction', 'update'];
const PROCESSES = ['w1', 'w2'];
const STORED_KEYS = KEYS + COLD_KEYS * ROUNDS * WAYS.length * PROCESSES.length;

/** Returns the requests a second. Each goes to the next of the servers, whichever owns its key. */
async function round(
  servers: readonly Started[],
  { method, keys, isCold }: Load,
  firstKey = 0,
): Promise<number> {
  const agent = new Agent({ keepAlive: true });
  const beganMs = performance.now();
  const mostRequests = isCold ? keys : Infinity;
  let count = 0;
  const caller = async (): Promise<void> => {
    while (performance.now() < beganMs + ROUND_MS && count < mostRequests)
      await ask(servers[++count % servers.length]!.port, agent, method, firstKey + (count % keys));
  };
  await Promise.all(Array.from({ length: IN_FLIGHT }, caller));
  agent.destroy();
  return (count * 1_000) / (performance.now() - beganMs);
}

/** @param nextColdKey - returns the first of `COLD_KEYS` keys that have not been used */
async function compare(
  services: readonly Started[][],
  way: Way,
  nextColdKey: () => number,
): Promise<string[]> {
  for (const { child } of services.flat()) child.send(way);
  for (const servers of services)
    for (const load of [LOADS[1]!, LOADS[3]!, LOADS[1]!]) await round(servers, load);
  const lines: string[] = [];
  for (const load of LOADS) {
    const rates = services.map((): number[] => []);
    for (let n = 0; n < ROUNDS; n++) {
      const firstKey = load.isCold ? nextColdKey() : 0;
      for (const [at, servers] of services.entries()) rates[at]?.push(await round(servers, load, firstKey));
    }
    const [ours = 0, ...theirs] = rates.map(median);
    const rounded = (rate: number): string => Math.round(rate).toLocaleString('en-US');
    const cells = theirs.map((rate) => `${rounded(rate)} (${(ours / rate).toFixed(1)})`);
    lines.push(
      `| ${load.name} | ${way} | ${services[0]?.length} | ${rounded(ours)} | ${cells.join(' | ')} |`,
    );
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

/** Lets many callers change one large document at once, while one more keeps changing other keys of the same worker. */
async function timeRush(pool: pg.Pool, { port }: Started): Promise<string> {
  const seats = Array.from({ length: RUSH.seats }, (_, n) => ({ seat: `seat-${n}`, price: 25, buyer: null }));
  const document = JSON.stringify({ count: 0, seats });
  const insert = `INSERT INTO evenkeel_documents (resource, key, data) VALUES ('counters', $1, $2)`;
  await pool.query(insert, [RUSH.key, document]);
  const agent = new Agent({ keepAlive: true, maxFreeSockets: RUSH.callers });
  const other = new Agent({ keepAlive: true });
  const all = (key: (n: number) => number, method: string): Promise<PromiseSettledResult<void>[]> =>
    Promise.allSettled(Array.from({ length: RUSH.callers }, (_, n) => ask(port, agent, method, key(n))));
  // The callers connect first, so that the wait for a connection is not measured.
  await all((n) => n, 'GET');
  await ask(port, other, 'GET', 0);
  const beganMs = performance.now();
  const rush = { tookMs: 0 };
  const answers = all(() => RUSH.key, 'POST').finally(() => (rush.tookMs = performance.now() - beganMs));
  let longestMs = 0;
  for (let n = 0; rush.tookMs === 0; n++) {
    const askedMs = performance.now();
    await ask(port, other, 'POST', n % KEYS).catch(() => {});
    longestMs = Math.max(longestMs, performance.now() - askedMs);
  }
  const stored = (await answers).filter(({ status }) => status === 'fulfilled').length;
  for (const each of [agent, other]) each.destroy();
  return (
    `Of ${RUSH.callers} callers who changed one document of ${Math.round(document.length / 1_000)} kB at once, ${stored} succeeded within ${Math.round(rush.tookMs)} ms. ` +
    `Meanwhile, a change of another key of that worker waited for ${Math.round(longestMs)} ms at most.`
  );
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
  const proxy = await start('proxy', String(postgres.port));
  const services = ROLES.map((): Started[] => []);
  const own = services[0]!;
  let coldRounds = 0;
  let rush = '';
  try {
    await createTables(pool);
    await pool.query('CREATE TABLE plain (key text PRIMARY KEY, data jsonb)');
    const rows = 'n, $1 FROM generate_series(0, $2) n';
    await pool.query(`INSERT INTO plain SELECT ${rows}`, [EMPTY, STORED_KEYS]);
    await pool.query(`INSERT INTO evenkeel_documents (resource, key, data) SELECT 'counters', ${rows}`, [
      EMPTY,
      STORED_KEYS,
    ]);
    await pool.query('VACUUM ANALYZE');
    const lines = [
      '| requests a second | database | processes | `postgresStore` | transaction (ratio) | one `UPDATE` (ratio) |',
      '| --- | --- | ---: | ---: | ---: | ---: |',
    ];
    for (const id of PROCESSES) {
      for (const [at, role] of ROLES.entries())
        services[at]?.push(
          await start(role, String(postgres.port), String(proxy.port), id, cluster.endpoints),
        );
      await untilBalanced(cluster, own.length);
      for (const way of WAYS)
        lines.push(...(await compare(services, way, () => KEYS + COLD_KEYS * coldRounds++)));
      if (own.length === 1) rush = await timeRush(pool, own[0]!);
    }
    const lateMs = Math.round(await timeAlarms(pool, own));
    return [
      ...lines,
      '',
      rush,
      `Beside ${STORED_ALARMS} stored alarms, the latest of ${TIMED_ALARMS} fired after ${lateMs} ms.`,
    ];
  } finally {
    for (const { child } of [proxy, ...services.flat()]) child.kill('SIGKILL');
    await pool.end();
    await Promise.all([cluster.stop(), postgres.remove()]);
  }
}

if (process.argv[1] === import.meta.filename) await serve(process.argv.slice(2));
