import { workerLabel } from '../../../placement/model/broker/workers.ts';
import { AdminClient, joinCluster, type Worker, type WorkerOptions } from '../../../src/client/index.ts';
import type { Net } from '../../../src/platform/net/net.ts';
import type { StateView } from '../../../src/state/index.ts';
import { ServiceWorld } from './service-world.ts';

/** What a scene has cost. Messages and bytes are those that workers have received. */
export interface FleetCost {
  readonly entries: number;
  readonly messages: number;
  readonly bytes: number;
  /** How often a shard got an owner. */
  readonly ownerships: number;
  /** Virtual time. */
  readonly ms: number;
}

/** Three nodes and many workers of `jobs`. It counts what they cost, and checks that no shard has two owners. */
export class FleetWorld extends ServiceWorld {
  /** By id, the oldest first. */
  readonly fleet = new Map<string, Worker>();
  shards = 0;
  readonly #owners = new Map<number, string>();
  readonly #counts = { messages: 0, bytes: 0, ownerships: 0 };
  readonly #overlaps: string[] = [];
  #started = 0;

  static async of(shards: number): Promise<FleetWorld> {
    const world = new FleetWorld();
    world.shards = shards;
    world.nodes = await world.quorum();
    world.admin = new AdminClient(world.connection(world.process('admin')));
    const constraints = { brokers: workerLabel('stream:jobs', shards) };
    await world.call('resource.create', { name: 'jobs', shards, durable: false, constraints });
    return world;
  }

  get state(): StateView {
    return (this.leader(this.nodes) ?? this.nodes[0]!).running.node.state;
  }

  get isLevel(): boolean {
    if (this.#owners.size < this.shards) return false;
    const counts = [...this.fleet.values()].map((worker) => worker.shards().length);
    return Math.max(...counts) - Math.min(...counts) <= 1;
  }

  /** Runs a scene until the fleet is level. */
  async cost(scene: () => Promise<unknown>): Promise<FleetCost> {
    const before = { ...this.#counts, index: this.state.appliedIndex, atMs: this.world.nowMs };
    await scene();
    for (let looks = 0; !this.isLevel; looks++) {
      if (looks === 3_000) throw new Error('the fleet is not level after a minute');
      await this.advance(20);
    }
    if (this.#overlaps.length > 0) throw new Error(this.#overlaps.join('; '));
    return {
      entries: this.state.appliedIndex - before.index,
      messages: this.#counts.messages - before.messages,
      bytes: this.#counts.bytes - before.bytes,
      ownerships: this.#counts.ownerships - before.ownerships,
      ms: this.world.nowMs - before.atMs,
    };
  }

  /** Starts workers at once, with new ids or the given ones. */
  async join(ids: number | readonly string[], onShard?: WorkerOptions['onShard']): Promise<void> {
    const names = typeof ids === 'number' ? Array.from({ length: ids }, () => `w${this.#started++}`) : ids;
    await this.outcome(Promise.all(names.map((id) => this.#joinOne(id, onShard))));
  }

  /** Stops the oldest workers at once, and returns their ids. */
  async stopOldest(count: number): Promise<string[]> {
    const stopping = [...this.fleet].slice(0, count);
    for (const [id] of stopping) this.fleet.delete(id);
    await this.outcome(Promise.all(stopping.map(([, worker]) => worker.close())));
    return stopping.map(([id]) => id);
  }

  async #joinOne(id: string, onShard: WorkerOptions['onShard']): Promise<void> {
    const connection = this.connection(this.process(id));
    const worker = await joinCluster({
      ...{ ...connection, net: this.#counting(connection.net) },
      ...{ id, resources: { jobs: { shards: this.shards } }, onError() {} },
      onShard: (owned) => {
        const { shard, signal } = owned;
        if (this.#owners.has(shard)) this.#overlaps.push(`${id} and ${this.#owners.get(shard)} own ${shard}`);
        this.#counts.ownerships++;
        this.#owners.set(shard, id);
        signal.addEventListener('abort', () => this.#owners.delete(shard));
        return onShard?.(owned);
      },
    });
    this.fleet.set(id, worker);
  }

  #counting(net: Net): Net {
    const connect: Net['connect'] = async (address, options) => {
      const connection = await net.connect(address, options);
      let listener = connection.onMessage;
      const count: typeof listener = (data) => {
        this.#counts.messages++;
        this.#counts.bytes += data.length;
        listener(data);
      };
      return Object.defineProperty(connection, 'onMessage', {
        get: () => count,
        set(next: typeof listener) {
          listener = next;
        },
      });
    };
    return { ...net, connect };
  }
}
