import { readFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { Watcher } from '../../../tests/support/clients/watcher.ts';
import { Cluster, freePorts, rpc, until, type Process } from '../../../tests/support/processes/cluster.ts';
import { DataLine, type Answer } from './data-line.ts';

interface Broker {
  readonly address: string;
  readonly line: DataLine;
  readonly process: Process;
}

/** Three nodes and some reference brokers, each a process with default settings. */
export class Site {
  readonly cluster: Cluster;
  readonly watcher: Watcher;
  /** Further flags and variables for the brokers that start from now on. */
  brokerFlags: readonly string[] = [];
  brokerEnv: Record<string, string> = {};
  readonly #brokers = new Map<string, Broker>();

  private constructor(cluster: Cluster) {
    this.cluster = cluster;
    this.watcher = new Watcher(cluster.endpoints.split(','));
  }

  /** Runs `use` on a new cluster of a built checkout. */
  static async with<T>(build: string, use: (site: Site) => Promise<T>): Promise<T> {
    const site = new Site(await Cluster.start({ main: resolve(build, 'dist', 'src', 'main.js') }));
    try {
      await site.cluster.leader();
      return await use(site);
    } finally {
      site.watcher.close();
      await site.cluster.stop();
    }
  }

  /** Whether every shard is served, stands still, and has all its copies in sync. */
  get isCalm(): boolean {
    const rows = [...this.watcher.rows.values()];
    return (
      rows.length > 0 &&
      rows.every(
        ({ state, move, inSync, replicas }) =>
          state === 'active' && move === null && inSync.length === replicas.length,
      )
    );
  }

  /** The resident memory of the largest broker, without the files that LevelDB maps, MiB. Linux only. */
  get brokerMib(): number {
    const sizes = [...this.#brokers.values()]
      .filter(({ process }) => process.running)
      .map(({ process }) => readFileSync(`/proc/${process.child.pid}/status`, 'utf8'))
      .map((status) => Number(/RssAnon:\s*(\d+)/.exec(status)?.[1] ?? 0) / 1_024);
    return Math.max(...sizes);
  }

  async isLevel(): Promise<boolean> {
    return this.isCalm && (await this.cluster.status()).placement.level && this.isCalm;
  }

  portOf(id: string): number {
    return Number(this.#brokers.get(id)?.address.split(':')[1]);
  }

  copiesOn(id: string): number {
    return [...this.watcher.rows.values()].filter(({ replicas }) => replicas.includes(id)).length;
  }

  call(method: string, params: Readonly<Record<string, unknown>> = {}): Promise<unknown> {
    return rpc(this.cluster.address(0), method, params);
  }

  async start(...ids: string[]): Promise<void> {
    const { cluster } = this;
    for (const id of ids) {
      const address = this.#brokers.get(id)?.address ?? `127.0.0.1:${(await freePorts(1))[0]}`;
      const place = ['--data-dir', join(cluster.directory, id), '--listen', address];
      const names = ['--id', id, '--cluster-id', cluster.clusterId];
      const process = cluster.run(['broker', 'run', ...names, ...place, ...this.brokerFlags], this.brokerEnv);
      this.#brokers.set(id, { address, line: new DataLine(address), process });
      await process.line(/^ready /);
    }
  }

  async stop(id: string, signal: NodeJS.Signals): Promise<void> {
    await this.#brokers.get(id)?.process.kill(signal);
  }

  /** Sends a broker a signal, and does not wait for its exit. */
  signal(id: string, signal: NodeJS.Signals): void {
    this.#brokers.get(id)?.process.child.kill(signal);
  }

  /** Starts three brokers with a stream of one shard, and returns the name of that shard. */
  async oneShard(): Promise<string> {
    await this.start('b1', 'b2', 'b3');
    await this.call('resource.create', { name: 'one', shards: 1, replicationFactor: 3, minInSync: 1 });
    await until('the shard', async () => this.isCalm);
    return 'stream:one/0';
  }

  /** Asks the shard's leader once. */
  async request(type: 'append' | 'read', shard: string, fields: object): Promise<Answer | null> {
    const leader = this.#brokers.get(this.watcher.rows.get(shard)?.leader ?? '');
    return (await leader?.line.request(type, { shard, ...fields })) ?? null;
  }
}
