/**
 * The CPU that reports of load cost the Raft leader.
 *   npm run bench -- load-reports [--nodes 1] [--workers 20] [--shards 100000]
 * Every shard has traffic, with noise of ±20 %. A single node is the worst case: it decodes every frame itself.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import { parseArgs } from 'node:util';
import type * as Client from '../../src/client/index.ts';
import { Cluster, until } from '../../tests/support/processes/cluster.ts';
import { built } from '../support/built.ts';
import { cpuSeconds } from '../support/load.ts';

const PATIENCE_MS = 600_000;
const TRAFFIC_EVERY_MS = 5_000;
/** V8 collects the garbage of the step before within this time. */
const SETTLE_MS = 20_000;
const MEASURE_MS = 60_000;

const { AdminClient, joinCluster, shardOf } = await built<typeof Client>('src/client/index.js');
const { values } = parseArgs({
  options: {
    nodes: { type: 'string', default: '1' },
    workers: { type: 'string', default: '20' },
    shards: { type: 'string', default: '100000' },
  },
});
const shards = Number(values.shards);
const keys = new Map<number, string>();
for (let n = 0; keys.size < shards; n++) keys.set(shardOf(`k${n}`, shards), `k${n}`);

function addTraffic(workers: readonly Client.Worker[]): void {
  for (const worker of workers) {
    for (const { shard } of worker.shards())
      worker.addLoad('jobs', keys.get(shard) ?? '', (1e6 / (shard + 3)) * (0.8 + 0.4 * Math.random()));
  }
}

// On a busy machine, a lost lease or an election would add work that is not the subject here.
const flags = ['--lease-ms', '50s', '--expiry-ms', '60s', '--election-timeout-ms', '10s'];
const cluster = await Cluster.start({ nodes: Number(values.nodes), flags });
try {
  const connection = { endpoints: cluster.endpoints, timeoutMs: 60_000 };
  const admin = new AdminClient(connection);
  await admin.call('placement.policy.set', {
    maxConcurrentHandovers: 1_000,
    settleMs: 10_000,
    fenceTimeoutMs: 300_000,
  });
  const workers = await Promise.all(
    Array.from({ length: Number(values.workers) }, (_, n) =>
      joinCluster({ ...connection, id: `w${n}`, resources: { jobs: { shards } } }),
    ),
  );
  const isPlaced = async (): Promise<boolean> =>
    (await admin.call('placement.status')).level &&
    workers.reduce((sum, worker) => sum + worker.shards().length, 0) === shards;
  await until('every shard in its place', isPlaced, PATIENCE_MS);

  const measure = async (what: string, wait: () => Promise<unknown>): Promise<void> => {
    const pid = cluster.nodes[await cluster.leader()]?.child.pid ?? 0;
    const first = await admin.call('raft.status');
    const before = cpuSeconds(pid);
    const beganAtMs = performance.now();
    await wait();
    const forMs = performance.now() - beganAtMs;
    const percent = (100_000 * (cpuSeconds(pid) - before)) / forMs;
    const last = await admin.call('raft.status');
    const elections = last.term === first.term ? '' : ' (not valid: there was an election)';
    console.log(
      `${what}: ${percent.toFixed(2)} % of a core for ${Math.round(forMs / 1_000)} s, ${last.revision - first.revision} entries${elections}`,
    );
  };
  await sleep(SETTLE_MS);
  await measure('without reports', () => sleep(MEASURE_MS));
  setInterval(() => addTraffic(workers), TRAFFIC_EVERY_MS);
  const lastShard = { shard: `stream:jobs/${shards - 1}` };
  await measure('until the first loads are written', async () => {
    while ((await admin.call('shard.show', lastShard)).assignment.load === undefined) await sleep(1_000);
  });
  await sleep(SETTLE_MS);
  await measure('steady traffic', () => sleep(MEASURE_MS));
  const { load } = await admin.call('placement.levels', { by: 'load' });
  console.log(`shards with a load: ${load?.measuredShards} of ${shards}`);
} finally {
  await cluster.stop();
}
// The workers would wait for the nodes to come back.
process.exit();
