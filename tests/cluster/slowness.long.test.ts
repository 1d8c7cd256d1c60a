// Health names what is slow within a minute, and names nobody if all share the trouble.
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { createServer } from 'node:http';
import { availableParallelism } from 'node:os';
import { setTimeout as sleep } from 'node:timers/promises';
import { expect, it, onTestFinished } from 'vitest';
import { AdminClient, joinCluster, startBroker } from '../../src/client/index.ts';
import { MemoryStorage } from '../support/fakes/memory-storage.ts';
import { Cluster, until } from '../support/processes/cluster.ts';
import { needs } from '../support/processes/installed.ts';
import { LogHosts, Writers } from '../support/processes/log-broker.ts';

const MINUTE_MS = 60_000;
/** Longer than the nodes remember a wait. */
const WATCHED_MS = 40_000;

async function startCluster() {
  const cluster = await Cluster.start({ nodes: 1, flags: ['--expiry-ms', '120000', '--lease-ms', '100000'] });
  const admin = new AdminClient({ endpoints: cluster.endpoints });
  onTestFinished(() => (admin.close(), cluster.stop()));
  await admin.call('placement.policy.set', { settleMs: 500 });
  return { cluster, admin };
}

/** Returns each finding of the two notes as `code broker`, and checks that they fail nothing. */
async function named(admin: AdminClient): Promise<string[]> {
  const { checks } = await admin.call('cluster.health');
  const notes = checks.filter(({ name }) => name === 'followers' || name === 'outliers');
  for (const note of notes) expect(note).toMatchObject({ ok: true, note: true });
  return notes.flatMap(({ findings }) => findings.map(({ code, fields }) => `${code} ${fields.broker}`));
}

const untilNamed = (admin: AdminClient, wanted: string[]) =>
  expect.poll(() => named(admin), { timeout: MINUTE_MS, interval: 500 }).toEqual(wanted);

async function expectNobodyNamed(admin: AdminClient): Promise<void> {
  for (const endMs = Date.now() + WATCHED_MS; Date.now() < endMs; await sleep(500))
    expect(await named(admin)).toEqual([]);
}

/** Repeats the work, in several loops at once, until the returned function is called or the test ends. */
function repeat(loops: number, work: (n: number) => Promise<unknown>): () => Promise<unknown> {
  const over = new AbortController();
  let n = 0;
  const running = Array.from({ length: loops }, async () => {
    while (!over.signal.aborted) await work(n++).catch(() => sleep(20));
  });
  const stop = () => (over.abort(), Promise.all(running));
  onTestFinished(stop);
  return stop;
}

/** Keeps every core busy twice over, until the returned function is called. */
function overloadCores(): () => void {
  const burners = Array.from({ length: 2 * availableParallelism() }, () =>
    spawn(process.execPath, ['-e', 'for (;;);']),
  );
  const stop = () => burners.forEach((burner) => burner.kill('SIGKILL'));
  onTestFinished(stop);
  return stop;
}

class SlowStorage extends MemoryStorage {
  syncMs = 0;

  override async create(id) {
    const log = await super.create(id);
    return { ...log, sync: () => sleep(this.syncMs).then(() => log.sync()) };
  }
}

it('a slow follower on the kit is named, but nobody while all disks are slow', async () => {
  const { cluster, admin } = await startCluster();
  const storages = [1, 2, 3].map(() => new SlowStorage());
  const options = { clusterId: cluster.clusterId, endpoints: cluster.endpoints };
  const brokers = await Promise.all(
    storages.map((storage, n) => startBroker({ ...options, id: `b${n + 1}`, storage })),
  );
  onTestFinished(() => Promise.all(brokers.map((broker) => broker.close({ timeoutMs: 0 }))));
  await cluster.cli('stream', 'create', 's', '--shards', '6', '--wait');
  repeat(24, async (n) => {
    const broker = brokers[n % 3];
    await broker.append(broker.shards()[n % 2].shard, [Buffer.from('a record')]);
  });

  for (const storage of storages) storage.syncMs = 300;
  await expectNobodyNamed(admin);
  [storages[0].syncMs, storages[1].syncMs, storages[2].syncMs] = [5, 5, 700];
  await untilNamed(admin, ['follower_slow b3']);

  expect((await cluster.cli('broker', 'list', '-o', 'wide')).stdout).toMatch(
    /APPEND WAIT[^]*^b3 .* slow .* (\d{3} ms|\d\.\d s) /m,
  );
  expect((await cluster.cli('broker', 'show', 'b3')).stdout).toMatch(
    /^appends wait .* for it, and \d+ ms for other followers$/m,
  );
  const scraped = await (await fetch(`http://${cluster.address(0)}/metrics`)).text();
  expect(scraped.match(/^evenkeel_broker_follower_slow\{broker="(\w+)".* 1$/gm)).toEqual([
    expect.stringContaining('b3'),
  ]);
  const waited = brokers[0]
    .metrics()
    .filter(({ name }) => name === 'evenkeel_replica_follower_wait_seconds_total');
  expect(new Set(waited.map(({ labels }) => labels.follower))).toEqual(new Set(['b2', 'b3']));

  storages[2].syncMs = 5;
  await untilNamed(admin, []);
}, 300_000);

it('a slow follower under manageCopies is named, but nobody on an overloaded machine', async (context) => {
  needs(context, 'python3');
  const hosts = await LogHosts.start();
  onTestFinished(() => hosts.stop());
  await hosts.createStream(['h1', 'h3', 'h5'], 6);
  const writers = new Writers(hosts);
  onTestFinished(() => writers.stop());

  const endOverload = overloadCores();
  const endRush = repeat(64, (n) => hosts.append(hosts.keys[n % 6], 'a record'));
  await expectNobodyNamed(hosts.admin);
  endOverload();
  await endRush();

  // The engine of h5 runs for a moment in each 600 ms, as under a tight limit of CPU.
  const engine = hosts.brokerOf('h5');
  repeat(1, async () => {
    process.kill(engine, 'SIGSTOP');
    await sleep(600);
    process.kill(engine, 'SIGCONT');
    await sleep(20);
  });
  await untilNamed(hosts.admin, ['follower_slow h5']);
}, 300_000);

it('a slow worker and a failing one are named, but none for long streamed answers or on an overloaded machine', async () => {
  const { cluster, admin } = await startCluster();
  const routes = {
    sound: (response) => response.end('ok'),
    streaming: (response) => response.write('the first part', () => setTimeout(() => response.end(), 2_000)),
    slow: (response) => setTimeout(() => response.end('ok'), 2_000),
    failing: (response, n) => response.writeHead(n % 2 === 0 ? 500 : 200).end(),
  };
  const manner = [routes.sound, routes.streaming, routes.sound];
  const workers = [];
  for (const at of manner.keys()) {
    let n = 0;
    const server = createServer((_, response) => manner[at](response, n++)).listen(0, '127.0.0.1');
    await once(server, 'listening');
    const address = `http://127.0.0.1:${server.address().port}`;
    const resources = { visits: { shards: 6 } };
    const worker = await joinCluster({ id: `w${at + 1}`, endpoints: cluster.endpoints, address, resources });
    worker.serve(server, { resource: 'visits', key: ({ url }) => url });
    onTestFinished(() => worker.close().then(() => void server.close()));
    workers.push({ worker, address });
  }
  await until('even shares', async () => workers.every(({ worker }) => worker.shards().length === 2));
  repeat(32, async (n) => (await fetch(`${workers[n % 3].address}/${n}`)).text());

  const endOverload = overloadCores();
  await expectNobodyNamed(admin);
  endOverload();
  manner.splice(1, 2, routes.slow, routes.failing);
  await untilNamed(admin, ['worker_slow w2', 'worker_fails_more w3']);

  expect((await cluster.cli('broker', 'show', 'w2')).stdout).toMatch(
    /^it takes .* to answer, where its peers take /m,
  );
  const total = (at: number, name: string) =>
    workers[at].worker.metrics().find((metric) => metric.name === `evenkeel_worker_${name}_total`).value;
  expect([0, 1, 2].map((at) => total(at, 'request_failures') > 0)).toEqual([false, false, true]);
  expect(total(1, 'request_duration_seconds')).toBeGreaterThan(10);
}, 300_000);
