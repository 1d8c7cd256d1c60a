import { joinCluster, type Worker } from '../../src/client/index.ts';
import { EvenkeelError } from '../../src/errors.ts';
import { sleep } from '../../src/platform/waits.ts';
import { OwnerChecks, type Claim } from '../checks/owners.ts';
import type { VirtualCluster } from '../cluster.ts';
import { SERVICE } from '../scenario.ts';
import { PORT } from '../targets/server-broker.ts';
import { guarded, type SimProcess } from '../world/world.ts';

const SHARDS = 12;
const LOOK_EVERY_MS = 100;
/** How long a worker runs before it is restarted, while the faults last. */
const LIFE_MS = { min: 3_000, max: 60_000 };
/** The longest time that a handler needs to stop. */
const STOP_MS = 300;

interface Life {
  readonly name: string;
  readonly process: SimProcess;
  /** `null` while it joins. */
  worker: Worker | null;
}

/** A sharded service. Each broker's process also runs a worker, so every fault of a broker hits one. */
export class Service {
  readonly #cluster: VirtualCluster;
  readonly #checks = new OwnerChecks();
  /** By host. */
  readonly #lives = new Map<string, Life>();
  #joins = 0;

  constructor(cluster: VirtualCluster) {
    this.#cluster = cluster;
  }

  /** Keeps a worker in every process of a broker, and checks the owners. */
  start(): void {
    const { plan, world } = this.#cluster;
    for (const host of plan.brokers) {
      const process = this.#cluster.process(host);
      if (process !== null && !process.stalled && this.#lives.get(host)?.process !== process)
        world.guard(this.#live(process));
    }
    this.#look();
    world.schedule(LOOK_EVERY_MS, 'service', () => this.start());
  }

  /** Says how the shards are owned, unless they are all owned and level. */
  unbalanced(): string | null {
    const counts = this.#cluster.plan.brokers.map(
      (host) => this.#lives.get(host)?.worker?.shards().length ?? 0,
    );
    const isLevel = counts.every((count) => count === SHARDS / counts.length);
    return isLevel ? null : `the workers own ${counts.join(', ')} of ${SHARDS} shards`;
  }

  async #live(process: SimProcess): Promise<void> {
    const { plan, world } = this.#cluster;
    const { host, clock, random } = process;
    const life: Life = { name: `w-${host}#${++this.#joins}`, process, worker: null };
    this.#lives.set(host, life);
    try {
      life.worker = await this.#join(process);
    } catch (error) {
      if (!(error instanceof EvenkeelError)) throw error;
    }
    await sleep(clock, life.worker === null ? LOOK_EVERY_MS : random.between(LIFE_MS.min, LIFE_MS.max));
    if (life.worker !== null && world.nowMs >= plan.faultsEndMs) return;
    await life.worker?.close();
    if (this.#lives.get(host) === life) this.#lives.delete(host);
  }

  #join(process: SimProcess): Promise<Worker> {
    const { plan, network } = this.#cluster;
    const { host, clock, random } = process;
    return joinCluster({
      id: `w-${host}`,
      resources: { [SERVICE]: { shards: SHARDS } },
      endpoints: plan.members.map((member) => `${member}:${PORT}`),
      net: network.netOf(process),
      clock,
      random,
      onError: () => {},
      onShard: async ({ signal }) => {
        this.#look();
        await new Promise((resolve) => signal.addEventListener('abort', resolve));
        await sleep(clock, random.between(0, STOP_MS));
      },
    });
  }

  /** A stopped process is asked too: it would give that answer the moment it continued. */
  #look(): void {
    const claims = [...this.#lives.values()].flatMap(({ name, process, worker }): Claim[] =>
      process.alive
        ? (worker?.shards() ?? []).map(({ shard, epoch }) => ({ owner: name, shard, epoch }))
        : [],
    );
    guarded(this.#cluster.world, () => this.#checks.look(claims));
  }
}
