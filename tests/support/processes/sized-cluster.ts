import { readFileSync } from 'node:fs';
import type { ShardReportMessage, WatchedAssignment } from '../../../src/protocol/index.ts';
import { AdminClient, BrokerClient, type ViewUpdate } from '../../../src/client/index.ts';
import { createSystemClock } from '../../../src/platform/clock.ts';
import { createWebSocketNet } from '../../../src/platform/net/websocket-net.ts';
import { createSystemRandom } from '../../../src/platform/random.ts';
import { rpc, until, type Cluster } from './cluster.ts';

/** How often a light broker sends its collected messages, ms. Thousands of shards change at once. */
const GATHER_MS = 500;
/** The number of resources created at once, and the time limit for each on a busy machine. */
const CREATING = 16;
const CREATE_BOUND_MS = 60_000;

const net = createWebSocketNet();
const clock = createSystemClock();
const random = createSystemRandom();

/**
 * A broker without data, for clusters of a hundred thousand shards. It uses the real broker client. It
 * confirms what it leads, and reports at once that copies are in sync and fenced shards have drained.
 */
export class LightBroker {
  readonly id: string;
  readonly #client: BrokerClient;
  /** By shard: messages that were not answered yet. */
  readonly #confirms = new Map<string, { readonly shard: string; readonly generation: number }>();
  readonly #reports = new Map<string, ShardReportMessage>();
  readonly #watches: Promise<void>;
  #stopped = false;

  constructor(options: { id: string; zone: string; clusterId: string; endpoints: readonly string[] }) {
    const { id, zone, clusterId, endpoints } = options;
    this.id = id;
    let watching = (): void => {};
    this.#watches = new Promise((resolve) => (watching = resolve));
    this.#client = new BrokerClient({
      net,
      clock,
      random,
      endpoints,
      clusterId,
      registration: { id, zone, addresses: { data: '127.0.0.1:1' }, storeId: `store-${id}` },
      handlers: {
        onView: (update) => {
          this.#look(update);
          watching();
        },
      },
    });
  }

  /** Stays connected until `stop`. Resolves once it has registered and watches. */
  async start(): Promise<void> {
    this.#client.start();
    await this.#watches;
    this.#gather();
  }

  stop(): void {
    this.#stopped = true;
    this.#client.stop();
  }

  #gather(): void {
    if (this.#stopped) return;
    setTimeout(() => void this.#send().finally(() => this.#gather()), GATHER_MS);
  }

  async #send(): Promise<void> {
    await say(this.#confirms, (shards) => this.#client.confirm(shards));
    await say(this.#reports, (shards) => this.#client.report(shards));
  }

  #look(update: ViewUpdate): void {
    const { assignments } = this.#client.view;
    const shards = update.kind === 'all' ? assignments.keys() : update.shards;
    for (const shard of shards) {
      this.#confirms.delete(shard);
      this.#reports.delete(shard);
      const row = assignments.get(shard);
      if (row?.leader === this.id) this.#lead(row);
    }
  }

  #lead({ shard, generation, state, replicas, inSync, move }: WatchedAssignment): void {
    const report = { shard, generation, leaderOffset: 0, followers: {} };
    if (state === 'assigning') this.#confirms.set(shard, { shard, generation });
    else if (inSync.length < replicas.length) this.#reports.set(shard, { ...report, inSync: replicas });
    else if (state === 'draining' && move !== null) this.#reports.set(shard, { ...report, drained: true });
  }
}

/** Sends unanswered messages again with the next ones. */
async function say<Row>(
  waiting: Map<string, Row>,
  send: (rows: readonly Row[]) => Promise<unknown>,
): Promise<void> {
  const said = [...waiting];
  if (said.length === 0) return;
  try {
    await send(said.map(([, row]) => row));
  } catch {
    return;
  }
  for (const [shard, row] of said) if (waiting.get(shard) === row) waiting.delete(shard);
}

export interface Layout {
  readonly brokers: number;
  /** Streams of 12 shards and caches of 1, all with three copies. */
  readonly streams: number;
  readonly caches: number;
  /** In place of 12. */
  readonly shardsPerStream?: number;
}

export function shardsOf({ streams, caches, shardsPerStream = 12 }: Layout): number {
  return shardsPerStream * streams + caches;
}

/** Starts brokers `from` (1 is the first) to `to`, in three zones and spread over the nodes. */
export async function joinBrokers(cluster: Cluster, from: number, to: number): Promise<LightBroker[]> {
  const brokers: LightBroker[] = [];
  const endpoints = cluster.nodes.map((_, node) => cluster.address(node));
  for (let n = from; n <= to; n++) {
    const zone = ['a', 'b', 'c'][n % 3] ?? 'a';
    const { clusterId } = cluster;
    brokers.push(new LightBroker({ id: `b${n}`, zone, clusterId, endpoints }));
  }
  await Promise.all(brokers.map((broker) => broker.start()));
  return brokers;
}

export async function createAll(
  cluster: Cluster,
  { streams, caches, shardsPerStream = 12 }: Layout,
): Promise<void> {
  const endpoints = [cluster.address(await cluster.leader())];
  const client = new AdminClient({ endpoints, timeoutMs: CREATE_BOUND_MS });
  const all = [
    ...Array.from({ length: streams }, (_, n) => ({
      kind: 'stream' as const,
      name: `s${n}`,
      shards: shardsPerStream,
    })),
    ...Array.from({ length: caches }, (_, n) => ({ kind: 'cache' as const, name: `c${n}`, shards: 1 })),
  ];
  const next = all.values();
  const worker = async (): Promise<void> => {
    for (const resource of next) {
      await client.call('resource.create', { ...resource, replicationFactor: 3 });
    }
  };
  await Promise.all(Array.from({ length: CREATING }, worker)).finally(() => client.close());
}

/**
 * Waits until every shard is placed, served and in sync everywhere, and nothing is left to do. Reads no
 * metrics, because each scrape resets those of the event loop.
 */
export async function settled(cluster: Cluster, boundMs: number): Promise<void> {
  await until(
    'every shard placed and level',
    async () => {
      const { placement, leaderId } = await cluster.status();
      if (leaderId === null || !placement.level) return false;
      const address = cluster.address(Number(leaderId.slice(1)) - 1);
      const { checks } = await rpc<{ checks: { name: string; ok: boolean }[] }>(address, 'cluster.health');
      return ['leaders', 'copies'].every((name) => checks.find((check) => check.name === name)?.ok);
    },
    boundMs,
  ).catch(async (error: unknown) => {
    throw new Error(`${String(error)}\n${await cluster.diagnosis()}`);
  });
}

/**
 * Scrapes one node.
 * @returns the values by name and labels, without the node's own label
 */
export async function metricsOf(cluster: Cluster, node: number): Promise<Map<string, number>> {
  const response = await fetch(`http://${cluster.address(node)}/metrics`);
  const values = new Map<string, number>();
  for (const line of (await response.text()).split('\n')) {
    const [, name = '', labels = '', value] = /^(\w+)(?:\{(.*)\})? (\S+)$/.exec(line) ?? [];
    const rest = labels.split(',').filter((label) => label !== '' && !label.startsWith('node='));
    values.set(rest.length === 0 ? name : `${name}{${rest.join(',')}}`, Number(value));
  }
  return values;
}

/** The resident memory of a node's process, MiB. Linux only. */
export function residentMib(cluster: Cluster, node: number): number {
  const status = readFileSync(`/proc/${cluster.nodes[node]?.child.pid}/status`, 'utf8');
  return Math.round(Number(/VmRSS:\s+(\d+)/.exec(status)?.[1]) / 1024);
}
