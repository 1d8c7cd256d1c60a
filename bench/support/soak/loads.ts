/** The traffic of the soak: admin writes, appends, and workers, watchers and streams that come and go. */
import { setTimeout as sleep } from 'node:timers/promises';
import type * as Watch from '../../../src/client/admin/admin-watch.ts';
import type * as Client from '../../../src/client/index.ts';
import { Watcher } from '../../../tests/support/clients/watcher.ts';
import { until } from '../../../tests/support/processes/cluster.ts';
import { built } from '../built.ts';
import { Fleet } from '../fleet.ts';
import { DataLine } from '../streams/data-line.ts';
import { recordOf } from '../streams/producers.ts';
import type { LoadPlan } from './paced-load.ts';
import type { Servers } from './servers.ts';

/** Labels this large make a node take a snapshot within about 11 minutes, so each window of a full run has a whole tooth. */
const LABEL_BYTES = 3_900;
const RECORD_BYTES = 1_024;
const RECORDS_PER_APPEND = 8;
const STEADY_SHARDS = 6;
const PASSING_SHARDS = 3;
const STREAM_LIFE_MS = 10_000;
const WORKERS = 4;
const WORKER_SHARDS = 24;
const WATCH_MS = 3_000;
const WAIT_MS = 30_000;

const client = await built<typeof Client>('src/client/index.js');

/** Rejects if the shard's leader does not acknowledge the records. */
type Append = (shard: string, n: number) => Promise<true>;

function appenderOf({ cluster, all }: Servers): Append {
  const watcher = new Watcher(cluster.endpoints.split(','));
  const brokers = all.filter(({ kind }) => kind === 'broker');
  const lines = new Map(brokers.map(({ id, address }) => [id, new DataLine(address)]));
  return async (shard, n) => {
    const records = Array.from({ length: RECORDS_PER_APPEND }, (_, i) =>
      recordOf(n * RECORDS_PER_APPEND + i, RECORD_BYTES),
    );
    const line = lines.get(watcher.rows.get(shard)?.leader ?? '');
    if (!(await line?.request('append', { shard, records }))) throw new Error(`${shard} refused an append`);
    return true;
  };
}

/** Creates a stream, and waits until each of its shards has taken an append. */
async function openStream(
  admin: Client.AdminClient,
  append: Append,
  name: string,
  shards: number,
): Promise<void> {
  await admin.call('resource.create', { name, shards, replicationFactor: 3 });
  for (let n = 0; n < shards; n++)
    await until(`an append to ${name}`, () => append(`stream:${name}/${n}`, n), WAIT_MS);
}

/** One client makes all writes, because each further client would leave a session in the state until that table is full. */
function writes(admin: Client.AdminClient): LoadPlan {
  return {
    name: 'admin writes',
    text: `a stream gets a new label of ${LABEL_BYTES} bytes`,
    everyMs: 40,
    maxRunning: 16,
    step: (n) => admin.call('resource.alter', { name: 'steady', labels: { n: recordOf(n, LABEL_BYTES) } }),
  };
}

function appends(append: Append): LoadPlan {
  return {
    name: 'appends',
    text: `one of ${STEADY_SHARDS} shards with three copies gets ${RECORDS_PER_APPEND} records of ${RECORD_BYTES} bytes`,
    everyMs: 40,
    maxRunning: 16,
    step: (n) => append(`stream:steady/${n % STEADY_SHARDS}`, n),
  };
}

function workers(fleet: Fleet): LoadPlan {
  return {
    name: 'workers',
    text: `a worker with a new id replaces the oldest of ${WORKERS}, which share ${WORKER_SHARDS} shards`,
    everyMs: 5_000,
    maxRunning: 1,
    async step() {
      await fleet.start(1);
      await fleet.stopOldest(1);
      await until('balanced workers', async () => fleet.isLevel, WAIT_MS);
    },
  };
}

async function watchChanges(endpoint: string): Promise<void> {
  let changes = 0;
  const { AdminWatch } = await built<typeof Watch>('src/client/admin/admin-watch.js');
  const watch = new AdminWatch({
    endpoints: [endpoint],
    onNotification: ({ method }) => void (method === 'watch.changes' && changes++),
  });
  await Promise.all([watch.run(), sleep(WATCH_MS).then(() => watch.stop())]);
  if (changes === 0) throw new Error(`a watch of ${endpoint} saw no change`);
}

async function watchRoutes(endpoint: string): Promise<void> {
  const router = await client.connectRouter({ endpoints: [endpoint], resources: ['jobs'] });
  await sleep(WATCH_MS);
  router.close();
}

function watchers(endpoints: readonly string[]): LoadPlan {
  return {
    name: 'watchers',
    text: `an admin watch and a router follow the next node for ${WATCH_MS / 1_000} s`,
    everyMs: 1_000,
    maxRunning: 8,
    step: (n) =>
      Promise.all([watchChanges, watchRoutes].map((watch) => watch(endpoints[n % endpoints.length]!))),
  };
}

function streams(admin: Client.AdminClient, append: Append): LoadPlan {
  return {
    name: 'streams',
    text: `a new stream of ${PASSING_SHARDS} shards with three copies gets records, and is deleted after ${STREAM_LIFE_MS / 1_000} s`,
    everyMs: 5_000,
    maxRunning: 6,
    async step(n) {
      const name = `passing-${n}`;
      try {
        await openStream(admin, append, name, PASSING_SHARDS);
        await sleep(STREAM_LIFE_MS);
      } finally {
        // A stream that stayed after a failed step would look like a leak.
        await admin.call('resource.delete', { name });
      }
    },
  };
}

/** Creates the stream and the workers that the loads begin with, and returns the loads. */
export async function planLoads(servers: Servers): Promise<LoadPlan[]> {
  const { endpoints } = servers.cluster;
  const admin = new client.AdminClient({ endpoints });
  const append = appenderOf(servers);
  await openStream(admin, append, 'steady', STEADY_SHARDS);
  const fleet = new Fleet(client, endpoints, WORKER_SHARDS);
  await fleet.start(WORKERS);
  await until('balanced workers', async () => fleet.isLevel, WAIT_MS);
  return [
    writes(admin),
    appends(append),
    workers(fleet),
    watchers(endpoints.split(',')),
    streams(admin, append),
  ];
}
