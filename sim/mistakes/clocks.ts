// Wall clocks go wrong while workers get epochs, and then the nodes are restored from an earlier backup.
import { AdminClient, joinCluster, type Worker } from '../../src/client/index.ts';
import { playOut } from '../world/play.ts';
import { SimRandom } from '../world/random.ts';
import type { SimWorld } from '../world/world.ts';
import { Machines } from './machines.ts';
import { Nodes } from './nodes.ts';
import { ignoreRefusal } from './refusal.ts';

const SHARDS = 8;
const HOUR_MS = 3_600_000;
const ERRORS_MS = [8 * HOUR_MS, 3 * 365 * 24 * HOUR_MS, -8 * HOUR_MS, -59 * 365 * 24 * HOUR_MS];
/**
 * Every shard must be served within this time, in ms. It covers the wait for old leases after a restore, and
 * a failover.
 */
const SERVED_MS = 60_000;
const ROUNDS = 2;

/** Workers on a store that refuses an owner whose epoch is below one that it has seen. */
class FencedService {
  readonly #epochs = new Array<number>(SHARDS).fill(0);
  readonly #workers = new Map<string, Worker<'jobs', void>>();
  readonly #machines: Machines;
  readonly #endpoints: readonly string[];

  constructor(machines: Machines, endpoints: readonly string[]) {
    this.#machines = machines;
    this.#endpoints = endpoints;
  }

  get highestEpoch(): number {
    return Math.max(...this.#epochs);
  }

  async stop(ids: readonly string[]): Promise<void> {
    for (const id of ids) await this.#workers.get(id)?.close();
  }

  async start(ids: readonly string[]): Promise<void> {
    for (const id of ids) {
      const { clock, random, net } = this.#machines.begin(id);
      const worker = await joinCluster({
        ...{ id, endpoints: this.#endpoints, clock, random, net, timeoutMs: SERVED_MS },
        resources: { jobs: { shards: SHARDS } },
        onError: () => {},
        onActivate: ({ shard, epoch }) => {
          if (epoch < this.#epochs[shard]!) throw new Error('the store has a higher epoch');
          this.#epochs[shard] = epoch;
        },
      });
      this.#workers.set(id, worker);
    }
  }

  async expectServed(when: string): Promise<void> {
    const served = (): number => [...this.#workers.values()].flatMap((worker) => worker.shards()).length;
    for (let ms = 0; served() < SHARDS; ms += 500) {
      if (ms > SERVED_MS)
        throw new Error(`unserved: the store accepts ${served()} of ${SHARDS} owners ${when}`);
      await this.#machines.world.pause(500);
    }
  }
}

/**
 * Plays a restore after wrong wall clocks. A wrong clock of a minority must leave no trace. After wrong
 * clocks on all nodes, one returning worker must be enough to keep epochs rising. Only if none returns does
 * the operator raise the epochs.
 */
export async function playWrongClocks(world: SimWorld, seed: number): Promise<void> {
  await playOut(world, play(world, new SimRandom(seed, 'clocks')), HOUR_MS);
}

async function play(world: SimWorld, random: SimRandom): Promise<void> {
  const ids = random.chance(0.7) ? ['n1', 'n2', 'n3'] : ['n1'];
  const workers = ['w1', 'w2', 'w3'].slice(0, random.pick([1, 2, 3]));
  const endpoints = ids.map((id) => `${id}:7401`);
  const machines = new Machines(world);
  const operator = (): AdminClient => {
    const { clock, net } = machines.begin(`operator-${machines.lives}`);
    return new AdminClient({ clock, net, endpoints });
  };
  const nodes = new Nodes(machines, ids, operator());
  const service = new FencedService(machines, endpoints);
  await nodes.formEmpty();
  await service.start(workers);
  await service.expectServed('at first');

  for (let round = 0; round < ROUNDS; round++) {
    const backup = await nodes.backup();
    const wrong = random.chance(0.6) ? [random.pick(ids)] : ids;
    const errorMs = random.pick(ERRORS_MS);
    for (const id of wrong) machines.setClock(id, errorMs);
    if (random.chance(0.5)) await nodes.restart(random.pick([wrong, ids]));
    await world.pause(random.between(0, 12_000));
    await operator().call('raft.transfer', { to: wrong[0]! }).catch(ignoreRefusal);
    await service.stop(workers);
    await service.start(workers);
    await service.expectServed('under a wrong clock');
    for (const id of wrong) machines.setClock(id, 0);

    const restarted = workers.slice(random.pick([0, 0, 1, workers.length]));
    await service.stop(restarted);
    await nodes.restore(backup);
    await world.pause(10_000);
    await service.start(restarted);
    if (wrong.length === ids.length && restarted.length === workers.length) {
      await world.pause(random.between(0, 30_000));
      await operator().call('cluster.epochs.raise', { above: service.highestEpoch });
    }
    await service.expectServed(`after a restore; ${wrong.join(', ')} had been ${errorMs} ms ahead`);
  }
}
