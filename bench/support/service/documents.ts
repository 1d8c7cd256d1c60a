/** The store on PostgreSQL behind `serve`, beside the two stateless services. */
import { once } from 'node:events';
import { Agent } from 'node:http';
import type pg from 'pg';
import { Cluster } from '../../../tests/support/processes/cluster.ts';
import { Postgres } from '../../../tests/support/processes/postgres.ts';
import { median } from '../load.ts';
import {
  ask,
  fillTables,
  LARGE_KEY,
  poolAt,
  start,
  untilBalanced,
  type Role,
  type Started,
  type Way,
} from './document-servers.ts';

const ROUNDS = 3;
const ROUND_MS = 1_000;
const IN_FLIGHT = 64;
const KEYS = 1_000;
/** A round on keys that are not loaded yet ends after this many requests. */
const COLD_KEYS = 3_000;
const STORED_ALARMS = 1_000_000;
const TIMED_ALARMS = 9;
/** The rush on one large document: its key, its callers, and its seats, which make it about 260 kB. */
const RUSH = { key: LARGE_KEY, callers: 800, seats: 6_000 };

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
    SELECT 'store', $1 || n, '{}', now() + $2::interval FROM generate_series(1, $3) n`;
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
  const insert = `INSERT INTO evenkeel_documents (resource, key, data) VALUES ('store', $1, $2)`;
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
    await fillTables(pool, STORED_KEYS);
    const lines = [
      '| requests a second | database | processes | `postgresStore` | transaction (ratio) | one `UPDATE` (ratio) |',
      '| --- | --- | ---: | ---: | ---: | ---: |',
    ];
    for (const id of PROCESSES) {
      for (const [at, role] of ROLES.entries())
        services[at]?.push(
          await start(role, String(postgres.port), String(proxy.port), id, cluster.endpoints),
        );
      await untilBalanced(cluster, 'store', own.length);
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
