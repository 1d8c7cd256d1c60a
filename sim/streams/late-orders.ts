// An operator gives orders of every kind while layouts take virtual minutes. No step in the log may break an order before it.
import { isOptional, mayHold, scopeFinder, splitShard } from '../../placement/model/index.ts';
import { EvenkeelError } from '../../src/errors.ts';
import type { AssignmentRow, StateView } from '../../src/state/index.ts';
import { withLateLayouts } from '../services/slow-layouts.ts';
import { playOut } from '../world/play.ts';
import { SimRandom } from '../world/random.ts';
import { guarded, type SimWorld } from '../world/world.ts';
import { BROKERS, drawSetting, StreamSite } from './site.ts';

const ORDERS = 40;
/** The longest that a command may take, ms. One that shows a plan waits for a layout's first two seconds. */
const ANSWER_MS = 5_000;
const LONGEST_LAYOUT_MS = 120_000;
const REST_MS = 1_200_000;

export async function playLateOrders(world: SimWorld, seed: number): Promise<number> {
  await playOut(world, new LateOrders(world, new SimRandom(seed, 'late orders')).run(), 3_600_000);
  return 0;
}

/** Returns the order in the state that this change of a row breaks, or `null`. */
function findBroken(state: StateView, before: AssignmentRow | null, row: AssignmentRow): string | null {
  const resource = state.resources.get(splitShard(row.shard).resource)!;
  for (const id of row.replicas.filter((each) => before?.replicas.includes(each) !== true)) {
    const broker = state.brokers.get(id)!;
    if (broker.cordon !== undefined || broker.drain) return `${id} gets a copy, although it is closed`;
    if (!mayHold(broker, resource)) return `${id} gets a copy against a constraint`;
  }
  const isShort = row.replicas.length < resource.replicationFactor;
  if (before === null) return isShort ? 'it is placed with too few copies' : null;
  // A move by hand is a later order, so no pause stops it.
  if (before.move !== null || row.move?.reason === 'operator') return null;
  const drops = row.replicas.length < before.replicas.length;
  if (drops && isShort) return 'it loses a copy that its factor wants';
  if ((drops || row.move !== null) && state.policy.paused) return 'it moves during a pause';
  if (row.move === null) return null;
  if (
    row.move.reason === 'restore' &&
    row.move.drops === null &&
    before.replicas.length >= resource.replicationFactor
  )
    return 'it gets a copy that its factor does not want';
  if (isOptional(row.move.reason) && state.layout?.discarded === true) return 'it makes a discarded move';
  return scopeFinder(state.stops)(row.shard, row.move) === undefined ? null : 'it makes a stopped move';
}

class LateOrders {
  readonly #site: StreamSite;
  readonly #random: SimRandom;
  #layoutMs = 0;
  /** Whether the newest layout is for a lost broker. */
  #isForLoss = false;

  constructor(world: SimWorld, random: SimRandom) {
    this.#random = random;
    this.#site = new StreamSite(world, drawSetting(random));
    this.#site.nodes.planner = withLateLayouts(({ because }) => {
      this.#isForLoss = because.some(({ event }) => event === 'broker_lost');
      return this.#layoutMs;
    });
  }

  async run(): Promise<void> {
    const [site, random] = [this.#site, this.#random];
    const { admin, nodes, world } = site;
    await nodes.formEmpty();
    await admin.call('placement.policy.set', { settleMs: random.pick([0, 10_000]), dampForMs: 0 });
    for (const id of BROKERS) await site.start(id);
    await admin.call('broker.set', { id: 'b1', labels: { disk: 'hdd' } });
    await admin.call('resource.create', { name: 'old', shards: 12, replicationFactor: 3, minInSync: 1 });
    await this.#untilLevel();
    this.#watch();

    for (let n = 0; n < ORDERS; n++) {
      this.#layoutMs = random.between(10_000, LONGEST_LAYOUT_MS);
      const [layout, beganAtMs] = [nodes.node.state.layout?.id, world.nowMs];
      await this.#give(random.pick(this.#orders()));
      await world.pause(random.pick([0, 500, 5_000, 40_000]));
      this.#checkProgress(layout, world.nowMs - beganAtMs);
    }
    await this.#orderAfterLoss();
    await admin.call('placement.resume');
    for (const order of [{ broker: 'b2' }, { resource: 'old' }]) await admin.call('placement.resume', order);
    await admin.call('placement.rebalance');
    await this.#untilLevel();
  }

  /** The layout for a lost broker ends cancellations, but it may change nothing that an operator has ordered since it began. */
  async #orderAfterLoss(): Promise<void> {
    const [site, random] = [this.#site, this.#random];
    const { state } = site.nodes.node;
    await site.admin.call('placement.policy.set', { restoreAfterMs: LONGEST_LAYOUT_MS });
    await site.admin.call('placement.resume');
    // The lost copies need a broker to go to.
    for (const order of ['broker.uncordon', 'broker.undrain'] as const)
      await site.admin.call(order, { id: 'b4' });
    this.#layoutMs = LONGEST_LAYOUT_MS / 2;
    await site.world.pause(2 * LONGEST_LAYOUT_MS);
    const lost = state.assignments.get('stream:old/0')!.leader;
    site.kill(lost);
    await site.world.pause(LONGEST_LAYOUT_MS - 10_000);
    // An order that is repeated later must outlast the layout too.
    if (random.pick([false, true])) await site.admin.call('move.cancelAll', {});
    if (!(await this.#within(3 * LONGEST_LAYOUT_MS, () => this.#isForLoss)))
      throw new Error('no progress: no layout for the lost broker');
    const [layout, seen] = [state.layout?.id, new Set(state.stops)];
    for (let n = 0; n < 3; n++) await this.#give(random.pick(this.#orders()));
    const scope = random.pick([{}, { broker: 'b2' }, { resource: 'old' }]);
    await site.admin.call('move.cancelAll', scope);
    const newest = state.stops.at(-1)!;
    if (seen.has(newest)) throw new Error('a cancellation has left no trace');
    const orders = (): string =>
      JSON.stringify([
        state.stops.filter((stop) => !seen.has(stop)),
        state.policy,
        [...state.brokers.values()].map(({ cordon, drain, weight }) => [cordon, drain, weight]),
      ]);
    const given = orders();
    await this.#within(LONGEST_LAYOUT_MS, () => state.layout?.id !== layout);
    if (orders() !== given) throw new Error(`a late layout changes the orders ${given} to ${orders()}`);
    await site.start(lost);
  }

  async #within(ms: number, isSo: () => boolean): Promise<boolean> {
    for (let leftMs = ms; leftMs > 0 && !isSo(); leftMs -= 1_000) await this.#site.world.pause(1_000);
    return isSo();
  }

  /** For how long the current layout has been outdated, ms. */
  #outdatedMs = 0;

  /** Layouts must finish under a stream of orders. */
  #checkProgress(layoutBefore: number | undefined, passedMs: number): void {
    const { layout, events } = this.#site.nodes.node.state;
    const isAsked = events.some(({ cause }) => cause.event === 'rebalance');
    this.#outdatedMs = isAsked && layout?.id === layoutBefore ? this.#outdatedMs + passedMs : 0;
    if (this.#outdatedMs > 3 * LONGEST_LAYOUT_MS) throw new Error('no progress: no layout finishes');
  }

  #orders(): (() => Promise<unknown>)[] {
    const [{ admin }, random] = [this.#site, this.#random];
    const scope = random.pick([{}, { broker: 'b2' }, { resource: 'old' }]);
    const shard = `old/${Math.floor(random.between(0, 12))}`;
    const settings = random.pick([
      { replicationFactor: 1 },
      { replicationFactor: 2, constraints: { notBrokers: { disk: 'hdd' } } },
      { replicationFactor: 3 },
    ]);
    return [
      () => admin.call('resource.alter', { name: 'old', replicationFactor: random.pick([2, 3]) }),
      () => admin.call('resource.alter', { name: 'old', labels: { n: String(random.between(0, 9)) } }),
      async () => {
        await admin.call('resource.delete', { name: 'new' }).catch(unlessRefused);
        await admin.call('resource.create', { name: 'new', shards: 8, ...settings });
      },
      () => admin.call(random.pick(['broker.cordon', 'broker.uncordon'] as const), { id: 'b4' }),
      () => admin.call(random.pick(['broker.drain', 'broker.undrain'] as const), { id: 'b4' }),
      () => admin.call('placement.pause', scope),
      () => admin.call('placement.resume', scope),
      () => admin.call('placement.resume'),
      () => admin.call('placement.rebalance'),
      () => admin.call('placement.discard'),
      () => admin.call('move.cancelAll', scope),
      () => admin.call('move.cancel', { shard }),
      () => admin.call('move.start', { shard, to: random.pick(BROKERS) }),
      () => admin.call('broker.set', { id: 'b2', weight: random.pick([1, 2]) }),
      () => admin.call('placement.policy.set', { settleMs: random.pick([0, 10_000]) }),
      () => admin.call('placement.status'),
    ];
  }

  async #give(order: () => Promise<unknown>): Promise<void> {
    const { world } = this.#site;
    const beganAtMs = world.nowMs;
    await order().catch(unlessRefused);
    if (world.nowMs - beganAtMs > ANSWER_MS)
      throw new Error(`a command has waited for a layout: ${String(order)}`);
  }

  #watch(): void {
    const { nodes, world } = this.#site;
    const { state, feed } = nodes.node;
    feed.subscribe(
      state.revision,
      ({ changes }) =>
        guarded(world, () => {
          for (const change of changes) {
            if (change.kind !== 'assignment') continue;
            const broken = findBroken(state, change.previous, change.assignment);
            if (broken !== null)
              throw new Error(`a step breaks an order: ${change.assignment.shard}: ${broken}`);
          }
        }),
      () => world.fail(new Error('the feed has lost changes')),
    );
  }

  async #untilLevel(): Promise<void> {
    const { admin, world } = this.#site;
    const endMs = world.nowMs + REST_MS;
    while ((await admin.call('cluster.status')).placement.level !== true) {
      if (world.nowMs > endMs) throw new Error('no progress: the cluster does not come to rest');
      await world.pause(2_000);
    }
  }
}

/** An order may not fit the moment, like the cancellation of a move that is over. */
function unlessRefused(error: unknown): void {
  if (!(error instanceof EvenkeelError) || !['refused', 'not_found', 'stale'].includes(error.code))
    throw error;
}
