/** What a change costs through calls by key, beside `serve` and a stateless `UPDATE`. */
import { Agent } from 'node:http';
import { setTimeout as sleep } from 'node:timers/promises';
import { shardOf } from 'evenkeel/client';
import { Cluster, rpc } from '../../../tests/support/processes/cluster.ts';
import { Postgres } from '../../../tests/support/processes/postgres.ts';
import { cpuSeconds, median } from '../load.ts';
import {
  ask,
  fillTables,
  poolAt,
  SHARDS,
  start,
  untilBalanced,
  type Role,
  type Started,
} from './document-servers.ts';

const ROLES: readonly Role[] = ['calls', 'store', 'update'];
const WORKERS = [2, 4];
const IN_FLIGHT = [64, 256];
const KEYS = 1_000;
const ROUNDS = 5;
const ROUND_CHANGES = 8_000;
/** V8 needs about so many requests in each process to compile its hot code. */
const WARM_UP_CHANGES = 6_000;
const RUSH = { calls: 150, turnMs: 40 };

interface Round {
  readonly perSecond: number;
  /** The CPU time of a change, µs. */
  readonly inServices: number;
  readonly inDatabase: number;
}

/** Returns a function that tells the CPU seconds that these processes have used since. One that has ended counts as idle. */
function watchCpu(pids: readonly number[]): () => number {
  const read = (pid: number): number => {
    try {
      return cpuSeconds(pid);
    } catch {
      return NaN;
    }
  };
  const before = pids.map(read);
  return () => pids.reduce((sum, pid, at) => sum + (read(pid) - before[at]! || 0), 0);
}

/** Each caller stays with one server, and its keys are spread over all owners. */
async function round(
  servers: readonly Started[],
  postgres: Postgres,
  inFlight: number,
  changes: number,
): Promise<Round> {
  const agent = new Agent({ keepAlive: true });
  const callers = Array.from({ length: inFlight }, (_, n) => servers[n % servers.length]!.port);
  // The callers connect first, so that the wait for a connection is not measured.
  await Promise.all(callers.map((port, n) => ask(port, agent, 'POST', n)));
  const [services, database] = [watchCpu(servers.map(({ child }) => child.pid!)), watchCpu(postgres.pids())];
  const beganMs = performance.now();
  let sent = 0;
  await Promise.all(
    callers.map(async (port) => {
      while (sent < changes) await ask(port, agent, 'POST', sent++ % KEYS);
    }),
  );
  const perSecond = (changes * 1_000) / (performance.now() - beganMs);
  agent.destroy();
  return { perSecond, inServices: (services() * 1e6) / changes, inDatabase: (database() * 1e6) / changes };
}

async function compare(
  services: readonly Started[][],
  postgres: Postgres,
  inFlight: number,
): Promise<string> {
  const rounds = services.map((): Round[] => []);
  for (let n = 0; n < ROUNDS; n++)
    for (const [at, servers] of services.entries())
      rounds[at]!.push(await round(servers, postgres, inFlight, ROUND_CHANGES));
  const [calls = [], , update = []] = rounds;
  const whole = (all: readonly Round[], of: (round: Round) => number): string =>
    Math.round(median(all.map(of))).toLocaleString('en-US');
  const ratio = (field: keyof Round): string =>
    median(calls.map((own, n) => own[field] / update[n]![field])).toFixed(2);
  const cells = rounds.map(
    (all) =>
      `${whole(all, (each) => each.perSecond)}; ${whole(all, (each) => each.inServices + each.inDatabase)} (${whole(all, (each) => each.inDatabase)})`,
  );
  return `| ${services[0]!.length} | ${inFlight} | ${cells.join(' | ')} | ${ratio('perSecond')} | ${ratio('inDatabase')} |`;
}

/** Sends many calls at once through one worker to a key of another, whose event loop is slow. */
async function timeRush(cluster: Cluster, workers: readonly Started[]): Promise<string> {
  const shard = `stream:calls/${shardOf('0', SHARDS)}`;
  const { assignment } = await rpc<{ assignment: { leader: string } }>(cluster.address(0), 'shard.show', {
    shard,
  });
  const at = Number(assignment.leader.at(-1));
  const [owner, { port }] = [workers[at]!, workers[(at + 1) % workers.length]!];
  const agent = new Agent({ keepAlive: true });
  const all = (): Promise<unknown> =>
    Promise.all(Array.from({ length: RUSH.calls }, () => ask(port, agent, 'POST', 0)));
  await all();
  owner.child.send({ turnMs: RUSH.turnMs });
  await sleep(10 * RUSH.turnMs);
  const beganMs = performance.now();
  await all();
  const tookMs = Math.round(performance.now() - beganMs);
  agent.destroy();
  return `A rush of ${RUSH.calls} calls to an owner whose turns of the event loop last ${RUSH.turnMs} ms took ${tookMs} ms.`;
}

/** Returns the lines of a table. */
export async function measureCalls(): Promise<string[]> {
  const [cluster, postgres] = [
    await Cluster.start({ nodes: 1 }),
    await Postgres.create(['max_connections=200']),
  ];
  const pool = poolAt(postgres.port);
  const services = ROLES.map((): Started[] => []);
  const lines = [
    '| processes | in flight | calls | `serve` | one `UPDATE` | rate of calls to `UPDATE` | their CPU in the database |',
    '| ---: | ---: | ---: | ---: | ---: | ---: | ---: |',
  ];
  try {
    await fillTables(pool, KEYS);
    for (const workers of WORKERS) {
      for (const [at, role] of ROLES.entries()) {
        const servers = services[at]!;
        while (servers.length < workers)
          servers.push(await start(role, String(postgres.port), '', `w${servers.length}`, cluster.endpoints));
        if (role !== 'update') await untilBalanced(cluster, role, workers);
        await round(servers, postgres, IN_FLIGHT[0]!, workers * WARM_UP_CHANGES);
      }
      for (const inFlight of IN_FLIGHT) lines.push(await compare(services, postgres, inFlight));
    }
    return [...lines, '', await timeRush(cluster, services[0]!)];
  } finally {
    for (const { child } of services.flat()) child.kill('SIGKILL');
    await pool.end();
    await Promise.all([cluster.stop(), postgres.remove()]);
  }
}
