// Each layout takes virtual minutes, while workers come and go beside brokers that are being rebalanced.
import type { LayoutHeader } from '../../placement/model/index.ts';
import { joinCluster, type Worker } from '../../src/client/index.ts';
import { InlinePlanner, type OpenPlan, type PlannerHost } from '../../src/control/index.ts';
import { sleep } from '../../src/platform/waits.ts';
import { OwnerChecks } from '../checks/owners.ts';
import { drawSetting, StreamSite } from '../streams/site.ts';
import { playOut } from '../world/play.ts';
import { SimRandom } from '../world/random.ts';
import { guarded, type SimWorld } from '../world/world.ts';

const SHARDS = { ofService: 12, ofStream: 24 };
const ROUNDS = 6;
/** How long each kind of work may take, ms. A killed worker's lease must end first, and a new service waits for more workers. */
const MOST_MS = { start: 5_000, stop: 1_000, kill: 7_500, newStream: 3_000, move: 10_000, rest: 900_000 };

export function playSlowLayouts(world: SimWorld, seed: number): Promise<void> {
  return playOut(world, new SlowLayouts(world, new SimRandom(seed, 'slow layouts')).run(), 1_800_000);
}

/** Returns a planner whose layouts are made at once and come late, so that they are as old as those of a real search. */
export function withLateLayouts(
  layoutMs: (header: LayoutHeader) => number,
): NonNullable<StreamSite['nodes']['planner']> {
  return (state, _feed, clock): PlannerHost => {
    const host = new InlinePlanner(state);
    const call = host.call.bind(host);
    const late = async (opening: Promise<OpenPlan>): Promise<OpenPlan> => {
      const open = await opening;
      if (open.summary.decided !== null) await sleep(clock, layoutMs(open.summary.decided.header));
      return open;
    };
    host.call = (name, input) =>
      name === 'layOut' ? (late(call(name, input) as Promise<OpenPlan>) as never) : call(name, input);
    return host;
  };
}

class SlowLayouts {
  readonly #site: StreamSite;
  readonly #random: SimRandom;
  readonly #workers = new Map<string, Worker>();
  readonly #owners = new OwnerChecks();
  #layoutMs = 0;
  #joins = 0;

  constructor(world: SimWorld, random: SimRandom) {
    this.#random = random;
    this.#site = new StreamSite(world, drawSetting(random));
    this.#site.nodes.planner = withLateLayouts(() => this.#layoutMs);
  }

  async run(): Promise<void> {
    const [site, random] = [this.#site, this.#random];
    const { admin, nodes, world } = site;
    await nodes.formEmpty();
    await admin.call('placement.policy.set', { settleMs: 0, dampForMs: 0 });
    for (const id of ['b1', 'b2', 'b3']) await site.start(id);
    await world.pause(1_000);
    await this.#createStream('old', SHARDS.ofStream);

    await site.start('b4');
    await this.#within('move', () => nodes.node.state.moving.size > 0);
    this.#layoutMs = random.between(30_000, 120_000);
    await admin.call('placement.rebalance');
    await this.#within('move', () => nodes.node.state.moving.size === 0);

    await Promise.all([this.#join(), this.#join()]);
    await this.#within('start', () => this.#countOwned() === SHARDS.ofService);
    for (let round = 0; round < ROUNDS; round++) {
      await this.#join();
      await world.pause(random.between(3_000, 40_000));
      await this.#endWorker(random.pick(['stop', 'kill'] as const));
      if (random.chance(0.3)) await this.#createStream(`new${round}`, 2);
    }
    const isLevel = async (): Promise<boolean> =>
      (await admin.call('cluster.status')).placement.level === true;
    await this.#within('rest', isLevel);
  }

  async #createStream(name: string, shards: number): Promise<void> {
    await this.#site.admin.call('resource.create', { name, shards, replicationFactor: 3 });
    const placed = (): number =>
      this.#site.rows.filter(({ shard }) => shard.startsWith(`stream:${name}/`)).length;
    await this.#within('newStream', () => placed() === shards);
  }

  async #join(): Promise<void> {
    const id = `w${this.#joins++}`;
    const { clock, net, random } = this.#site.machines.begin(id);
    const worker = await joinCluster({
      ...{ id, endpoints: ['n1:7401'], clock, net, random, onError: () => {} },
      resources: { jobs: { shards: SHARDS.ofService } },
      onShard: () => guarded(this.#site.world, () => this.#countOwned()),
    });
    this.#workers.set(id, worker);
  }

  async #endWorker(how: 'stop' | 'kill'): Promise<void> {
    const [id, worker] = this.#random.pick([...this.#workers].filter(([, each]) => each.shards().length > 0));
    if (how === 'stop') worker.close().catch((error: Error) => this.#site.world.fail(error));
    else {
      this.#site.machines.kill(id);
      this.#workers.delete(id);
    }
    const ofOthers = (): number => this.#countOwned() - (this.#workers.get(id)?.shards().length ?? 0);
    await this.#within(how, () => ofOthers() === SHARDS.ofService);
  }

  /** Also checks that no shard has two owners. */
  #countOwned(): number {
    const claims = [...this.#workers].flatMap(([owner, worker]) =>
      worker.shards().map(({ shard, epoch }) => ({ owner, shard, epoch })),
    );
    this.#owners.check(claims);
    return claims.length;
  }

  async #within(work: keyof typeof MOST_MS, isDone: () => boolean | Promise<boolean>): Promise<void> {
    const { world } = this.#site;
    for (const endMs = world.nowMs + MOST_MS[work]; !(await isDone()); await world.pause(MOST_MS[work] / 500))
      if (world.nowMs > endMs) throw new Error(`no progress: "${work}" has taken over ${MOST_MS[work]} ms`);
  }
}
