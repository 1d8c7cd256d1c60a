/**
 * The time, revisions, CPU and memory until a fleet is balanced after a start, a join, a leave and a deploy, with default settings.
 *   npm run bench -- level [--workers 200] [--shards 20000] [--scenes start,join,leave,deploy] [--release DIR]
 *   npm run bench -- level --scenes durable [--workers 100] [--shards 100000]
 * The three nodes are processes of their own, and all workers share this one. A deploy starts `--batch` new workers,
 * waits for `--step-ms`, and stops as many old ones. The scene `durable` creates a stream with three copies of each
 * shard, on brokers that confirm at once and store nothing. `--release` names another built checkout to measure.
 * Compare builds over several turns, because one turn can cost almost twice as much as another.
 */
import { join, resolve } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { pathToFileURL } from 'node:url';
import { parseArgs } from 'node:util';
import type * as Client from '../../src/client/index.ts';
import { Cluster, until } from '../../tests/support/processes/cluster.ts';
import { Fleet, measure, type Cost } from '../support/fleet.ts';

/** Each scene begins after a rest, in which the nodes can take the snapshot that the last one has made due, ms. */
const REST_MS = 3_000;

const { values } = parseArgs({
  options: {
    workers: { type: 'string', default: '200' },
    shards: { type: 'string', default: '20000' },
    scenes: { type: 'string', default: 'start,join,leave,deploy' },
    batch: { type: 'string', default: '50' },
    'step-ms': { type: 'string', default: '0' },
    'limit-s': { type: 'string', default: '250' },
    release: { type: 'string', default: join(import.meta.dirname, '..', '..') },
  },
});
const workers = Number(values.workers);
const shards = Number(values.shards);
const scenes = values.scenes.split(',');
const limitMs = Number(values['limit-s']) * 1_000;
const dist = resolve(values.release, 'dist', 'src');
const client = (await import(pathToFileURL(join(dist, 'client', 'index.js')).href)) as typeof Client;

function print(
  scene: string,
  { seconds, revisions, nodesCpuSeconds, peakMib }: Cost,
  gapsMs: readonly number[] = [],
): void {
  const sorted = gapsMs.toSorted((a, b) => a - b);
  const gap = (part: number): string => `${sorted[Math.floor(part * (sorted.length - 1))]?.toFixed(0)} ms`;
  const time = seconds === null ? `not balanced after ${values['limit-s']} s` : `${seconds.toFixed(1)} s`;
  const moves =
    sorted.length === 0
      ? 'no move'
      : `${sorted.length} moves, no owner for ${gap(0.5)} (median), ${gap(1)} (worst)`;
  console.log(
    `${scene}: ${time}; ${revisions} revisions; ${nodesCpuSeconds.toFixed(1)} s of the nodes' CPU; a node has had ${peakMib.toFixed(0)} MiB; ${moves}`,
  );
}

async function deploy(fleet: Fleet): Promise<void> {
  const stepMs = Number(values['step-ms']);
  for (let left = workers; left > 0; left -= Number(values.batch)) {
    const count = Math.min(left, Number(values.batch));
    await fleet.start(count);
    await sleep(stepMs);
    await fleet.stopOldest(count);
  }
}

async function fleetScenes(cluster: Cluster): Promise<void> {
  const fleet = new Fleet(client, cluster.endpoints, shards);
  const play = async (scene: string, run: () => Promise<unknown>): Promise<void> => {
    await sleep(REST_MS);
    fleet.gapsMs = [];
    print(scene, await measure(cluster, { run, hasEnded: () => fleet.isLevel, limitMs }), fleet.gapsMs);
  };
  await play(`${workers} workers start on ${shards} shards`, () => fleet.start(workers));
  if (scenes.includes('join')) await play('one worker joins', () => fleet.start(1));
  if (scenes.includes('leave')) await play('one worker leaves', () => fleet.stopOldest(1));
  if (scenes.includes('deploy'))
    await play(`${workers} are replaced, ${values.batch} at a time`, () => deploy(fleet));
  console.log(`lost leases and other errors: ${fleet.errors}`);
}

/** Starts a broker that confirms its shards, and adds them to `served` once they are active. */
function startBroker(endpoints: string, id: string, served: Set<string>): Client.BrokerClient {
  const broker: Client.BrokerClient = new client.BrokerClient({
    endpoints,
    registration: { id, addresses: {} },
    handlers: {
      onView(update) {
        const { assignments } = broker.view;
        const changed = update.kind === 'all' ? [...assignments.keys()] : update.shards;
        const led = changed
          .flatMap((shard) => assignments.get(shard) ?? [])
          .filter(({ leader }) => leader === id);
        for (const { shard, state } of led) if (state === 'active') served.add(shard);
        const waiting = led.filter(({ state }) => state === 'assigning');
        if (waiting.length > 0) confirm(waiting.map(({ shard, generation }) => ({ shard, generation })));
      },
    },
  });
  const confirm = (rows: Parameters<Client.BrokerClient['confirm']>[0]): void => {
    broker.confirm(rows).catch(() => setTimeout(() => confirm(rows), 100));
  };
  broker.start();
  return broker;
}

async function durableScene(cluster: Cluster): Promise<void> {
  const served = new Set<string>();
  const brokers = Array.from({ length: workers }, (_, n) => startBroker(cluster.endpoints, `b${n}`, served));
  await until('the brokers', async () => brokers.every((broker) => broker.hasLease()));
  // A new cluster waits for further brokers first.
  await sleep(2_500);
  const admin = new client.AdminClient({ endpoints: cluster.endpoints });
  const run = (): Promise<unknown> =>
    admin.call('resource.create', { kind: 'stream', name: 'orders', shards, replicationFactor: 3 });
  const cost = await measure(cluster, { run, hasEnded: () => served.size === shards, limitMs });
  print(`${shards} durable shards on ${workers} brokers, created until served`, cost);
}

const cluster = await Cluster.start({ main: join(dist, 'main.js') });
try {
  await cluster.leader();
  await (scenes.includes('durable') ? durableScene(cluster) : fleetScenes(cluster));
} finally {
  await cluster.stop();
}
// The workers would wait for the nodes to come back.
process.exit();
