import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { ShardClient } from '../../chaos/client.ts';
import { Ledger } from '../../chaos/ledger.ts';
import { Load } from '../../chaos/load.ts';
import type { Row } from '../../chaos/rig.ts';
import { Cluster, rpc, until, type ClusterOptions, type Process } from './cluster.ts';

export const BROKERS = ['b1', 'b2', 'b3', 'b4'];
const HANG_DISK = new URL('hang-disk.mjs', import.meta.url).href;
const FILL_DISK = new URL('fill-disk.mjs', import.meta.url).href;

/** Four reference brokers as processes, whose disks can hang or fill, and a verified load on the stream `s` with three copies. */
export class StoppingRig {
  readonly cluster: Cluster;
  /** Broken guarantees that the load has seen. */
  readonly failures: string[] = [];
  readonly ledger = new Ledger((text) => this.failures.push(text));
  readonly load: Load;
  readonly #client: ShardClient;
  readonly #brokers = new Map<string, Process>();

  private constructor(cluster: Cluster, count: number) {
    this.cluster = cluster;
    this.#client = new ShardClient(cluster);
    const shards = Array.from({ length: count }, (_, n) => `stream:s/${n}`);
    this.load = new Load({
      client: this.#client,
      ledger: this.ledger,
      shards,
      seed: 1,
      fail: (text) => this.failures.push(text),
    });
  }

  static async start(shards: number, options: ClusterOptions = {}): Promise<StoppingRig> {
    const rig = new StoppingRig(await Cluster.start(options), shards);
    try {
      await rig.cluster.leader();
      await Promise.all(BROKERS.map((id) => rig.startBroker(id)));
      await rig.rpc('resource.create', { name: 's', shards, replicationFactor: 3, minInSync: 1 });
      rig.load.start();
      await rig.load.progress(3);
    } catch (error) {
      await rig.stop();
      throw error;
    }
    return rig;
  }

  async stop(): Promise<void> {
    await this.load.stop();
    this.#client.close();
    await this.cluster.stop();
  }

  get unknownAppends(): number {
    return this.#client.unknown;
  }

  rpc<T>(method: string, params = {}): Promise<T> {
    return rpc<T>(this.cluster.address(0), method, params);
  }

  process(id: string): Process {
    return this.#brokers.get(id)!;
  }

  spawn(id: string): void {
    const { cluster } = this;
    const directory = join(cluster.directory, id);
    const env = {
      NODE_OPTIONS: `--import ${HANG_DISK} --import ${FILL_DISK}`,
      TEST_FULL: `${directory}.full`,
      TEST_FIFO: `${directory}.fifo`,
    };
    this.#brokers.set(
      id,
      cluster.run(
        ['broker', 'run', '--id', id, '--cluster-id', cluster.clusterId, '--data-dir', directory],
        env,
      ),
    );
  }

  async startBroker(id: string): Promise<void> {
    this.spawn(id);
    await until(`${id} to register`, async () => this.process(id).stderr.includes('"registered"'));
  }

  hangDisk(id: string): void {
    this.process(id).child.kill('SIGUSR2');
  }

  fillDisk(id: string): void {
    writeFileSync(join(this.cluster.directory, `${id}.full`), '');
  }

  async rows(): Promise<readonly Row[]> {
    return (await this.rpc<{ items: Row[] }>('shard.list')).items;
  }

  async inSync(): Promise<void> {
    await until('every copy in sync', async () =>
      (await this.rows()).every(({ inSync, move }) => inSync.length === 3 && move === null),
    );
  }

  /** How many copies a run adds to the shards, by a look every 100 ms. */
  async copiesMadeBy(run: () => Promise<void>): Promise<number> {
    const seen = new Set<string>();
    const look = async (): Promise<number> => {
      for (const { shard, replicas } of await this.rows())
        for (const id of replicas) seen.add(`${shard} ${id}`);
      return seen.size;
    };
    const before = await look();
    const timer = setInterval(() => void look().catch(() => {}), 100);
    await run().finally(() => clearInterval(timer));
    return (await look()) - before;
  }

  /** Waits until every shard takes appends, and looks for every acknowledged record. Returns what is wrong. */
  async verify(): Promise<readonly string[]> {
    await this.load.progress(3);
    await this.load.stop();
    await this.load.verify();
    this.load.start();
    return this.failures;
  }
}
