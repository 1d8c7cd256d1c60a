import { AdminClient, joinCluster, type OwnedShard, type Worker } from '../../src/client/index.ts';
import { OwnerChecks } from '../checks/owners.ts';
import { Machines } from '../mistakes/machines.ts';
import { Nodes } from '../mistakes/nodes.ts';
import { playOut } from '../world/play.ts';
import { SimRandom } from '../world/random.ts';
import { guarded, SimProcess, type SimWorld } from '../world/world.ts';

const NODES = ['n1', 'n2', 'n3'];
const ENDPOINTS = NODES.map((id) => `${id}:7401`);
const IDS = ['a', 'b', 'c'];
const SHARDS = 6;
const ROUNDS = 12;
/** Each id has this many machines, so a successor may have a lock whose last holder is long dead. */
const MACHINES = 2;
/** How long the work of a process outlasts the thread of its worker, ms. It ends within the lease. */
const ORPHANED_MS = 1_500;

/** One process of a worker. */
interface Life {
  readonly id: string;
  readonly process: SimProcess;
  worker: Worker | null;
  /** The shards on which the process still works, although the thread of its worker has ended. */
  orphans?: readonly OwnedShard[];
}

/** Lets workers die, or only seem to, and checks that a shard never has two owners. */
export function playDeaths(world: SimWorld, seed: number): Promise<void> {
  return playOut(world, new Deaths(world, new SimRandom(seed, 'deaths')).run(), 900_000);
}

class Deaths {
  readonly #world: SimWorld;
  readonly #random: SimRandom;
  readonly #machines: Machines;
  readonly #lives: Life[] = [];
  readonly #owners = new OwnerChecks();

  constructor(world: SimWorld, random: SimRandom) {
    this.#world = world;
    this.#random = random;
    this.#machines = new Machines(world);
  }

  async run(): Promise<void> {
    const [world, random] = [this.#world, this.#random];
    const { net, clock } = this.#machines.begin('operator');
    const admin = new AdminClient({ endpoints: ENDPOINTS, net, clock });
    const nodes = new Nodes(this.#machines, NODES, admin);
    await nodes.formEmpty();
    // Damping is turned off. Otherwise most workers would soon be damped, and have no shard to lose.
    await admin.call('placement.policy.set', { dampForMs: 0 });
    for (let round = 0; round < ROUNDS; round++) {
      await this.#recover();
      const victim = random.pick(this.#running.filter(({ worker }) => worker?.shards().length));
      const elect = (): Promise<unknown> => nodes.restart([nodes.node.raftStatus().leaderId ?? 'n1']);
      await Promise.all([
        this.#trouble(victim),
        random.chance(0.2) && world.pause(this.#moment()).then(elect),
      ]);
    }
    await this.#recover();
    await this.#endThread();
    await this.#recover();
  }

  /** Ends a worker that runs in a thread. To the nodes that looks like the exit of its process, which goes on working. */
  async #endThread(): Promise<void> {
    const life = this.#start('thread', { isThread: true });
    while ((life.worker?.shards().length ?? 0) === 0 && life.process.alive) await this.#world.pause(250);
    life.orphans = life.worker?.shards() ?? [];
    life.process.beginExit('a bug');
    life.process.kill();
    await this.#world.pause(ORPHANED_MS);
    life.orphans = [];
  }

  get #running(): Life[] {
    return this.#lives.filter(({ process, worker }) => process.alive && worker?.state !== 'stopped');
  }

  #moment(): number {
    return this.#random.between(0, this.#random.pick([5, 500, 5_000]));
  }

  /** Draws what happens to the network, to the process and to its successor, each by itself. */
  async #trouble({ id, process }: Life): Promise<void> {
    const [world, random, { network }] = [this.#world, this.#random, this.#machines];
    const link = random.pick(['well', 'delays', 'resets', 'resets']);
    const setCut = (isCut: boolean): void =>
      NODES.forEach((node) => network.setCut(process.host, node, isCut));
    setCut(link !== 'well');
    const fate = random.pick(['exits', 'exits slowly', 'killed', 'frozen', 'lives']);
    if (fate.startsWith('exits')) process.beginExit('a bug');
    if (fate === 'exits' || fate === 'killed') process.kill();
    else if (fate !== 'lives') process.stall();
    if (link === 'resets' || random.chance(0.3)) {
      await world.pause(random.pick([0, 50]));
      for (const node of NODES) network.breakConnections(process.host, node);
    }
    const healed = world.pause(this.#moment() + random.pick([0, 6_000])).then(() => setCut(false));
    for (let successors = random.below(3); successors > 0; successors--) {
      await world.pause(this.#moment());
      const next = this.#start(id).process;
      await world.pause(this.#moment());
      if (random.chance(0.3)) next.beginExit('a bug');
      else if (successors > 1) next.kill();
    }
    await Promise.all([healed, world.pause(random.between(0, 8_000))]);
    if (fate === 'frozen') process.resume(random.chance(0.5));
    if (fate === 'exits slowly') process.kill();
  }

  /** Leaves one process for each id, and waits until all shards are served. */
  async #recover(): Promise<void> {
    for (const id of IDS) if (!this.#running.some((life) => life.id === id)) this.#start(id);
    const endMs = this.#world.nowMs + 40_000;
    for (
      await this.#world.pause(this.#random.pick([2_000, 12_000]));
      this.#checkOwners() < SHARDS;
      await this.#world.pause(250)
    )
      if (this.#world.nowMs > endMs) throw new Error('no progress: some shard has no owner');
  }

  #start(id: string, { isThread = false } = {}): Life {
    const host = `${id}${this.#random.below(MACHINES)}`;
    const driftPart = this.#random.between(-0.005, 0.005);
    const process = new SimProcess(this.#world, host, {
      life: this.#lives.length,
      driftPart,
      wallOffsetMs: 0,
    });
    const life: Life = { id, process, worker: null };
    this.#lives.push(life);
    const net = this.#machines.network.netOf(process);
    joinCluster({
      id,
      endpoints: ENDPOINTS,
      clock: process.clock,
      random: process.random,
      net: { ...net, lifetime: net.lifetime && { ...net.lifetime, isThread } },
      resources: { jobs: { shards: SHARDS } },
      onError: () => {},
      onShard: () => guarded(this.#world, () => this.#checkOwners()),
    }).then(
      (worker) => (life.worker = worker),
      () => process.kill(),
    );
    return life;
  }

  /**
   * Checks that no shard has two owners, and returns the number of owned shards. A frozen process counts as
   * the owner of what it would serve if it continued now.
   */
  #checkOwners(): number {
    const claims = this.#lives.flatMap(({ process, worker, orphans = [] }, life) =>
      (process.alive ? (worker?.shards() ?? []) : orphans).map(({ shard, epoch }) => ({
        owner: `${process.host}#${life}`,
        shard,
        epoch,
      })),
    );
    this.#owners.check(claims);
    return claims.length;
  }
}
