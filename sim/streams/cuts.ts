// Brokers cannot reach each other, while the nodes hear them all. If enough copies in sync reach each other, their shard
// must take appends within a stated time, and then come to rest.
import { ignoreRefusal } from '../mistakes/refusal.ts';
import { playOut } from '../world/play.ts';
import { SimRandom } from '../world/random.ts';
import type { SimWorld } from '../world/world.ts';
import { Producers } from './producers.ts';
import { StreamSite, type Setting } from './site.ts';

const LONGEST_MS = 900_000;
const POLL_MS = 250;
/** Every shard takes appends again this long after a cut that refuses connections, ms. */
export const REFUSED_MS = 13_000;
/** The same after a cut that drops packets, which the brokers notice only by their silence, ms. */
export const DROPPED_MS = 24_000;
/** The same if only large messages are lost, ms. The old leader then joins the in-sync set once more, and is waited for. */
const LARGE_MESSAGES_MS = 35_000;
/** The real transport closes a silent connection after at most this long, ms. */
const SILENCE_MS = 10_000;
/** After a cut, the moves for balance have ended within this time, ms. */
const RESTS_AFTER_MS = 90_000;
/** No planned hand-over stops appends for longer, ms. */
const HAND_OVER_MS = 3_000;
const RECOVERY_MS = 180_000;

const CUTS = ['closed', 'cannotDial', 'pair', 'zones', 'largeMessages', 'all'] as const;
type Cut = (typeof CUTS)[number];

const SETTING: Setting = {
  ...{ shards: 6, producersPerShard: 1, recordsPerAppend: 1, recordBytes: 2_000, pauseMs: 400 },
  ...{ syncMs: 2, delayMs: 2, diskBytesPerMs: 500_000, linkBytesPerMs: 100_000 },
  ...{ copyRate: Infinity, copyBytesPerSecond: 2 ** 26, maxShardBytes: undefined },
};

/** Brokers with one stream and its producers, and the means to cut them from each other. */
export class CutSite extends StreamSite {
  readonly producers: Producers[] = [];
  /** The lines that the brokers have logged as warnings, each after its broker's id. */
  readonly warnings: string[] = [];
  readonly #ids = new Set<string>();

  constructor(world: SimWorld) {
    super(world, SETTING);
  }

  /** Starts the node and these brokers, each in the zone that its entry names, if any. */
  async form(brokers: Readonly<Record<string, string | null>>): Promise<void> {
    await this.nodes.formEmpty();
    await this.admin.call('placement.policy.set', { settleMs: 2_000 });
    for (const [id, zone] of Object.entries(brokers)) await this.join(id, zone === null ? {} : { zone });
    await this.world.pause(3_000);
  }

  join(
    id: string,
    own: {
      readonly zone?: string;
      readonly advertise?: string;
      readonly labels?: Record<string, string>;
    } = {},
  ): Promise<void> {
    const warn = (fields: object, text: string): void =>
      void this.warnings.push(`${id}: ${text} ${JSON.stringify(fields)}`);
    this.#ids.add(id);
    return this.start(id, undefined, { ...own, log: { info() {}, warn } });
  }

  /** Creates the stream `s`, with `minInSync` 1 unless given, and returns once each of its shards has taken appends. */
  async produce(stream: { readonly replicationFactor: number; readonly minInSync?: number }): Promise<void> {
    await this.admin.call('resource.create', { name: 's', shards: SETTING.shards, minInSync: 1, ...stream });
    await this.untilWell();
    this.producers.push(...this.rows.map(({ shard }) => new Producers(this, shard)));
    for (const each of this.producers) each.start();
    await this.world.pause(2_000);
  }

  /** Refuses the connections that each of `from` opens to each of `to`, or drops all packets between them. */
  cut(from: readonly string[], to: readonly string[], how: 'refuse' | 'drop' = 'refuse'): void {
    const { network } = this.machines;
    for (const [a, b] of pairs(from, to)) {
      if (how === 'refuse') network.setDialsRefused(a, b, true);
      else {
        network.setCut(a, b, true);
        network.setCut(b, a, true);
        this.world.schedule(SILENCE_MS, 'silence', () => network.breakConnections(a, b));
      }
    }
  }

  dropLargeMessages(id: string): void {
    for (const [a, b] of [...pairs([id], this.ids), ...pairs(this.ids, [id])])
      this.machines.network.link(a, b).maxFrameBytes = 1_400;
  }

  heal(): void {
    const { network } = this.machines;
    this.closed.clear();
    for (const [a, b] of pairs(this.ids, this.ids)) {
      network.setDialsRefused(a, b, false);
      network.setCut(a, b, false);
      network.link(a, b).maxFrameBytes = 0;
    }
  }

  get ids(): string[] {
    return [...this.#ids];
  }

  /** Fails the run if some shard goes without an append for longer than `mostMs` during the next `forMs`. */
  async expectAppends(forMs: number, mostMs: number): Promise<void> {
    const { world } = this;
    for (const endMs = world.nowMs + forMs; world.nowMs < endMs; await world.pause(POLL_MS)) {
      const late = this.producers.find(({ acknowledgedAtMs }) => world.nowMs - acknowledgedAtMs > mostMs);
      if (late !== undefined)
        throw new Error(`no progress: ${late.shard} has taken no append for ${mostMs} ms\n  ${this.summary}`);
    }
  }

  /** Fails the run if a row changes during the next `forMs`. */
  async expectRest(forMs: number): Promise<void> {
    const generations = (): string => this.rows.map(({ generation }) => generation).join();
    const before = [generations(), this.summary];
    await this.world.pause(forMs);
    if (generations() !== before[0]) throw new Error(`no rest: from ${before[1]}\n  to ${this.summary}`);
  }

  /** Waits until health passes, and nothing is left to move. */
  async untilWell(): Promise<void> {
    const { world, admin } = this;
    for (const endMs = world.nowMs + RECOVERY_MS; ; await world.pause(1_000)) {
      const health = await admin.call('cluster.health').catch(ignoreRefusal);
      const isAtRest = this.rows.every(
        ({ aim, move, state }) => state === 'active' && move === null && aim === undefined,
      );
      // Only some shards have producers, so the load may be uneven.
      const isHealthy = health?.checks.every(({ name, ok }) => ok || name === 'load') === true;
      if (isHealthy && isAtRest && this.rows.length > 0 && this.nodes.node.state.events.length === 0) return;
      if (world.nowMs > endMs)
        throw new Error(
          `no progress: not well: ${JSON.stringify(health?.checks.filter(({ ok }) => !ok))}\n  ${this.summary}`,
        );
    }
  }

  /** Stops the producers, and checks that no acknowledged record is lost. */
  async verify(): Promise<void> {
    for (const each of this.producers) each.stop();
    await this.world.pause(2_000);
    for (const each of this.producers) await each.verify();
  }

  /** Each shard's leader, and its copies in sync. */
  get summary(): string {
    return this.rows.map(({ leader, inSync }) => `${leader}(${inSync.join(' ')})`).join(', ');
  }
}

function pairs(from: readonly string[], to: readonly string[]): [string, string][] {
  return from.flatMap((a) => to.flatMap((b): [string, string][] => (a === b ? [] : [[a, b]])));
}

/** Plays one cut and its end. Returns how many records were acknowledged. */
export async function playCut(world: SimWorld, seed: number): Promise<number> {
  const random = new SimRandom(seed, 'cuts');
  const site = new CutSite(world);
  const drawn = {
    cut: CUTS[seed % CUTS.length]!,
    minInSync: random.pick([1, 2, 2]),
    how: random.pick(['refuse', 'refuse', 'drop'] as const),
    brokers: random.pick([3, 4, 6]),
  };
  try {
    await playOut(world, play(site, drawn, random), LONGEST_MS);
  } catch (error) {
    if (error instanceof Error) error.message += `\n  ${JSON.stringify(drawn)}`;
    throw error;
  }
  return site.producers.reduce((sum, { count }) => sum + count, 0);
}

interface Drawn {
  readonly cut: Cut;
  readonly minInSync: number;
  readonly how: 'refuse' | 'drop';
  readonly brokers: number;
}

async function play(
  site: CutSite,
  { cut, minInSync, how, brokers }: Drawn,
  random: SimRandom,
): Promise<void> {
  const { world, admin } = site;
  const ids = Array.from({ length: cut === 'zones' ? 6 : brokers }, (_, n) => `b${n + 1}`);
  await site.form(Object.fromEntries(ids.map((id, n) => [id, cut === 'zones' ? `z${n % 3}` : null])));
  await site.produce({ replicationFactor: 3, minInSync });
  await world.pause(random.between(0, 2_000));
  const [first = '', second = ''] = random.shuffle(ids);
  const zone = ['b1', 'b4'];
  if (cut === 'closed') site.cut(ids, [first], how);
  if (cut === 'cannotDial') site.cut([first], ids);
  if (cut === 'pair') for (const [a, b] of pairs([first, second], [first, second])) site.cut([a], [b], how);
  if (cut === 'zones')
    site.cut(
      ids.filter((id) => !zone.includes(id)),
      zone,
      how,
    );
  if (cut === 'largeMessages') site.dropLargeMessages(first);
  if (cut === 'all') site.cut(ids, ids, how);
  // A leader that goes on alone keeps its shard, so its producers must still reach it.
  if (cut === 'closed' && minInSync > 1 && random.chance(0.5)) site.closed.add(first);

  const epochs = site.rows.map(({ epoch }) => epoch).join();
  if (cut === 'all' && minInSync > 1) await world.pause(RESTS_AFTER_MS);
  else
    await site.expectAppends(
      RESTS_AFTER_MS,
      cut === 'largeMessages' ? LARGE_MESSAGES_MS : how === 'drop' ? DROPPED_MS : REFUSED_MS,
    );
  if (cut === 'all' && how === 'refuse' && site.rows.map(({ epoch }) => epoch).join() !== epochs)
    throw new Error(`no rest: a leadership has moved among brokers that are all cut off: ${site.summary}`);
  await site.expectRest(60_000);
  const { checks } = await admin.call('cluster.health');
  const shareShard = site.rows.some(
    ({ leader, replicas }) =>
      [first, second].includes(leader) && replicas.includes(first) && replicas.includes(second),
  );
  if ((cut !== 'pair' || shareShard) && checks.find(({ name }) => name === 'links')?.ok !== false)
    throw new Error('untrue: health does not name the cut');

  if (cut === 'pair' && ids.length === 3) {
    for (const method of ['broker.maintenance', 'broker.endMaintenance'] as const) {
      await admin.call(method, { id: first });
      await site.expectAppends(30_000, HAND_OVER_MS);
    }
  }
  site.heal();
  await site.untilWell();
  await site.verify();
}
