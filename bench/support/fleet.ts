import { readFileSync } from 'node:fs';
import type * as Client from '../../src/client/index.ts';
import { until, type Cluster } from '../../tests/support/processes/cluster.ts';
import { cpuSeconds } from './load.ts';

/** Workers start this many at a time. */
const AT_ONCE = 50;

/** What a scene cost. */
export interface Cost {
  /** `null` if the scene did not end in time. */
  readonly seconds: number | null;
  readonly revisions: number;
  readonly nodesCpuSeconds: number;
  /** The most resident memory that any node has had so far. */
  readonly peakMib: number;
}

/** Runs a scene, and waits until it has ended, for `limitMs` at most. */
export async function measure(
  cluster: Cluster,
  scene: { readonly run: () => Promise<unknown>; readonly hasEnded: () => boolean; readonly limitMs: number },
): Promise<Cost> {
  const cpu = (): number => cluster.nodes.reduce((sum, node) => sum + cpuSeconds(node?.child.pid ?? 0), 0);
  const revision = async (): Promise<number> =>
    (await until('a status', () => cluster.status('linearizable'))).revision;
  const before = { revision: await revision(), cpu: cpu(), atMs: performance.now() };
  await scene.run();
  const elapsedMs = (): number => performance.now() - before.atMs;
  await until('the end of the scene', async () => scene.hasEnded() || elapsedMs() > scene.limitMs, Infinity);
  const seconds = scene.hasEnded() ? elapsedMs() / 1_000 : null;
  const nodesCpuSeconds = cpu() - before.cpu;
  const peakMib = Math.max(...cluster.nodes.map((node) => peakMibOf(node?.child.pid ?? 0)));
  return { seconds, revisions: (await revision()) - before.revision, nodesCpuSeconds, peakMib };
}

function peakMibOf(pid: number): number {
  return Number(/VmHWM:\s*(\d+)/.exec(readFileSync(`/proc/${pid}/status`, 'utf8'))?.[1]) / 1_024;
}

/** The workers of one resource, all in this process. It notes how long each shard is without an owner. */
export class Fleet {
  /** For each change of owner: the time without one, ms. */
  gapsMs: number[] = [];
  errors = 0;
  /** How often a shard has started on any worker. */
  starts = 0;
  readonly #client: typeof Client;
  readonly #endpoints: string;
  readonly #shards: number;
  /** The oldest first, with the number of shards that each owns. */
  readonly #members: { worker?: Client.Worker; owned: number }[] = [];
  readonly #lostAtMs = new Map<number, number>();
  #started = 0;

  constructor(client: typeof Client, endpoints: string, shards: number) {
    this.#client = client;
    this.#endpoints = endpoints;
    this.#shards = shards;
  }

  /** Whether every shard has an owner, and no worker has two more than another. */
  get isLevel(): boolean {
    const counts = this.#members.map(({ owned }) => owned);
    const total = counts.reduce((sum, count) => sum + count, 0);
    return total === this.#shards && Math.max(...counts) - Math.min(...counts) <= 1;
  }

  async start(count: number): Promise<void> {
    for (let left = count; left > 0; left -= AT_ONCE)
      await Promise.all(Array.from({ length: Math.min(left, AT_ONCE) }, () => this.#startOne()));
  }

  async stopOldest(count: number): Promise<void> {
    await Promise.all(this.#members.splice(0, count).map(async ({ worker }) => worker?.close()));
  }

  async #startOne(): Promise<void> {
    const member: { worker?: Client.Worker; owned: number } = { owned: 0 };
    this.#members.push(member);
    member.worker = await this.#client.joinCluster({
      endpoints: this.#endpoints,
      timeoutMs: 120_000,
      id: `w${this.#started++}`,
      resources: { jobs: { shards: this.#shards } },
      onError: () => void this.errors++,
      onShard: ({ shard, signal }) => {
        const lostAtMs = this.#lostAtMs.get(shard);
        if (lostAtMs !== undefined) this.gapsMs.push(performance.now() - lostAtMs);
        member.owned++;
        this.starts++;
        signal.addEventListener('abort', () => {
          member.owned--;
          this.#lostAtMs.set(shard, performance.now());
        });
      },
    });
  }
}
