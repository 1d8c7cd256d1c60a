// One broker of three is sick for a while. A full disk may stop a shard no longer than a dead broker does, and a slow link
// for little longer than a copy may lag.
import { playOut } from '../world/play.ts';
import { SimRandom } from '../world/random.ts';
import type { SimWorld } from '../world/world.ts';
import { Producers } from './producers.ts';
import { StreamSite, type Setting } from './site.ts';

const LONGEST_MS = 600_000;
const KIB = 1024;
const MIB = KIB * KIB;
const BROKERS = ['b1', 'b2', 'b3'];
const SICK = 'b1';
const SICK_MS = 60_000;
const POLL_MS = 250;
/** How long an append may wait, with all its attempts, ms. A dead broker is declared down after 6.5 s. */
const MOST_WAIT_MS = 7_500;
/** The same behind a slow link, ms. It looks like a burst at first, so the copy may lag for its 10 s. */
const MOST_WAIT_FOR_LINK_MS = 13_000;
/** The broker has its copies in sync and its share of leaders again within this time, ms. */
const RECOVERY_MS = 120_000;
const FAST_BYTES_PER_MS = 100_000;

/** Another program leaves a disk `full` so little that it refuses appends, and one that is `exhausted` takes no record. */
const SICKNESSES = ['dead', 'full', 'exhausted', 'slowLink', 'slowLink'] as const;
type Sickness = (typeof SICKNESSES)[number];

function drawSetting(random: SimRandom, sickness: Sickness): Setting {
  const load =
    sickness === 'slowLink'
      ? { shards: random.pick([60, 90]), recordBytes: 384 * KIB, pauseMs: 8_000 }
      : { shards: random.pick([3, 12]), recordBytes: 100, pauseMs: 500 };
  return {
    ...load,
    syncMs: random.pick([2, 8]),
    delayMs: random.pick([1, 10]),
    ...{
      producersPerShard: 1,
      recordsPerAppend: 1,
      diskBytesPerMs: 500_000,
      linkBytesPerMs: FAST_BYTES_PER_MS,
    },
    ...{ copyRate: Infinity, copyBytesPerSecond: 2 ** 26, maxShardBytes: undefined },
  };
}

/** Plays one sickness of a broker. Returns how many records were acknowledged. */
export async function playSickBroker(world: SimWorld, seed: number): Promise<number> {
  const random = new SimRandom(seed, 'sick broker');
  const sickness = SICKNESSES[seed % SICKNESSES.length]!;
  const site = new StreamSite(world, drawSetting(random, sickness));
  const producers: Producers[] = [];
  try {
    await playOut(world, play(site, sickness, producers), LONGEST_MS);
  } catch (error) {
    if (error instanceof Error) error.message += `\n  ${sickness} ${JSON.stringify(site.setting)}`;
    throw error;
  }
  return producers.reduce((sum, { count }) => sum + count, 0);
}

async function play(site: StreamSite, sickness: Sickness, producers: Producers[]): Promise<void> {
  const { world, admin, setting } = site;
  await site.nodes.formEmpty();
  await admin.call('placement.policy.set', { settleMs: 0 });
  for (const id of BROKERS) await site.start(id);
  await world.pause(1_000);
  await admin.call('resource.create', {
    name: 's',
    shards: setting.shards,
    replicationFactor: 3,
    minInSync: 2,
  });
  await untilWell(site);
  // A slow link matters to the shards of one leader, so the others stay quiet, which keeps the run short.
  const written = site.rows.filter(({ leader }) => sickness !== 'slowLink' || leader === 'b2');
  producers.push(...written.map(({ shard }) => new Producers(site, shard)));
  for (const each of producers) each.start();
  await world.pause(2_000);

  await setSickness(site, sickness, true);
  if (sickness === 'dead') for (const each of producers) each.start();
  await watch(site, producers, sickness === 'slowLink' ? MOST_WAIT_FOR_LINK_MS : MOST_WAIT_MS);
  await setSickness(site, sickness, false);
  await untilWell(site);
  for (const each of producers) each.stop();
  await world.pause(2_000);
  for (const each of producers) await each.verify();
}

async function setSickness(site: StreamSite, sickness: Sickness, isSick: boolean): Promise<void> {
  const { faults } = site.machines.disk(SICK);
  if (sickness === 'slowLink')
    site.machines.network.link('b2', SICK).bytesPerMs = isSick ? 500 : FAST_BYTES_PER_MS;
  else if (sickness !== 'dead')
    faults.freeBytes = isSick ? { full: 11 * MIB, exhausted: MIB }[sickness] : 2 ** 40;
  else if (isSick) site.kill(SICK);
  else await site.start(SICK);
}

/** Checks, for as long as the sickness lasts, that every shard takes appends and that no copy or leadership flaps. */
async function watch(site: StreamSite, producers: readonly Producers[], mostWaitMs: number): Promise<void> {
  const { world, setting } = site;
  const hasLeft = new Set<string>();
  let hasLedNothing = false;
  for (const endMs = world.nowMs + SICK_MS; world.nowMs < endMs; await world.pause(POLL_MS)) {
    for (const { shard, acknowledgedAtMs } of producers) {
      const waitsMs = Math.round(world.nowMs - acknowledgedAtMs - (setting.pauseMs ?? 0));
      if (waitsMs > mostWaitMs)
        throw new Error(`no progress: ${shard} has taken no append for ${waitsMs} ms`);
    }
    for (const { shard, inSync } of site.rows) {
      if (!inSync.includes(SICK)) hasLeft.add(shard);
      else if (hasLeft.has(shard))
        throw new Error(`bound: the sick copy of ${shard} has joined the in-sync set again`);
    }
    const led = site.rows.find(({ leader }) => leader === SICK);
    if (led === undefined) hasLedNothing = true;
    else if (hasLedNothing) throw new Error(`bound: the sick broker leads ${led.shard} again`);
  }
}

async function untilWell(site: StreamSite): Promise<void> {
  const { world, setting } = site;
  const isWell = (): boolean =>
    site.rows.filter(({ state, inSync }) => state === 'active' && inSync.length === 3).length ===
      setting.shards && site.rows.filter(({ leader }) => leader === SICK).length === setting.shards / 3;
  for (const endMs = world.nowMs + RECOVERY_MS; !isWell(); await world.pause(POLL_MS))
    if (world.nowMs > endMs)
      throw new Error(`no progress: ${SICK} lacks copies in sync, or its share of leaders`);
}
