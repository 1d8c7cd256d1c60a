/**
 * The CPU time of `route` and `owns` for a short key.
 *   npm run bench -- lookup [--shards 1024]
 */
import { parseArgs } from 'node:util';
import type * as Client from '../../src/client/index.ts';
import { Cluster, until } from '../../tests/support/processes/cluster.ts';
import { built } from '../support/built.ts';

const KEYS = Array.from({ length: 10_000 }, (_, i) => `customer-${i}`);
const ROUNDS = 101;

const { connectRouter, joinCluster } = await built<typeof Client>('src/client/index.js');
const shards = Number(parseArgs({ options: { shards: { type: 'string', default: '1024' } } }).values.shards);

/** Returns the median of the rounds. Between them, the worker renews its lease. */
async function nanosecondsOf(lookUp: (key: string) => object | null): Promise<number> {
  const times: number[] = [];
  for (let round = 0; round < ROUNDS; round++) {
    const before = process.cpuUsage();
    for (const key of KEYS) if (lookUp(key) === null) throw new Error(`${key} has no owner`);
    const { user, system } = process.cpuUsage(before);
    times.push(((user + system) * 1_000) / KEYS.length);
    await new Promise(setImmediate);
  }
  return Math.round(times.sort((a, b) => a - b)[ROUNDS >> 1] ?? NaN);
}

const cluster = await Cluster.start({ nodes: 1 });
try {
  const { endpoints } = cluster;
  const worker = await joinCluster({ endpoints, id: 'w1', resources: { jobs: { shards } } });
  await until('all shards', async () => worker.shards().length === shards);
  const router = await connectRouter({ endpoints, resources: ['jobs'] });
  const routeNs = await nanosecondsOf((key) => router.route('jobs', key));
  const ownsNs = await nanosecondsOf((key) => worker.owns('jobs', key));
  console.log({ shards, routeNs, ownsNs });
  router.close();
  await worker.close();
} finally {
  await cluster.stop();
}
