import { joinCluster, type Worker, type WorkerOptions } from '../../src/client/index.ts';
import type { Clock } from '../../src/platform/clock.ts';
import { sleep } from '../../src/platform/waits.ts';
import { OwnerChecks } from '../checks/owners.ts';
import type { Machines } from '../mistakes/machines.ts';
import type { SimRandom } from '../world/random.ts';
import { guarded } from '../world/world.ts';

export const RESOURCE = 'jobs';
export const SHARDS = 24;
/** How long a supervisor waits before it restarts a process, ms. */
const RESTART_MS = 1_000;
const POLL_MS = 300;
const SAVE_MS = 100;

export interface Release {
  readonly name: string;
  /** What its `onActivate` does instead of returning. */
  readonly fault?: 'throws' | 'hangs' | 'crashes';
}

/** A pod of a Kubernetes Deployment. Its supervisor keeps a process running in it until it is stopped. */
export interface Pod {
  readonly release: Release;
  /** The id of its present worker, which is also its host. */
  id: string;
  /** `null` while no process has joined. */
  worker: Worker<string, Set<string>> | null;
  isStopping: boolean;
  /** How long its stop waits for running work, ms. */
  readonly waitMs: number;
}

/** What a pod runs in place of the usual jobs. */
export type Program = Partial<WorkerOptions<string, Set<string>>>;

/** The workers of one service, and what can go wrong inside them. */
export class Fleet {
  /** The pods, oldest first. */
  readonly pods: Pod[] = [];
  /** The shards that end each process that runs them. */
  readonly poison = new Set<number>();
  /** The shards that were poison and no longer are. They may still be parked. */
  readonly cured = new Set<number>();
  /** By shard: the changes that its last save had. */
  readonly store = new Map<number, ReadonlySet<string>>();
  /** Returns how long a save takes, ms. By default it fits into the end of a lease. */
  saveMs = (): number => SAVE_MS;
  program = (_pod: Pod, _clock: Clock): Program => ({});
  /** How long the moves and the stops of new pods wait for running work, ms. With 0, they have the defaults. */
  waitMs = 0;
  isDatabaseAway = false;
  /** How many crashes by a poison shard have taken other shards down too. */
  poisonCrashes = 0;
  readonly #machines: Machines;
  readonly #random: SimRandom;
  readonly #endpoints: readonly string[];
  readonly #keepsIds: boolean;
  readonly #crashesBy: 'exit' | 'kill';
  readonly #loads = new OwnerChecks();
  #ids = 0;

  constructor(machines: Machines, nodes: readonly string[], random: SimRandom) {
    this.#machines = machines;
    this.#random = random;
    this.#endpoints = nodes.map((id) => `${id}:7401`);
    this.#keepsIds = random.chance(0.5);
    this.#crashesBy = random.pick(['exit', 'kill'] as const);
  }

  /** The pods that have a process, and are not stopping. */
  get running(): Pod[] {
    return this.pods.filter(({ worker, isStopping }) => worker !== null && !isStopping);
  }

  add(release: Release): Pod {
    const pod = { release, id: `w${++this.#ids}`, worker: null, isStopping: false, waitMs: this.waitMs };
    this.pods.push(pod);
    this.#machines.world.guard(this.#start(pod));
    return pod;
  }

  /** Sends SIGTERM, and SIGKILL 30 s after the stop has ceased to wait. */
  async stop(pod: Pod): Promise<void> {
    if (pod.isStopping) return;
    pod.isStopping = true;
    await Promise.race([pod.worker?.close(), this.#machines.world.pause(30_000 + pod.waitMs)]);
    this.#machines.kill(pod.id);
    this.pods.splice(this.pods.indexOf(pod), 1);
  }

  crash(pod: Pod): void {
    if (pod.worker === null) return;
    const { world } = this.#machines;
    this.#machines[this.#crashesBy](pod.id);
    pod.worker = null;
    world.schedule(RESTART_MS, 'supervisor', () => {
      if (pod.isStopping) return;
      if (!this.#keepsIds) pod.id = `w${++this.#ids}`;
      world.guard(this.#start(pod));
    });
  }

  async #start(pod: Pod): Promise<void> {
    const { world } = this.#machines;
    const { clock, random, net } = this.#machines.begin(pod.id);
    const { name, fault } = pod.release;
    /** By shard: the epoch of its last activation. */
    const epochs = new Map<number, number>();
    const query = (): void => {
      if (this.isDatabaseAway) throw new Error('the database is away');
    };
    const worker = await joinCluster({
      ...{ id: pod.id, release: name, endpoints: this.#endpoints, clock, random, net },
      // The time limit is long, because the worker may be cut off while it joins.
      timeoutMs: 30_000,
      resources: { [RESOURCE]: { shards: SHARDS } },
      onError: () => {},
      ...(pod.waitMs > 0 && { moveWaitMs: pod.waitMs, stopWaitMs: pod.waitMs }),
      onActivate: async ({ shard, epoch }): Promise<Set<string>> => {
        // Owners are checked at each activation too, because a wrong ownership may be too short for the
        // periodic checks.
        guarded(world, () => this.#loads.check([{ owner: pod.id, shard, epoch }]));
        const isRetry = epochs.get(shard) === epoch;
        epochs.set(shard, epoch);
        if (pod.worker?.state === 'closing' && !isRetry)
          world.fail(new Error(`bound: ${pod.id} loads a shard while it is closing`));
        await sleep(clock, this.#random.between(0, 50));
        if (fault === 'throws') throw new Error('a wrong setting');
        if (fault === 'crashes') this.crash(pod);
        if (fault !== undefined) await new Promise(() => {});
        query();
        return new Set(this.store.get(shard));
      },
      onShard: async ({ shard, signal }) => {
        for (await sleep(clock, POLL_MS); !signal.aborted; await sleep(clock, POLL_MS)) {
          query();
          if (!this.poison.has(shard) || pod.worker === null) continue;
          if (pod.worker.shards().length > 1) this.poisonCrashes++;
          this.crash(pod);
        }
      },
      onDeactivate: async ({ shard, state, signal }) => {
        const changes = new Set(state);
        await sleep(clock, this.saveMs());
        if (signal.aborted) world.fail(new Error(`unsafe: ${pod.id} had no time to save a shard`));
        this.store.set(shard, changes);
      },
      ...this.program(pod, clock),
    });
    pod.worker = worker;
  }
}
