// Producers write until the disks of all copies are full, and an operator then trims the shards.
import { playOut } from '../world/play.ts';
import { SimRandom } from '../world/random.ts';
import type { SimWorld } from '../world/world.ts';
import { Producers } from './producers.ts';
import { StreamSite, type Setting } from './site.ts';

const LONGEST_MS = 600_000;
const MIB = 2 ** 20;
const BROKERS = ['b1', 'b2', 'b3'];
/** Producers that get no append acknowledged for this long have filled the disks, ms. A copy may hold them up for 10 s. */
const STOPPED_MS = 15_000;
/** A broker takes appends again within this time after a trim, ms. */
const RESUME_MS = 20_000;
/** A run ends once this many times the records that filled the disks are acknowledged. */
const REFILLED = 1.5;

function drawSetting(random: SimRandom): Setting {
  return {
    shards: random.pick([1, 3]),
    producersPerShard: random.pick([1, 8]),
    recordBytes: random.pick([16_000, 100_000]),
    syncMs: random.pick([2, 8]),
    delayMs: random.pick([1, 10]),
    ...{ recordsPerAppend: 1, diskBytesPerMs: 1_000, linkBytesPerMs: 8_000 },
    ...{ copyRate: Infinity, copyBytesPerSecond: 2 ** 26, maxShardBytes: undefined },
  };
}

/** Plays one run with disks that fill. Returns how many records were acknowledged. */
export async function playFilling(world: SimWorld, seed: number): Promise<number> {
  const random = new SimRandom(seed, 'filling');
  const site = new StreamSite(world, drawSetting(random));
  for (const id of BROKERS) limitDisk(site, id, random.pick([50, 50, 70]) * MIB);
  const producers = Array.from(
    { length: site.setting.shards },
    (_, n) => new Producers(site, `stream:full/${n}`),
  );
  try {
    await playOut(world, play(site, producers), LONGEST_MS);
  } catch (error) {
    if (error instanceof Error) error.message += `\n  ${JSON.stringify(site.setting)}`;
    throw error;
  }
  return countOf(producers);
}

function countOf(producers: readonly Producers[]): number {
  return producers.reduce((sum, { count }) => sum + count, 0);
}

function recordsOn(site: StreamSite, id: string): number {
  return (site.brokers.get(id)?.copies() ?? []).reduce((sum, { start, end }) => sum + end - start, 0);
}

/** Makes the broker's records, also the deleted ones, use up its disk. A write to a full disk fails, which stops the broker and so fails the run. */
function limitDisk(site: StreamSite, id: string, sizeBytes: number): void {
  const freeBytes = (): number => {
    const records = recordsOn(site, id) + site.machines.disk(id).deadRows;
    return Math.max(0, sizeBytes - records * site.setting.recordBytes);
  };
  Object.defineProperties(site.machines.disk(id).faults, {
    freeBytes: { get: freeBytes },
    full: { get: () => freeBytes() === 0 },
  });
}

async function play(site: StreamSite, producers: readonly Producers[]): Promise<void> {
  const { world, admin } = site;
  await site.nodes.formEmpty();
  await admin.call('placement.policy.set', { settleMs: 0 });
  for (const id of BROKERS) await site.start(id);
  await world.pause(1_000);
  await admin.call('resource.create', {
    name: 'full',
    shards: producers.length,
    replicationFactor: 3,
    minInSync: 1,
  });
  while (site.rows.length < producers.length) await world.pause(200);
  for (const each of producers) each.start();

  const quietForMs = (): number => world.nowMs - Math.max(...producers.map((each) => each.acknowledgedAtMs));
  const failing = async (): Promise<string[]> =>
    (await admin.call('cluster.health')).checks.flatMap(({ name, ok }) => (ok ? [] : name));
  let wasWarned = false;
  while (quietForMs() < STOPPED_MS) {
    await world.pause(500);
    const checks = await failing();
    wasWarned ||= checks.includes('space') && !checks.includes('appends');
  }
  if (!wasWarned) throw new Error('untrue: health gave no warning before appends were refused');
  if (!(await failing()).includes('appends'))
    throw new Error('untrue: health does not say that appends are refused');
  for (const each of producers) await each.verify();

  const heldWhenFull = new Map(BROKERS.map((id) => [id, recordsOn(site, id)]));
  for (const broker of site.brokers.values())
    for (const { shard, end } of broker.copies()) await broker.trim(shard, end);
  const [trimmedAtMs, countWhenFull] = [world.nowMs, countOf(producers)];
  while (producers.some(({ acknowledgedAtMs }) => acknowledgedAtMs < trimmedAtMs)) {
    if (world.nowMs > trimmedAtMs + RESUME_MS)
      throw new Error('no progress: a shard takes no appends after the trim');
    await world.pause(200);
  }
  // A few appends may fit without any freed space, so the disks must take much more than that.
  while (countOf(producers) < REFILLED * countWhenFull) {
    if (quietForMs() > RESUME_MS) throw new Error('no progress: the trim has freed too little space');
    await world.pause(200);
  }
  for (const each of producers) each.stop();
  // The other two copies can take all those appends, so only this shows a follower that has stayed full.
  // One that has taken as many records as before has rightly filled again, since a larger disk sets the count.
  const isStuck = (id: string): boolean =>
    site.rows.some(({ inSync }) => !inSync.includes(id)) && recordsOn(site, id) < heldWhenFull.get(id)!;
  for (const endMs = world.nowMs + RESUME_MS; BROKERS.some(isStuck);) {
    if (world.nowMs > endMs) throw new Error('no progress: a copy stays out of sync after the trim');
    await world.pause(200);
  }
}
