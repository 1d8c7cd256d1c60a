// One broker dies again and again before it has opened its shards. Moves that share no broker and no stream with it must finish.
import { BrokerClient } from '../../src/client/index.ts';
import { CLUSTER_ID } from '../mistakes/nodes.ts';
import { playOut } from '../world/play.ts';
import { SimRandom } from '../world/random.ts';
import type { SimWorld } from '../world/world.ts';
import { BROKERS, drawSetting, StreamSite } from './site.ts';

const LOOPING = 'a0';
const STEADY = 'a1';
const SHARDS = { ofLooping: 120, ofOrders: 24 };
/** The shards of the steady broker. With the larger number, the cluster serves first and computes its layouts afterwards. */
const FILLERS = { small: 100, large: 5_000 };
/** The longest pause between two steps of the work. It is well below the 30 s for which a layout may be postponed, ms. */
const MOST_STILL_MS = 12_000;
/** The longest that the cluster may go without a new layout, ms. */
const MOST_OUTDATED_MS = 45_000;
const START_MS = 300_000;
const POLL_MS = 250;

const WORK = ['planned drain', 'drain', 'maintenance', 'repair', 'planned balance'] as const;
type Work = (typeof WORK)[number];

export async function playCrashLoop(world: SimWorld, seed: number): Promise<number> {
  const work = WORK[seed % WORK.length]!;
  const random = new SimRandom(seed, 'crash loop');
  const size = seed <= WORK.length || random.chance(0.7) ? 'large' : 'small';
  try {
    await playOut(world, new CrashLoop(world, random).run(work, FILLERS[size]), 1_800_000);
  } catch (error) {
    if (error instanceof Error) error.message += `\n  ${JSON.stringify({ work, size })}`;
    throw error;
  }
  return 0;
}

class CrashLoop {
  readonly #site: StreamSite;
  readonly #random: SimRandom;

  constructor(world: SimWorld, random: SimRandom) {
    this.#random = random;
    this.#site = new StreamSite(world, drawSetting(random));
  }

  async run(work: Work, fillers: number): Promise<void> {
    const { admin, world } = this.#site;
    await this.#build(fillers, work === 'planned balance' ? BROKERS.slice(0, -1) : BROKERS);
    // The pause keeps the moves of the current layout back until the loop has begun.
    const isPlannedBefore = work === 'planned drain' || work === 'planned balance';
    if (isPlannedBefore) await admin.call('placement.pause');
    if (work === 'planned drain') await admin.call('broker.drain', { id: 'b4' });
    if (work === 'planned balance') await this.#site.start('b4');
    await world.pause(5_000);

    this.#loop().catch((error: Error) => world.fail(error));
    await world.pause(this.#random.between(1_000, 40_000));
    if (isPlannedBefore) await admin.call('placement.resume');
    if (work === 'drain') await admin.call('broker.drain', { id: 'b4' });
    if (work === 'maintenance') await admin.call('broker.maintenance', { id: 'b4' });
    if (work === 'repair') this.#site.kill('b4');
    if (work === 'repair') await world.pause(this.#state.policy.restoreAfterMs);
    await this.#expectSteps(() => this.#stepsLeft(work));

    const answered = this.#state.events.at(-1)?.serial ?? 0;
    const isAnswered = (): boolean => this.#state.events.every(({ serial }) => serial > answered);
    await this.#until('a new layout', isAnswered, MOST_OUTDATED_MS);
  }

  get #state(): StreamSite['nodes']['node']['state'] {
    return this.#site.nodes.node.state;
  }

  async #build(fillers: number, brokers: readonly string[]): Promise<void> {
    const { admin, nodes } = this.#site;
    await nodes.formEmpty();
    const policy = {
      settleMs: 500,
      restoreAfterMs: 20_000,
      maxConcurrentMoves: 1,
      maxConcurrentHandovers: 1,
    };
    await admin.call('placement.policy.set', policy);
    for (const id of brokers) await this.#site.start(id);
    for (const [id, shards] of [
      [LOOPING, SHARDS.ofLooping],
      [STEADY, fillers],
    ] as const) {
      await this.#startEmpty(id, { opens: true });
      const constraints = { brokers: { group: 'a', name: id } };
      await admin.call('resource.create', { name: id, shards, replicationFactor: 1, constraints });
    }
    const constraints = { notBrokers: { group: 'a' } };
    await admin.call('resource.create', {
      name: 'orders',
      shards: SHARDS.ofOrders,
      replicationFactor: 2,
      constraints,
    });
    const isServed = (): boolean => this.#site.rows.every(({ state }) => state === 'active');
    const isLevel = async (): Promise<boolean> =>
      (await admin.call('cluster.status')).placement.level === true;
    await this.#until('the start', async () => isServed() && (await isLevel()), START_MS);
  }

  /** Starts a broker that keeps no records, so that thousands of shards cost little. */
  async #startEmpty(id: string, { opens }: { opens: boolean }): Promise<void> {
    const { clock, net, random } = this.#site.machines.begin(id);
    const client = new BrokerClient({
      ...{ clock, net, random, endpoints: ['n1:7401'], clusterId: CLUSTER_ID, handlers: {} },
      registration: {
        id,
        storeId: id,
        addresses: { client: `${id}:9001` },
        labels: { group: 'a', name: id },
      },
    });
    client.start();
    await this.#until(`${id} registers`, () => client.isReady, START_MS);
    const open = (): void => {
      const rows = [...client.view.assignments.values()].filter(({ state }) => state === 'assigning');
      const shards = rows.map(({ shard, generation }) => ({ shard, generation }));
      const again = (): void => void clock.setTimeout(open, 1_000);
      client.confirm(shards).then(again, again);
    };
    if (opens) open();
  }

  async #loop(): Promise<void> {
    const { machines, world } = this.#site;
    for (;;) {
      machines.kill(LOOPING);
      await world.pause(this.#random.between(1_500, 3_000));
      await this.#startEmpty(LOOPING, { opens: false });
      await world.pause(this.#random.between(100, 500));
    }
  }

  /** Returns how many copies and leaderships `b4` has yet to lose or to gain. */
  #stepsLeft(work: Work): number {
    const rows = this.#site.rows.filter(({ shard }) => shard.startsWith('stream:orders/'));
    const led = rows.filter(({ leader }) => leader === 'b4').length;
    const copies = rows.filter(({ replicas }) => replicas.includes('b4')).length;
    if (work === 'planned balance') return (3 * SHARDS.ofOrders) / BROKERS.length - led - copies;
    return work === 'maintenance' ? led : led + copies;
  }

  async #expectSteps(stepsLeft: () => number): Promise<void> {
    for (let left = stepsLeft(); left > 0; left = stepsLeft()) {
      const before = left;
      await this.#until(`the next of ${left} steps`, () => stepsLeft() < before, MOST_STILL_MS);
    }
  }

  async #until(what: string, holds: () => boolean | Promise<boolean>, mostMs: number): Promise<void> {
    const { world } = this.#site;
    for (const endMs = world.nowMs + mostMs; !(await holds()); await world.pause(POLL_MS))
      if (world.nowMs > endMs) throw new Error(`no progress: not within ${mostMs} ms: ${what}`);
  }
}
