// The scenes of a service that keeps its state by key in a real Postgres, behind a pool of ten connections.
import { once } from 'node:events';
import { createServer, type AddressInfo } from 'node:net';
import { setTimeout as sleep } from 'node:timers/promises';
import pg from 'pg';
import { Agent, request } from 'undici';
import type * as Client from '../../../src/client/index.ts';
import { Cluster, until } from '../../../tests/support/processes/cluster.ts';
import { built } from '../built.ts';
import { Postgres } from '../../../tests/support/processes/postgres.ts';
import { Service, type WorkerProcess } from './service.ts';
import { REQUEST_MS, spawnProgram, type Options, type Result, type System } from './system.ts';

const { connectRouter } = await built<typeof Client>('src/client/index.js');

const STORE_KEYS = { pauses: 5_000, loadsHang: 240 };
const PAUSE_MS = 3_000;
/**
 * The most connections from the callers of a rollout to one worker. Without a limit, callers that fall behind open a
 * connection for each waiting request. That stalls their own process for seconds, which would count as a gap of the service.
 */
const ROLLOUT_CONNECTIONS = 64;
/** Ten connections need 30 s for these loads. Callers ask again after `retryMs`, until `limitMs` is over. */
const BACKLOG = { keys: 2_500, loadMs: 120, retryMs: 1_000, limitMs: 70_000 };
/** Releases that start closer together than this need no trial, ms. */
const WARM_UP_MS = 12_000;
/** A rollout stops an old worker once the new one has been ready for `MIN_READY_MS`. It gives up after `PROBE_MS`. */
const MIN_READY_MS = 15_000;
const PROBE_MS = 45_000;

/** A cluster, a database, and what the callers were told. */
interface Site {
  readonly system: System;
  readonly postgres: Postgres;
  ownerOf(key: string): string | undefined;
  /** Returns how many acknowledged requests the database lacks. */
  countLost(): Promise<number>;
}

async function startSite(keys: number, shards: number, dispatcher: Agent): Promise<Site> {
  const [cluster, postgres] = await Promise.all([Cluster.start(), Postgres.create()]);
  await cluster.leader();
  const { endpoints } = cluster;
  const database = new pg.Client({ host: '127.0.0.1', port: postgres.port, user: 'postgres' });
  await database.connect();
  await database.query('CREATE TABLE counts (key text PRIMARY KEY, epoch bigint, count integer)');
  // A broken release connects to this server, which never answers.
  const silent = createServer((socket) => socket.on('error', () => {})).listen(0, '127.0.0.1');
  await once(silent, 'listening');
  const router = await connectRouter({ endpoints, resources: ['counts'], onError: () => undefined });
  const acknowledged = new Map<string, number>();
  const unused = (): Promise<never> => Promise.reject(new Error('these scenes keep their nodes'));
  const system: System = {
    keys: Array.from({ length: keys }, (_, n) => `key-${n}`),
    async spawnWorker(settings) {
      const { port } = settings.fault === 'hangs' ? (silent.address() as AddressInfo) : postgres;
      return spawnProgram('store-worker.ts', { ...settings, endpoints, shards, port });
    },
    async request(key) {
      const { statusCode, body } = await router.send(
        'counts',
        key,
        ({ address }, signal) => request(`${address}/${key}`, { method: 'POST', signal, dispatcher }),
        { timeoutMs: REQUEST_MS },
      );
      const text = await body.text();
      if (statusCode !== 200) throw new Error(`status ${statusCode} ${text}`);
      acknowledged.set(key, (acknowledged.get(key) ?? 0) + 1);
      return text;
    },
    killControlPlane: unused,
    restartControlPlane: unused,
    async stop() {
      router.close();
      silent.close();
      await database.end();
      await Promise.all([cluster.stop(), postgres.remove()]);
    },
  };
  async function countLost(): Promise<number> {
    const { rows } = await database.query<{ key: string; count: number }>('SELECT key, count FROM counts');
    const stored = new Map(rows.map(({ key, count }) => [key, count]));
    return [...acknowledged].reduce((sum, [key, n]) => sum + Math.max(0, n - (stored.get(key) ?? 0)), 0);
  }
  return { system, postgres, countLost, ownerOf: (key) => router.route('counts', key)?.leader };
}

/** Resolves with whether the worker has stayed ready for long enough. */
async function passesProbe({ process }: WorkerProcess): Promise<boolean> {
  const endMs = performance.now() + PROBE_MS;
  let readySinceMs = Infinity;
  for (; performance.now() - readySinceMs < MIN_READY_MS; await sleep(100)) {
    const isReady = process.stdout.endsWith('\nready\n');
    readySinceMs = isReady ? Math.min(readySinceMs, performance.now()) : Infinity;
    if (performance.now() > endMs) return false;
  }
  return true;
}

/** Replaces one worker after the other while the new ones pass their probe. Returns how many it has replaced. */
async function rollOut(
  service: Service,
  fresh: readonly WorkerProcess[],
  onStop = () => {},
): Promise<number> {
  for (const [replaced, next] of fresh.entries()) {
    await service.join([next]);
    if (!(await passesProbe(next))) return replaced;
    onStop();
    await service.signalOldest('SIGTERM').exited;
  }
  return fresh.length;
}

/** Plays a rollout on a site of its own, once all keys are loaded. Then it stops all workers, and counts the lost changes. */
async function playRollout(
  scene: keyof typeof STORE_KEYS,
  { workers, shards, limitMs }: Options,
): Promise<Result> {
  const site = await startSite(STORE_KEYS[scene], shards, new Agent({ connections: ROLLOUT_CONNECTIONS }));
  const service = new Service(site.system, limitMs);
  try {
    const fault = scene === 'loadsHang' ? 'hangs' : undefined;
    const fresh = await service.prepare(workers, { release: 'v2', fault });
    await service.join(await service.prepare(workers));
    await sleep(WARM_UP_MS);
    // On a busy machine the first loads can outlast the warm-up. Their waits and failures are not those of the rollout.
    await until('an answer for every key', async () => service.servesAllKeys);
    let paused: Promise<void> | undefined;
    const pauseOnce = (): void => void (paused ??= site.postgres.pause(PAUSE_MS));
    let replaced = 0;
    const result = await service.watch(async () => {
      replaced = await rollOut(service, fresh, scene === 'pauses' ? pauseOnce : undefined);
      await paused;
      // Every key is asked for once more, so that its move counts.
      await sleep(WARM_UP_MS);
    });
    await service.stopInOrder();
    const note = `${replaced} of ${workers} workers replaced, ${await site.countLost()} changes lost`;
    return { ...result, note, fewestMoves: scene === 'pauses' ? STORE_KEYS.pauses : 0 };
  } finally {
    await service.stop();
  }
}

/** Kills one of two workers, and then asks for many of its keys at once, as its callers do when they reconnect. */
async function playBacklog({ shards, limitMs }: Options): Promise<Result> {
  const site = await startSite(0, shards, new Agent());
  const service = new Service(site.system, limitMs);
  try {
    await service.join(await service.prepare(2, { loadMs: BACKLOG.loadMs }));
    await sleep(WARM_UP_MS);
    const [killed] = service.members[0]!.ids;
    const all = Array.from({ length: 4 * BACKLOG.keys }, (_, n) => `key-${n}`);
    const keys = all.filter((key) => site.ownerOf(key) === killed).slice(0, BACKLOG.keys);
    service.signalOldest('SIGKILL');
    await until('the failover', async () => keys.every((key) => (site.ownerOf(key) ?? killed) !== killed));
    const beganAtMs = performance.now();
    const counts = { requests: 0, failed: 0, moves: 0, gapMs: 0 };
    const ask = async (key: string): Promise<void> => {
      for (; performance.now() - beganAtMs < BACKLOG.limitMs; await sleep(BACKLOG.retryMs)) {
        counts.requests++;
        if (await site.system.request(key).catch(() => null)) return void counts.moves++;
        counts.failed++;
      }
    };
    await Promise.race([Promise.all(keys.map(ask)), sleep(BACKLOG.limitMs)]);
    const note = `${counts.moves} of ${keys.length} keys served`;
    return { ...counts, gapMs: performance.now() - beganAtMs, fewestMoves: keys.length, note };
  } finally {
    await service.stop();
  }
}

export const STORE_SCENES: Readonly<Record<string, (options: Options) => Promise<Result>>> = {
  pauses: (options) => playRollout('pauses', options),
  'loads-hang': (options) => playRollout('loadsHang', options),
  backlog: playBacklog,
};
