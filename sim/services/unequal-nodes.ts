// Each node has its own timings, and an operator keeps changing them. Workers are cut off just before the Raft leader
// changes. No shard may ever have two owners, and every shard must get one again.
import { AdminClient, joinCluster, type Worker } from '../../src/client/index.ts';
import type { BrokerTimings } from '../../src/control/index.ts';
import { OwnerChecks } from '../checks/owners.ts';
import { Machines } from '../mistakes/machines.ts';
import { Nodes } from '../mistakes/nodes.ts';
import { ignoreRefusal } from '../mistakes/refusal.ts';
import { playOut } from '../world/play.ts';
import { SimRandom } from '../world/random.ts';
import { guarded, type SimWorld } from '../world/world.ts';

const NODES = ['n1', 'n2', 'n3'];
const SHARDS = 6;
const ROUNDS = 8;
const TIMINGS: readonly BrokerTimings[] = [
  { heartbeatMs: 1_000, leaseMs: 4_000, expiryMs: 6_000, marginMs: 500 },
  { heartbeatMs: 1_000, leaseMs: 20_000, expiryMs: 30_000, marginMs: 500 },
  { heartbeatMs: 1_000, leaseMs: 5_900, expiryMs: 6_000, marginMs: 500 },
  { heartbeatMs: 5_000, leaseMs: 12_000, expiryMs: 13_000, marginMs: 3_000 },
  { heartbeatMs: 500, leaseMs: 2_000, expiryMs: 2_500, marginMs: 100 },
];
/** Every shard has an owner again this long after a cut, ms. It is above the longest silence of `TIMINGS`. */
const RECOVERY_MS = 60_000;

/** Three nodes and three workers of one exclusive resource. */
export class WorkerSite {
  readonly machines: Machines;
  readonly admin: AdminClient;
  readonly nodes: Nodes;
  readonly workers = new Map<string, Worker>();
  readonly #owners = new OwnerChecks();

  constructor(world: SimWorld) {
    this.machines = new Machines(world);
    const { net, clock } = this.machines.begin('operator');
    this.admin = new AdminClient({ endpoints: NODES.map((id) => `${id}:7401`), net, clock });
    this.nodes = new Nodes(this.machines, NODES, this.admin);
  }

  async form(): Promise<void> {
    await this.nodes.formEmpty();
    await this.admin.call('placement.policy.set', { dampForMs: 0, settleMs: 1_000 });
    await Promise.all(['a', 'b', 'c'].map((id) => this.join(id)));
    await this.untilOwned();
  }

  async join(id: string, nodes = NODES): Promise<void> {
    const { net, clock, random } = this.machines.begin(id);
    const worker = await joinCluster({
      ...{ id, net, clock, random, endpoints: nodes.map((node) => `${node}:7401`) },
      resources: { jobs: { shards: SHARDS } },
      onError: () => {},
      onShard: () => guarded(this.machines.world, () => this.countOwned()),
    });
    this.workers.set(id, worker);
  }

  /** Cuts a process from the nodes, or heals that cut. */
  setCut(host: string, isCut: boolean): void {
    for (const node of NODES.filter((id) => id !== host)) {
      this.machines.network.setCut(host, node, isCut);
      this.machines.network.setCut(node, host, isCut);
    }
  }

  /** Waits until every shard has an owner, other than the worker `but`. */
  async untilOwned(but?: string): Promise<void> {
    const { world } = this.machines;
    const isDone = (): boolean =>
      this.countOwned() === SHARDS && (but === undefined || this.workers.get(but)!.shards().length === 0);
    for (const endMs = world.nowMs + RECOVERY_MS; !isDone(); await world.pause(100))
      if (world.nowMs > endMs) throw new Error('no progress: some shard has no owner');
  }

  /** Checks that no shard has two owners, and returns the number of owned shards. */
  countOwned(): number {
    const claims = [...this.workers].flatMap(([owner, worker]) =>
      worker.shards().map(({ shard, epoch }) => ({ owner, shard, epoch })),
    );
    this.#owners.check(claims);
    return claims.length;
  }
}

export function playUnequalNodes(world: SimWorld, seed: number): Promise<void> {
  return playOut(world, play(new WorkerSite(world), new SimRandom(seed, 'unequal nodes')), 1_800_000);
}

async function play(site: WorkerSite, random: SimRandom): Promise<void> {
  const { nodes, admin } = site;
  const { world, network } = site.machines;
  const redraw = (id: string): void => void nodes.settings.set(id, { broker: random.pick(TIMINGS) });
  const changeLeader = async (): Promise<void> => {
    const to = random.pick(NODES);
    if (random.chance(0.6)) await admin.call('raft.transfer', { to }).catch(ignoreRefusal);
    else {
      const leader = nodes.node.nodeId;
      redraw(leader);
      await nodes.restart([leader]);
    }
  };
  for (const id of NODES) redraw(id);
  await site.form();
  for (let round = 0; round < ROUNDS; round++) {
    await world.pause(random.pick([1_500, 8_000, 30_000]));
    await site.untilOwned();
    const [victim] = random.pick([...site.workers].filter(([, worker]) => worker.shards().length > 0));
    site.setCut(victim, true);
    for (let changes = 1 + random.below(2); changes > 0; changes--) {
      await world.pause(random.pick([0, 300, 3_000]));
      await changeLeader();
    }
    if (random.chance(0.5)) for (const node of NODES) network.breakConnections(victim, node);
    await site.untilOwned(victim);
    site.setCut(victim, false);
  }
}
