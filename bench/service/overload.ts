/**
 * What a large service costs a small one beside it, while each node has only a part of a core.
 *   npm run bench -- overload [--cores 0.1] [--limit turns|quota] [--workers 200] [--shards 20000] [--routers 50]
 *     [--release DIR] [--scenes reconnect,routers,deploy,delete]
 * The large service always starts first. In `reconnect` all its connections are cut at once. In `delete` it stops, and its
 * resource is deleted.
 */
import { fork } from 'node:child_process';
import { subscribe } from 'node:diagnostics_channel';
import { once } from 'node:events';
import type { Socket } from 'node:net';
import { join, resolve } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { pathToFileURL } from 'node:url';
import { parseArgs } from 'node:util';
import type * as Client from '../../src/client/index.ts';
import { Cluster, until } from '../../tests/support/processes/cluster.ts';
import { Fleet } from '../support/fleet.ts';
import type { NeighbourOptions, NeighbourReport } from '../support/neighbour.ts';

/** A lease that a scene has cost ends within this time, ms. */
const AFTERMATH_MS = 5_000;
const DEPLOY_BATCH = 50;

const { values } = parseArgs({
  options: {
    cores: { type: 'string', default: '0.1' },
    limit: { type: 'string', default: 'turns' },
    workers: { type: 'string', default: '200' },
    shards: { type: 'string', default: '20000' },
    routers: { type: 'string', default: '50' },
    scenes: { type: 'string', default: 'reconnect,routers,deploy,delete' },
    'limit-s': { type: 'string', default: '300' },
    release: { type: 'string', default: join(import.meta.dirname, '..', '..') },
  },
});
const workers = Number(values.workers);
const limitMs = Number(values['limit-s']) * 1_000;
const dist = resolve(values.release, 'dist', 'src');
const clientPath = join(dist, 'client', 'index.js');
const client = (await import(pathToFileURL(clientPath).href)) as typeof Client;

const sockets: Socket[] = [];
subscribe('net.client.socket', (message) => void sockets.push((message as { socket: Socket }).socket));

const cluster = await Cluster.start({ main: join(dist, 'main.js') });
const { endpoints } = cluster;
const options: NeighbourOptions = {
  client: clientPath,
  endpoints,
  pids: cluster.nodes.flatMap((node) => node?.child.pid ?? []),
  cores: Number(values.cores),
  limit: values.limit === 'quota' ? 'quota' : 'turns',
};
const neighbour = fork(join(import.meta.dirname, '..', 'support', 'neighbour.ts'), [JSON.stringify(options)]);
const fleet = new Fleet(client, endpoints, Number(values.shards));

const SCENES: Readonly<Record<string, () => Promise<unknown>>> = {
  start: () => fleet.start(workers),
  async reconnect() {
    for (const socket of sockets.splice(0)) socket.destroy();
    await sleep(AFTERMATH_MS);
  },
  async routers() {
    const connect = () => client.connectRouter({ endpoints, resources: ['jobs'], timeoutMs: limitMs });
    const routers = await Promise.all(Array.from({ length: Number(values.routers) }, connect));
    for (const router of routers) router.close();
  },
  async deploy() {
    for (let left = workers; left > 0; left -= DEPLOY_BATCH) {
      await fleet.start(Math.min(left, DEPLOY_BATCH));
      await fleet.stopOldest(Math.min(left, DEPLOY_BATCH));
    }
  },
  async delete() {
    await fleet.stopOldest(workers);
    const admin = new client.AdminClient({ endpoints, timeoutMs: limitMs });
    await admin.call('resource.delete', { kind: 'stream', name: 'jobs' });
    admin.close();
  },
};

function elections(): number {
  return cluster.nodes.flatMap(
    (node) => `${node?.stdout}${node?.stderr}`.match(/"this node is the leader"/g) ?? [],
  ).length;
}

async function play(scene: string): Promise<void> {
  const before = { atMs: performance.now(), starts: fleet.starts, elections: elections() };
  const elapsedMs = (): number => performance.now() - before.atMs;
  let outcome: string | undefined;
  SCENES[scene]!().then(
    () => (outcome = 'done'),
    (error: unknown) => (outcome = `failed (${String(error)})`),
  );
  const hasEnded = (): boolean => outcome !== undefined && (scene === 'delete' || fleet.isLevel);
  await until('the end of the scene', async () => hasEnded() || elapsedMs() > limitMs, Infinity);
  const time = `${hasEnded() ? outcome : 'not done'} after ${(elapsedMs() / 1_000).toFixed(0)} s`;
  await sleep(AFTERMATH_MS);
  neighbour.send('report');
  const [{ lostShards, slowestHeartbeatMs }] = (await once(neighbour, 'message')) as [NeighbourReport];
  console.log(
    `${scene}: ${time}; ${fleet.starts - before.starts} shards started; ${elections() - before.elections} elections; the neighbour lost ${lostShards} shards; its slowest heartbeat took ${slowestHeartbeatMs.toFixed(0)} ms`,
  );
}

try {
  await once(neighbour, 'message');
  for (const scene of [
    'start',
    ...values.scenes.split(',').filter((name) => name !== 'start' && name in SCENES),
  ])
    await play(scene);
} finally {
  neighbour.disconnect();
  await once(neighbour, 'exit');
  await cluster.stop();
}
// The workers would wait for the nodes to come back.
process.exit();
