/**
 * A polite client beside a flood of requests.
 *
 * What a flood against the leader of three nodes does to a polite client, which pauses 10 ms between writes, and how long a
 * revocation takes. Tokens over plain sockets, on Linux.
 *   npm run bench -- floods [--seconds 6] [--only sessions]
 */
import { fork } from 'node:child_process';
import { once } from 'node:events';
import { request } from 'node:http';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { parseArgs } from 'node:util';
import { Cluster, rpc } from '../../tests/support/processes/cluster.ts';
import { Line, verdictOf, type Login } from '../../tests/support/clients/raw-clients.ts';
import { cpuSeconds, percentile } from '../support/load.ts';

const { values } = parseArgs({
  options: { seconds: { type: 'string', default: '6' }, only: { type: 'string', default: '' } },
});
const seconds = Number(values.seconds);

/** Each flood with the attacker's role. `null`: it has no token. */
const FLOODS = [
  ['sessions', 'operate'],
  ['proposals', 'operate'],
  ['watches', 'view'],
  ['watches from the start', 'view'],
  ['registrations', 'broker:evil'],
  ['reports', 'broker:loud'],
  ['wrong tokens', null],
  ['half-open sockets', null],
  ['proposals', null],
] as const;

// With `accept`, the last flood meets only the limits of a cluster without access control.
const cluster = await Cluster.start({ flags: ['--auth', 'accept'] });
const call = <T>(method: string, params = {}): Promise<T> => rpc<T>(cluster.address(0), method, params);
const mint = (name: string, role: string): Promise<{ token: string }> =>
  call('security.token.create', { name, role });
const row = (...cells: (string | number)[]): void => console.log(`| ${cells.join(' | ')} |`);

/** Writes in a session for `seconds`, one write at a time. */
async function politely(
  line: Line,
  session: number,
  first: number,
): Promise<{ p50: number; p99: number; failed: string }> {
  const writes: (number | null)[] = [];
  for (const endMs = performance.now() + seconds * 1_000; performance.now() < endMs; await sleep(10)) {
    const n = first + writes.length;
    const sentMs = performance.now();
    const params = { name: 'polite', labels: { n: String(n) }, requestId: `${session}:${n}` };
    const said = await line.call('resource.alter', params);
    writes.push(verdictOf(said) === 'ok' ? performance.now() - sentMs : null);
  }
  const took = writes.filter((ms) => ms !== null).sort((a, b) => a - b);
  return {
    p50: percentile(took, 0.5),
    p99: percentile(took, 0.99),
    failed: `${writes.length - took.length} of ${writes.length}`,
  };
}

async function measure(flood: string, role: string | null, polite: Login): Promise<void> {
  const leader = await cluster.leader();
  const line = new Line(cluster.address(leader), '/rpc', polite);
  const { session, term } = (await line.call('session.open'))['result'] as { session: number; term: number };
  const calm = await politely(line, session, 1);
  const env = role === null ? {} : { EVENKEEL_TOKEN: (await mint(flood.replaceAll(' ', '-'), role)).token };
  const port = cluster.address(leader).split(':')[1] ?? '';
  const attacker = fork(
    join(import.meta.dirname, '../support/flood-attacker.ts'),
    [flood, port, values.seconds],
    {
      env,
    },
  );
  await once(attacker, 'message');
  const pid = cluster.nodes[leader]?.child.pid ?? 0;
  const before = cpuSeconds(pid);
  const [under, [got]] = await Promise.all([politely(line, session, 1e6), once(attacker, 'message')]);
  const cpu = (cpuSeconds(pid) - before) / seconds;
  line.socket.terminate();
  row(
    `${flood} (${role ?? 'no token'})`,
    ...(['p50', 'p99'] as const).map((at) => `${calm[at].toFixed(0)} → ${under[at].toFixed(0)}`),
    under.failed,
    (await cluster.status()).term - term,
    `${Math.round(100 * cpu)} %`,
    Object.entries(got as Record<string, number>)
      .map(([verdict, n]) => `${n} ${verdict}`)
      .join(', '),
  );
  await sleep(2_000);
}

/** Returns the time from sending a revocation until its connections of all surfaces on all nodes have closed, ms. */
async function revocation(name: string): Promise<number> {
  const login = await mint(name, 'view');
  const ends: Promise<unknown>[] = [];
  for (const address of cluster.endpoints.split(',')) {
    const headers = { authorization: `Bearer ${login.token}`, expect: '100-continue' };
    const admin = new Line(address, '/rpc', login);
    const broker = new Line(address, '/broker', login);
    const unfinished = request(`http://${address}/rpc`, { method: 'POST', headers });
    ends.push(admin.closed, broker.closed, once(unfinished, 'error'));
    await Promise.all([admin.call('watch'), broker.request('watch'), once(unfinished, 'continue')]);
  }
  const fromMs = performance.now();
  await Promise.all([call('security.token.revoke', { name }), ...ends]);
  return performance.now() - fromMs;
}

try {
  await cluster.leader();
  for (const name of ['polite', 'noisy']) await call('resource.create', { name, shards: 1 });
  const polite = await mint('polite', 'operate');
  const head = ['flood', 'p50, ms', 'p99, ms', 'failed', 'elections', "leader's CPU", 'the attacker got'];
  row(...head);
  row(...head.map(() => '---'));
  for (const [flood, role] of FLOODS) if (flood.includes(values.only)) await measure(flood, role, polite);
  const took: number[] = [];
  for (let n = 0; n < 10; n++) took.push(await revocation(`gone-${n}`));
  console.log(`\nslowest of ${took.length} revocations: ${Math.max(...took).toFixed(0)} ms`);
} finally {
  await cluster.stop();
}
