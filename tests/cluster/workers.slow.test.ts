import { spawn, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { request } from 'node:http';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { AdminClient, connectRouter, type Router } from '../../src/client/index.ts';
import { Cluster, until } from '../support/processes/cluster.ts';

const EXAMPLE = join(import.meta.dirname, '../../examples/counter');
const FLAGS = ['--heartbeat-ms', '500', '--lease-ms', '3500', '--expiry-ms', '4000', '--margin-ms', '300'];
const KEYS = Array.from({ length: 60 }, (_, i) => `key-${i}`);

// Each worker counts in its memory, so two owners of a shard would give one count twice.
describe('the counter service', () => {
  let cluster: Cluster;
  let admin: AdminClient;
  let router: Router;
  const started: { child: ChildProcess; output: string }[] = [];
  const workers = new Map<string, ChildProcess>();
  const epochs = new Map<number, { epoch: number; leader: string }>();
  let rounds = 0;

  function run(file: string, ...args: string[]) {
    const child = spawn(process.execPath, [join(EXAMPLE, file), ...args], {
      env: { ...process.env, EVENKEEL_ENDPOINTS: cluster.endpoints },
      stdio: ['ignore', 'pipe', 'inherit'],
    });
    const program = { child, output: '' };
    child.stdout.setEncoding('utf8').on('data', (text: string) => (program.output += text));
    started.push(program);
    return program;
  }

  async function startWorker(id: string) {
    const program = run('service.ts', id, join(cluster.directory, 'counters'));
    workers.set(id, program.child);
    await until(`a shard on ${id}`, async () => program.output.includes('owns shard'));
  }

  async function end(child: ChildProcess | undefined, signal: NodeJS.Signals) {
    child!.kill(signal);
    const [code] = await once(child!, 'exit');
    return code;
  }

  /** Each request has a connection of its own, which no worker can have closed as idle. */
  async function ask(method: 'GET' | 'POST', key: string) {
    const attempt = ({ address }: { address: string }, signal: AbortSignal) =>
      fetch(`${address}/${key}`, { method, signal, headers: { connection: 'close' } });
    const how = { idempotent: method === 'GET', timeoutMs: 60_000 };
    return Number(await (await router.send('counters', key, attempt, how)).text());
  }

  /** Reads every counter, and adds one. A read at a stopped worker waits there, and is repeated at the next owner. */
  async function countAll() {
    const counts = KEYS.map(async (key) => [await ask('GET', key), await ask('POST', key)]);
    expect(await Promise.all(counts)).toEqual(KEYS.map(() => [rounds, rounds + 1]));
    rounds++;
    for (const target of KEYS.flatMap((key) => router.route('counters', key) ?? [])) {
      const before = epochs.get(target.shard) ?? target;
      expect(target.epoch).toBeGreaterThanOrEqual(before.epoch + Number(before.leader !== target.leader));
      epochs.set(target.shard, target);
    }
  }

  const level = () =>
    until('a level cluster', async () => {
      const { placement } = await cluster.status();
      return placement.level && placement.movesInFlight === 0;
    });

  beforeAll(async () => {
    cluster = await Cluster.start({ flags: FLAGS });
    admin = new AdminClient({ endpoints: cluster.endpoints });
    await admin.call('placement.policy.set', { settleMs: 0 });
    await Promise.all(['w1', 'w2'].map(startWorker));
    router = await connectRouter({ endpoints: cluster.endpoints });
  }, 120_000);

  afterAll(async () => {
    for (const { child } of started) child.kill('SIGKILL');
    router?.close();
    admin?.close();
    await cluster.stop();
  });

  it('counts on while a worker joins, and after kill -9 of another', async () => {
    const joined = startWorker('w3');
    for (let i = 0; i < 5; i++) await countAll();
    await joined;
    await level();
    await end(workers.get('w1'), 'SIGKILL');
    await countAll();
    await startWorker('w1');
    await countAll();
  });

  it('refuses the requests that reached a worker while it was stopped past its lease', async () => {
    await level();
    const key = KEYS.find((each) => router.route('counters', each)?.leader === 'w2');
    const address = router.route('counters', key!)?.address;
    workers.get('w2')!.kill('SIGSTOP');
    // On a connection of its own: the worker closes idle ones as soon as it continues.
    const late = once(request(`${address}/${key}`, { method: 'POST', agent: false }).end(), 'response');
    await countAll();
    workers.get('w2')!.kill('SIGCONT');
    expect((await late)[0].resume().statusCode).toBe(421);
    await countAll();
  });

  it('counts on after kill -9 of the Raft leader', async () => {
    await cluster.killNode(await cluster.leader());
    await countAll();
    await level();
    await countAll();
  });

  it('fails no request of its client, and loses no count, while every worker restarts', async () => {
    const client = run('client.ts');
    await until('a first count', async () => client.output !== '');
    for (const [id, child] of [...workers]) {
      expect(await end(child, 'SIGTERM')).toBe(0);
      await startWorker(id);
    }
    expect(await end(client.child, 'SIGINT')).toBe(0);
    const lines = client.output.split('\n').slice(0, -1);
    expect(lines.map((line) => Number(line.split(' ')[1]))).toEqual(
      lines.map((_, i) => 1 + Math.floor(i / 50)),
    );
    await countAll();
  });

  it('never gave one epoch of a shard to two processes', () => {
    const owned = started.flatMap(({ output }) => [...new Set(output.match(/shard \d+ at epoch \d+/g))]);
    expect(owned.length).toBeGreaterThan(32);
    expect(new Set(owned).size).toBe(owned.length);
  });
});
