import { request } from 'undici';
import type * as Client from '../../../src/client/index.ts';
import { Cluster } from '../../../tests/support/processes/cluster.ts';
import { built } from '../built.ts';
import { keysOf, REQUEST_MS, spawnProgram, type System } from './system.ts';

const { connectRouter, shardOf } = await built<typeof Client>('src/client/index.js');

export async function killNodes(cluster: Cluster): Promise<void> {
  await Promise.all(cluster.nodes.map((_, node) => cluster.killNode(node)));
}

export async function restartNodes(cluster: Cluster): Promise<void> {
  await Promise.all(cluster.nodes.map((_, node) => cluster.startNode(node)));
}

/** Starts three nodes and a router. The first worker creates the resource. */
export async function startEvenkeel(
  resource: { shards: number; exclusive?: false },
  { hasFaults = false } = {},
): Promise<System> {
  const cluster = await Cluster.start();
  await cluster.leader();
  const { endpoints } = cluster;
  const router = await connectRouter({ endpoints, resources: ['jobs'], onError: () => undefined });
  return {
    keys: keysOf(resource.shards, (key) => shardOf(key, resource.shards)),
    spawnWorker: async (settings) =>
      spawnProgram('evenkeel-worker.ts', { ...settings, endpoints, resource, hasFaults }),
    async request(key) {
      const { statusCode, body } = await router.send(
        'jobs',
        key,
        ({ address }, signal) => request(`${address}/${key}`, { signal }),
        { idempotent: true, timeoutMs: REQUEST_MS },
      );
      const text = await body.text();
      if (statusCode !== 200) throw new Error(text);
      return text;
    },
    killControlPlane: () => killNodes(cluster),
    restartControlPlane: () => restartNodes(cluster),
    killLeader: async () => cluster.killNode(await cluster.leader()),
    async stop() {
      router.close();
      await cluster.stop();
    },
  };
}
