import { AdminClient, joinCluster, type OwnedShard, type Worker } from '../../src/client/index.ts';
import { Machines } from '../mistakes/machines.ts';
import { Nodes } from '../mistakes/nodes.ts';
import { playOut } from '../world/play.ts';
import { SimRandom } from '../world/random.ts';
import type { SimWorld } from '../world/world.ts';

/** What a message and each of its bytes cost a node that has a core to itself, ms. */
const WORK_MS = { message: 0.05, byte: 0.000_2 };
/** The nodes are this many times slower. */
const SLOWNESS = { least: 10, most: 30 };
const SMALL = { workers: 4, shards: 16 };
const PAIR = { workers: 2, shards: 4 };
const LARGE = { workers: 20, shards: 3_000 };
const OVERLOAD_MS = { least: 20_000, most: 60_000 };
/** After the overload, every worker must have its share within this time, in ms. */
const BALANCE_MS = 30_000;
const LONGEST_MS = 600_000;

/**
 * The workers of one resource. A shard with two owners fails the run, and so does a healthy worker that loses
 * its lease.
 */
class Service {
  readonly #workers: Promise<Worker<string, void>>[] = [];
  readonly #owned = new Map<string, number>();
  /** By shard: the signal of its latest owner. */
  readonly #signals = new Map<number, AbortSignal>();
  readonly #machines: Machines;
  readonly #endpoints: readonly string[];
  readonly #name: string;
  readonly #shards: number;
  #started = 0;
  #cutOff: string | null = null;

  constructor(machines: Machines, endpoints: readonly string[], name: string, shards: number) {
    this.#machines = machines;
    this.#endpoints = endpoints;
    this.#name = name;
    this.#shards = shards;
  }

  get isBalanced(): boolean {
    const counts = [...this.#owned.values()].filter((count) => count > 0);
    const total = counts.reduce((sum, count) => sum + count, 0);
    const isEven = Math.max(...counts) - Math.min(...counts) <= 1;
    return counts.length === this.#workers.length && total === this.#shards && isEven;
  }

  async start(count: number): Promise<void> {
    const started = Array.from({ length: count }, () => this.#join(`${this.#name}-${++this.#started}`));
    this.#workers.push(...started);
    await Promise.all(started);
  }

  async stopOldest(count: number): Promise<void> {
    await Promise.all(this.#workers.splice(0, count).map(async (worker) => (await worker).close()));
  }

  /**
   * Cuts the first worker off from the nodes for good, and evicts it, so that its shards wait only for its
   * lease to end.
   */
  async evictFirst(admin: AdminClient, nodes: readonly string[]): Promise<void> {
    const id = `${this.#name}-1`;
    this.#cutOff = id;
    await this.#workers.shift();
    for (const node of nodes) {
      this.#machines.network.setCut(id, node, true);
      this.#machines.network.setCut(node, id, true);
    }
    await admin.call('broker.evict', { id, force: true });
  }

  #noteOwner(id: string, { shard, signal }: Pick<OwnedShard, 'shard' | 'signal'>): void {
    if (this.#signals.get(shard)?.aborted === false)
      this.#machines.world.fail(new Error(`overload: ${id} has got shard ${shard}, which has an owner`));
    this.#signals.set(shard, signal);
  }

  #join(id: string): Promise<Worker<string, void>> {
    const { clock, random, net } = this.#machines.begin(id);
    const count = (by: number): void => void this.#owned.set(id, (this.#owned.get(id) ?? 0) + by);
    return joinCluster({
      ...{ id, endpoints: this.#endpoints, clock, random, net, timeoutMs: LONGEST_MS },
      resources: { [this.#name]: { shards: this.#shards } },
      onError: () => {},
      onActivate: (shard) => {
        this.#noteOwner(id, shard);
        count(1);
      },
      onDeactivate: () => count(-1),
      onEvent: (event) => {
        const isLost =
          event.type === 'state' && event.previous === 'serving' && event.state === 'withoutLease';
        if (isLost && id !== this.#cutOff)
          this.#machines.world.fail(new Error(`overload: ${id} has lost its lease`));
      },
    });
  }
}

/**
 * While the nodes are short of CPU, a large service starts beside two small ones, and half of its workers are replaced. At the
 * end of the shortage, one worker is cut off.
 */
export async function playOverload(world: SimWorld, seed: number): Promise<void> {
  await playOut(world, play(world, new SimRandom(seed, 'overload')), LONGEST_MS);
}

async function play(world: SimWorld, random: SimRandom): Promise<void> {
  const machines = new Machines(world);
  const ids = ['n1', 'n2', 'n3'];
  const endpoints = ids.map((id) => `${id}:7401`);
  const { net, clock } = machines.begin('operator');
  const admin = new AdminClient({ endpoints, net, clock });
  await new Nodes(machines, ids, admin).formEmpty();
  const small = new Service(machines, endpoints, 'small', SMALL.shards);
  const large = new Service(machines, endpoints, 'large', LARGE.shards);
  const pair = new Service(machines, endpoints, 'pair', PAIR.shards);
  await Promise.all([small.start(SMALL.workers), pair.start(PAIR.workers)]);
  await world.pause(10_000);

  const slowness = random.between(SLOWNESS.least, SLOWNESS.most);
  for (const id of ids) machines.slowDown(id, (bytes) => slowness * (WORK_MS.message + bytes * WORK_MS.byte));
  const deploy = async (): Promise<void> => {
    await large.start(LARGE.workers);
    await world.pause(random.between(0, OVERLOAD_MS.least));
    await large.start(LARGE.workers / 2);
    await large.stopOldest(LARGE.workers / 2);
  };
  const deployed = deploy();
  world.guard(deployed);
  await world.pause(random.between(OVERLOAD_MS.least, OVERLOAD_MS.most));
  for (const id of ids) machines.slowDown(id, null);

  const endMs = world.nowMs + BALANCE_MS;
  await pair.evictFirst(admin, ids);
  await deployed;
  const isBalanced = (): boolean => [small, pair, large].every((service) => service.isBalanced);
  while (!isBalanced() && world.nowMs < endMs) await world.pause(250);
  if (!isBalanced())
    throw new Error(
      `overload: not balanced ${BALANCE_MS} ms after nodes were ${Math.round(slowness)} times slower`,
    );
}
