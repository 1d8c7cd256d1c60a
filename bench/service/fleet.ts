/**
 * Many workers and routers on one resource: how long they take to start, and the memory of a router.
 *   npm run bench -- fleet [--workers 1000] [--routers 500] [--shards 100000]
 * The three nodes are processes of their own. All workers and routers share this one.
 */
import { parseArgs } from 'node:util';
import type * as Client from '../../src/client/index.ts';
import { Cluster, until } from '../../tests/support/processes/cluster.ts';
import { built } from '../support/built.ts';

const AT_ONCE = 50;
const PATIENCE_MS = 1_800_000;

const { connectRouter, joinCluster, shardOf } = await built<typeof Client>('src/client/index.js');
const { values } = parseArgs({
  options: {
    workers: { type: 'string', default: '1000' },
    routers: { type: 'string', default: '500' },
    shards: { type: 'string', default: '100000' },
  },
});
const size = {
  workers: Number(values.workers),
  routers: Number(values.routers),
  shards: Number(values.shards),
};

async function startAll<T>(count: number, start: (n: number) => Promise<T>): Promise<T[]> {
  const started: T[] = [];
  while (started.length < count) {
    const length = Math.min(AT_ONCE, count - started.length);
    started.push(...(await Promise.all(Array.from({ length }, (_, n) => start(started.length + n)))));
  }
  return started;
}

/** Lost leases and other errors. */
let errors = 0;

async function timed<T>(what: string, work: () => Promise<T>): Promise<T> {
  const beganAtMs = performance.now();
  errors = 0;
  const result = await work();
  console.log(`${what}: ${Math.round(performance.now() - beganAtMs)} ms, ${errors} errors`);
  return result;
}

function heapBytes(): number {
  globalThis.gc?.();
  return process.memoryUsage().heapUsed;
}

const cluster = await Cluster.start();
try {
  console.log(size);
  const connection = { endpoints: cluster.endpoints, timeoutMs: 60_000 };
  const onError = (): void => void errors++;
  const resources = { jobs: { shards: size.shards } };
  const workers = await timed('all workers have joined', () =>
    startAll(size.workers, (n) => joinCluster({ ...connection, id: `w${n}`, resources, onError })),
  );
  const least = Math.floor(size.shards / size.workers);
  const isLevel = async (): Promise<boolean> => workers.every((worker) => worker.shards().length >= least);
  await timed('each owns its share', () => until('equal shares', isLevel, PATIENCE_MS));

  const before = heapBytes();
  const routers = await timed('all routers have their routes', () =>
    startAll(size.routers, () => connectRouter({ ...connection, resources: ['jobs'], onError })),
  );
  console.log(`memory of a router: ${((heapBytes() - before) / size.routers / 2 ** 20).toFixed(2)} MiB`);

  const leaving = workers.pop() as Client.Worker;
  const unseen = new Set(leaving.shards().map(({ shard }) => shard));
  const keys: string[] = [];
  for (let n = 0; unseen.size > 0; n++) if (unseen.delete(shardOf(`k${n}`, size.shards))) keys.push(`k${n}`);
  const knows = (router: Client.Router): boolean =>
    keys.every((key) => (router.route('jobs', key)?.leader ?? leaving.id) !== leaving.id);
  await timed(
    `a worker leaves, and every router knows the new owners of its ${keys.length} shards`,
    async () => {
      await leaving.close();
      await until('new routes', async () => routers.every(knows), PATIENCE_MS);
    },
  );
} finally {
  await cluster.stop();
}
// The workers would wait for the nodes to come back.
process.exit();
