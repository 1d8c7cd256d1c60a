import { splitShard } from '../../placement/model/index.ts';
import {
  connectRouter,
  joinCluster,
  shardOf,
  type Router,
  type Target,
  type Worker,
} from '../../src/client/index.ts';
import { EvenkeelError } from '../../src/errors.ts';
import { sleep } from '../../src/platform/waits.ts';
import type { AssignmentRow } from '../../src/state/index.ts';
import { OwnerChecks, type Claim } from '../checks/owners.ts';
import type { VirtualCluster } from '../cluster.ts';
import { CACHE, SERVICE } from '../scenario.ts';
import { PORT } from '../targets/server-broker.ts';
import { guarded, SimProcess } from '../world/world.ts';

const SHARDS = 12;
const CHECK_EVERY_MS = 100;
/** How long a worker runs before it is restarted, while the faults last. */
const LIFE_MS = { min: 3_000, max: 60_000 };
/** The longest time that a handler needs to stop. */
const STOP_MS = 300;

/** While the faults last: the part of the workers that are sick, and of those that begin a deploy. */
const SICK_PART = 0.25;
const DEPLOY_PART = 0.2;
/** How soon after the faults a worker is replaced that is sick, or of an old release. */
const MENDED_MS = 2_000;

/**
 * The ways in which a worker can be sick: its handlers throw, its `onActivate` never returns, or it no longer
 * runs the resource that is not exclusive.
 */
const SICKNESSES = ['throws', 'hangs', 'drops'] as const;

interface Traits {
  readonly release: number;
  readonly sickness: (typeof SICKNESSES)[number] | null;
}

/** How long a request that skips the router may take. */
const STRAIGHT_MS = 100;

/** A key of each shard, by shard. */
const KEYS = new Map(Array.from({ length: 20 * SHARDS }, (_, n) => [shardOf(`k${n}`, SHARDS), `k${n}`]));

interface Life {
  readonly name: string;
  readonly process: SimProcess;
  /** The worker, or `null` while it joins. */
  worker: Worker | null;
}

/** A sharded service. Each broker's process also runs a worker, so every fault of a broker hits one. Some workers are sick, and deploys come in between. */
export class Service {
  readonly #cluster: VirtualCluster;
  readonly #checks = new OwnerChecks();
  /** The worker of each host. */
  readonly #lives = new Map<string, Life>();
  /** By shard and process: the last epoch at which it owned a shard of the resource that is not exclusive. */
  readonly #cacheEpochs = new Map<string, number>();
  #router: Promise<Router | null> | null = null;
  #joins = 0;
  #release = 1;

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
    this.#checkOwners();
    world.schedule(CHECK_EVERY_MS, 'service', () => this.start());
  }

  has(shard: string): boolean {
    return [SERVICE, CACHE].some((name) => shard.startsWith(`stream:${name}/`));
  }

  /**
   * Sends a request to a shard through a router, which no fault hits. Returns whether a worker has done the work.
   * A router judges shards as the nodes do, so if it fails, the request goes straight to the owner in the row.
   */
  async request({ shard, leader: owner }: AssignmentRow, timeoutMs: number): Promise<boolean> {
    const router = await (this.#router ??= this.#connect());
    if (router === null) this.#router = null;
    const { resource, number } = splitShard(shard);
    const key = KEYS.get(number)!;
    const attempt = async ({ leader }: Pick<Target, 'leader'>): Promise<true> => {
      const life = this.#lives.get(leader.slice('w-'.length));
      if (life?.process.stalled === true) await new Promise(() => {});
      if (life?.process.alive !== true || life.worker === null)
        throw new EvenkeelError('unavailable', 'nothing listens');
      return life.worker.run(resource, key, () => true);
    };
    if (await router?.send(resource, key, attempt, { timeoutMs, idempotent: true }).catch(refused))
      return true;
    const straight = attempt({ leader: owner }).catch(refused);
    return (await Promise.race([straight, this.#cluster.world.pause(STRAIGHT_MS)])) === true;
  }

  #connect(): Promise<Router | null> {
    const { plan, world, network } = this.#cluster;
    const process = new SimProcess(world, 'router', { life: ++this.#joins, driftPart: 0, wallOffsetMs: 0 });
    const { clock, random } = process;
    const endpoints = plan.members.map((member) => `${member}:${PORT}`);
    return connectRouter({ endpoints, net: network.netOf(process), clock, random, onError: () => {} }).catch(
      refused,
    );
  }

  /** Describes how the shards are owned, or returns `null` if all are owned and balanced. */
  unbalanced(): string | null {
    for (const name of [SERVICE, CACHE]) {
      const owned = this.#cluster.plan.brokers.map((host) =>
        (this.#lives.get(host)?.worker?.shards() ?? []).filter(({ resource }) => resource === name),
      );
      const counts = owned.map(({ length }) => length);
      const isBalanced = counts.every((count) => count === SHARDS / counts.length);
      if (!isBalanced || new Set(owned.flat().map(({ shard }) => shard)).size < SHARDS)
        return `the workers own ${counts.join(', ')} of ${SHARDS} shards of ${name}`;
    }
    return null;
  }

  async #live(process: SimProcess): Promise<void> {
    const { plan, world } = this.#cluster;
    const { host, clock, random } = process;
    const life: Life = { name: `w-${host}#${++this.#joins}`, process, worker: null };
    this.#lives.set(host, life);
    const hasFaults = world.nowMs < plan.faultsEndMs;
    if (hasFaults && random.chance(DEPLOY_PART)) this.#release++;
    const sickness = hasFaults && random.chance(SICK_PART) ? random.pick(SICKNESSES) : null;
    const traits = { release: this.#release, sickness };
    try {
      life.worker = await this.#join(process, traits);
    } catch (error) {
      if (!(error instanceof EvenkeelError)) throw error;
    }
    const lifeMs = Math.min(
      random.between(LIFE_MS.min, LIFE_MS.max),
      Math.max(0, plan.faultsEndMs - world.nowMs) + MENDED_MS,
    );
    await sleep(clock, life.worker === null ? CHECK_EVERY_MS : lifeMs);
    const isFit = life.worker !== null && sickness === null && traits.release === this.#release;
    if (isFit && world.nowMs >= plan.faultsEndMs) return;
    await life.worker?.close();
    if (this.#lives.get(host) === life) this.#lives.delete(host);
  }

  #join(process: SimProcess, { release, sickness }: Traits): Promise<Worker> {
    const { plan, network } = this.#cluster;
    const { host, clock, random } = process;
    return joinCluster<string>({
      id: `w-${host}`,
      resources: {
        [SERVICE]: { shards: SHARDS },
        ...(sickness !== 'drops' && { [CACHE]: { shards: SHARDS, exclusive: false } }),
      },
      release: `v${release}`,
      endpoints: plan.members.map((member) => `${member}:${PORT}`),
      net: network.netOf(process),
      clock,
      random,
      onError: () => {},
      onPrepare: () => sleep(clock, random.between(0, STOP_MS)),
      onActivate: () => (sickness === 'hangs' ? new Promise<undefined>(() => {}) : undefined),
      onShard: async ({ signal }) => {
        this.#checkOwners();
        if (sickness === 'throws') throw new Error('the worker is sick');
        await new Promise((resolve) => signal.addEventListener('abort', resolve));
        await sleep(clock, random.between(0, STOP_MS));
      },
    });
  }

  /**
   * Checks the owners of all shards. A stalled process is asked too, because it would act on that answer the
   * moment it continued.
   */
  #checkOwners(): void {
    const claims = [...this.#lives.values()].flatMap(({ name, process, worker }) =>
      process.alive ? (worker?.shards() ?? []).map((owned) => ({ ...owned, owner: name })) : [],
    );
    guarded(this.#cluster.world, () => {
      this.#checks.check(claims.filter(({ resource }) => resource === SERVICE));
      for (const claim of claims) if (claim.resource === CACHE) this.#checkEpochRises(claim);
    });
  }

  /**
   * Checks that no process goes back to an earlier epoch of a non-exclusive shard. Such a shard may have two
   * owners.
   */
  #checkEpochRises({ owner, shard, epoch }: Claim): void {
    const last = this.#cacheEpochs.get(`${shard} ${owner}`) ?? epoch;
    if (epoch < last)
      throw new Error(`unsafe: ${owner} owns ${CACHE}/${shard} at epoch ${epoch}, after ${last}`);
    this.#cacheEpochs.set(`${shard} ${owner}`, epoch);
  }
}

function refused(error: unknown): null {
  if (error instanceof EvenkeelError) return null;
  throw error;
}
