import { AdminClient } from '../../src/client/index.ts';
import type { AssignmentRow } from '../../src/state/index.ts';
import { Machines } from '../mistakes/machines.ts';
import { Nodes } from '../mistakes/nodes.ts';
import { ignoreRefusal } from '../mistakes/refusal.ts';
import type { SimWorld } from '../world/world.ts';
import { ENDPOINTS, LAYERS, type Host, type Layer } from './layers.ts';

export const NODE = 'n1';
const SHARDS = 3;
const APPEND_EVERY_MS = 250;
const POLL_MS = 100;
const RECOVERY_MS = 240_000;
/** The real transport closes a silent connection after at most this long, ms. */
const SILENCE_MS = 10_000;

/** `silent` drops packets in both directions, `oneWay` only those of the first host, and `reset` breaks and refuses connections. */
export const CUTS = ['silent', 'oneWay', 'reset'] as const;
export type Cut = (typeof CUTS)[number];
export type Link = readonly [from: string, to: string];

/** One node, and brokers of one layer with a stream of three copies and `minInSync` 2, to which a client appends. */
export class CopySite {
  readonly world: SimWorld;
  readonly ids: readonly string[];
  readonly admin: AdminClient;
  readonly nodes: Nodes;
  readonly layer: Layer;
  isAppending = true;
  readonly #machines: Machines;
  readonly #hosts = new Map<string, Host>();
  readonly #acknowledged = new Map<string, number[]>();
  /** For each shard, when the latest append was sent that has been acknowledged, ms. */
  readonly #servedAtMs = new Map<string, number>();
  /** The cuts that last. A cut that has been healed and made again is another object. */
  readonly #cuts = new Set<{ readonly link: Link }>();
  #values = 0;

  constructor(world: SimWorld, layer: keyof typeof LAYERS, brokers: number) {
    this.world = world;
    this.ids = Array.from({ length: brokers }, (_, n) => `b${n + 1}`);
    this.#machines = new Machines(world);
    const { clock, net } = this.#machines.begin('operator');
    this.admin = new AdminClient({ clock, net, endpoints: ENDPOINTS });
    this.nodes = new Nodes(this.#machines, [NODE], this.admin);
    this.layer = new LAYERS[layer](this.#machines);
  }

  get rows(): AssignmentRow[] {
    return this.nodes.node.state.assignments.list();
  }

  get count(): number {
    return [...this.#acknowledged.values()].reduce((sum, { length }) => sum + length, 0);
  }

  /** Each shard's leader, its state, its copies in sync, and its eligible ones. */
  get summary(): string {
    const words = ({ leader, state, inSync, eligible }: AssignmentRow): string =>
      `${leader} ${state} (${inSync.join(' ')}${eligible === undefined ? '' : `; ${eligible.join(' ')}`})`;
    return this.rows.map(words).join(', ');
  }

  async form(): Promise<void> {
    await this.nodes.formEmpty();
    await this.admin.call('placement.policy.set', { settleMs: 2_000 });
    for (const id of this.ids) await this.start(id);
    await this.admin.call('resource.create', { name: 's', shards: SHARDS });
    await this.untilWell();
    for (const { shard } of this.rows) this.world.guard(this.#produce(shard));
    await this.world.pause(5_000);
  }

  async start(id: string): Promise<void> {
    this.#hosts.set(id, await this.layer.start(id));
  }

  /** Ends a broker: in good order, by a signal that closes its connections, or by a power cut that closes none. */
  async end(id: string, how: 'stop' | 'kill' | 'power'): Promise<void> {
    const { network } = this.#machines;
    if (how === 'stop') await this.#hosts.get(id)?.close();
    this.#hosts.delete(id);
    if (how === 'power') network.setPower(id, false);
    this.#machines.kill(id).settle(how === 'power');
  }

  async powerOn(id: string): Promise<void> {
    this.#machines.network.setPower(id, true);
    await this.start(id);
  }

  cut(links: readonly Link[], how: Cut): void {
    const { network } = this.#machines;
    for (const link of links) {
      const [a, b] = link;
      const cut = { link };
      this.#cuts.add(cut);
      if (how === 'reset') {
        network.setDialsRefused(a, b, true);
        network.setDialsRefused(b, a, true);
        network.breakConnections(a, b);
        continue;
      }
      network.setCut(a, b, true);
      if (how === 'silent') network.setCut(b, a, true);
      this.world.schedule(SILENCE_MS, 'silence', () => this.#cuts.has(cut) && network.breakConnections(a, b));
    }
  }

  /** Ends the cuts that `keeps` does not name. */
  heal(keeps: (link: Link) => boolean = () => false): void {
    const { network } = this.#machines;
    for (const cut of [...this.#cuts].filter(({ link }) => !keeps(link))) {
      const [a, b] = cut.link;
      this.#cuts.delete(cut);
      for (const [from, to] of [cut.link, [b, a] as const]) {
        network.setDialsRefused(from, to, false);
        network.setCut(from, to, false);
      }
    }
  }

  /** Fails the run unless every shard acknowledges a new append within this time. */
  async expectServed(withinMs: number, why: string): Promise<void> {
    const { world } = this;
    const sinceMs = world.nowMs;
    this.isAppending = true;
    for (; ; await world.pause(POLL_MS)) {
      const late = this.rows.find(({ shard }) => (this.#servedAtMs.get(shard) ?? -1) < sinceMs);
      if (late === undefined) return;
      if (world.nowMs - sinceMs > withinMs)
        throw new Error(
          `unserved: ${late.shard} takes no append ${withinMs} ms after ${why}\n  ${this.summary}`,
        );
    }
  }

  /** Waits until every shard has all its copies in sync, and nothing is left to move. */
  async untilWell(): Promise<void> {
    const { world } = this;
    const isWell = ({ aim, move, state, inSync }: AssignmentRow): boolean =>
      state === 'active' && move === null && aim === undefined && inSync.length === 3;
    for (const endMs = world.nowMs + RECOVERY_MS; ; await world.pause(1_000)) {
      if (this.rows.length === SHARDS && this.rows.every(isWell)) return;
      if (world.nowMs > endMs) throw new Error(`no progress: not well: ${this.summary}`);
    }
  }

  /** Checks that each shard has every value that it has acknowledged, and none twice. */
  async verify(): Promise<void> {
    for (const [shard, values] of this.#acknowledged) {
      const acknowledged = [...values];
      const read = await this.#read(shard);
      const found = new Set(read);
      const lost = acknowledged.filter((value) => !found.has(value));
      if (lost.length > 0) throw new Error(`unsafe: ${shard} has lost ${lost.length} acknowledged records`);
      if (found.size < read.length) throw new Error(`unsafe: ${shard} has a record twice`);
    }
  }

  async #read(shard: string): Promise<number[]> {
    for (const endMs = this.world.nowMs + RECOVERY_MS; this.world.nowMs < endMs;) {
      const leader = this.nodes.node.state.assignments.get(shard)?.leader ?? '';
      const values = await this.#hosts.get(leader)?.read(shard).catch(ignoreRefusal);
      if (values !== undefined) return values;
      await this.world.pause(POLL_MS);
    }
    throw new Error(`unserved: ${shard} cannot be read\n  ${this.summary}`);
  }

  /** Offers a value of its own to every broker, since one that does not lead must refuse it. */
  async #produce(shard: string): Promise<void> {
    const acknowledged: number[] = [];
    this.#acknowledged.set(shard, acknowledged);
    for (; ; await this.world.pause(APPEND_EVERY_MS)) {
      for (const host of this.isAppending ? this.#hosts.values() : []) {
        const [value, sentAtMs] = [++this.#values, this.world.nowMs];
        const note = (): void => {
          acknowledged.push(value);
          this.#servedAtMs.set(shard, Math.max(sentAtMs, this.#servedAtMs.get(shard) ?? 0));
        };
        // An engine refuses with errors of its own, so no error tells of a bug here.
        host.append(shard, value).then(note, () => {});
      }
    }
  }
}
