// A broker starts from its checkpoint, as a rule with a flipped bit in an old record. Before its check has come that far,
// it is left as the only copy in sync. No record that is acknowledged may be lost.
import { recordKey } from '../../src/broker/index.ts';
import { playOut } from '../world/play.ts';
import { SimRandom } from '../world/random.ts';
import type { SimWorld } from '../world/world.ts';
import { Producers } from './producers.ts';
import { StreamSite, type Setting } from './site.ts';

const LONGEST_MS = 900_000;
const RESTARTED = 'b1';
const ARCHIVE = 'stream:archive/0';
/** With this many records the broker writes a checkpoint, and its check takes 64 reads. */
const OLD_RECORDS = 16_384;
const RECORDS_PER_APPEND = 512;
const OLD_RECORD_BYTES = 8;
/** A read takes half of this on average. So the check needs about 10 s at full speed, and 50 s otherwise. */
const READ_MAX_MS = 300;
/** The time for the cluster to notice that the others are gone, and for the check at full speed, ms. */
const HURRIED_MS = 32_000;
const RECOVERY_MS = 180_000;
const POLL_MS = 250;

/** What leaves the restarted broker alone. Only an operator who is `careful` asks `can-stop` first, and in a `rolling`
 * restart the others have the time to wait for the check. */
const DEPARTURES = ['killed', 'stopped', 'careful', 'exhausted', 'rolling'] as const;
type Departure = (typeof DEPARTURES)[number];

interface Scene {
  readonly departure: Departure;
  readonly others: readonly string[];
  readonly isDamaged: boolean;
}

function drawSetting(random: SimRandom): Setting {
  return {
    ...{ shards: 3, producersPerShard: 1, recordsPerAppend: 1, recordBytes: 100, pauseMs: 200 },
    ...{ syncMs: random.pick([2, 8]), delayMs: random.pick([1, 10]) },
    ...{ diskBytesPerMs: 500_000, linkBytesPerMs: 100_000 },
    ...{ copyRate: Infinity, copyBytesPerSecond: 2 ** 26, maxShardBytes: undefined },
  };
}

/** Plays one restart. Returns how many records were acknowledged. */
export async function playLateDamage(world: SimWorld, seed: number): Promise<number> {
  const random = new SimRandom(seed, 'late damage');
  const scene: Scene = {
    departure: DEPARTURES[seed % DEPARTURES.length]!,
    others: random.chance(0.7) ? ['b2'] : ['b2', 'b3'],
    isDamaged: random.chance(0.7),
  };
  const site = new StreamSite(world, drawSetting(random));
  const producers = Array.from(
    { length: site.setting.shards },
    (_, n) => new Producers(site, `stream:orders/${n}`),
  );
  try {
    await playOut(world, play(site, scene, producers, random), LONGEST_MS);
  } catch (error) {
    if (error instanceof Error) error.message += `\n  ${JSON.stringify({ ...scene, ...site.setting })}`;
    throw error;
  }
  return producers.reduce((sum, { count }) => sum + count, 0);
}

async function play(
  site: StreamSite,
  scene: Scene,
  producers: readonly Producers[],
  random: SimRandom,
): Promise<void> {
  const { world } = site;
  await fill(site, [RESTARTED, ...scene.others]);
  for (const each of producers) each.start();
  await world.pause(2_000);
  await restart(site, scene, random);
  const hasEnded = (): boolean => !site.brokers.has(RESTARTED);
  await until(site, 'the restarted broker is in sync', () => hasEnded() || isWhole(site));
  await expectHealthToSay(site);

  await leaveAlone(site, scene);
  if (scene.departure === 'rolling' && !scene.isDamaged && (await isChecking(site)))
    throw new Error(`no progress: a rolling restart has left ${RESTARTED} alone before its check has ended`);
  for (const each of producers) each.start();
  const leftAtMs = world.nowMs;
  const takesAppends = (): boolean =>
    producers.every(({ acknowledgedAtMs }) => acknowledgedAtMs > leftAtMs + 1_000);
  const isChecked = scene.isDamaged ? hasEnded : takesAppends;
  await until(site, 'the check ends at full speed', isChecked, HURRIED_MS);

  await recover(site, scene);
  for (const each of producers) each.start();
  await until(site, 'every copy is in sync again', () => isWhole(site));
  for (const each of producers) each.stop();
  await world.pause(2_000);
  for (const each of producers) await each.verify();
}

/** Starts the brokers, each with a copy of every shard, and gives them old records. */
async function fill(site: StreamSite, brokers: readonly string[]): Promise<void> {
  const { world, admin, setting } = site;
  const replicationFactor = brokers.length;
  await site.nodes.formEmpty();
  await admin.call('placement.policy.set', { settleMs: 0 });
  for (const id of brokers) await site.start(id);
  await world.pause(1_000);
  await admin.call('resource.create', { name: 'archive', shards: 1, replicationFactor, minInSync: 1 });
  await admin.call('resource.create', {
    name: 'orders',
    shards: setting.shards,
    replicationFactor,
    minInSync: 1,
  });
  await until(site, 'the streams are served', () => isWhole(site));
  await world.pause(2_000);
  const payloads = Array.from({ length: RECORDS_PER_APPEND }, () => Buffer.alloc(OLD_RECORD_BYTES));
  for (let count = 0; count < OLD_RECORDS; count += payloads.length)
    await site.leaderOf(ARCHIVE)!.append(ARCHIVE, payloads);
}

async function restart(site: StreamSite, { isDamaged }: Scene, random: SimRandom): Promise<void> {
  await site.brokers.get(RESTARTED)?.close();
  site.kill(RESTARTED);
  const disk = site.machines.disk(RESTARTED);
  if (isDamaged) {
    const store = disk.durableStore('data/records')!;
    const records = store.range({ gte: recordKey(0, 0), lt: recordKey(2 ** 32 - 1, 0), limit: Infinity });
    const old = records.filter(([, value]) => value.length < site.setting.recordBytes);
    // The record is one that the checkpoint covers, and that the check reaches late.
    const [key, value] = old[Math.floor(random.between(0.6, 0.7) * old.length)]!;
    value[value.length - 1]! ^= 1;
    store.apply([{ type: 'put', key, value }]);
  }
  await site.start(RESTARTED, (error) => {
    if (isDamaged && error.message.includes('is damaged')) site.kill(RESTARTED);
    else site.world.fail(error);
  });
  disk.faults.readMaxMs = READ_MAX_MS;
}

async function expectHealthToSay({ admin }: StreamSite): Promise<void> {
  const { checks } = await admin.call('cluster.health', {});
  const storage = checks.find(({ name }) => name === 'storage');
  if (storage?.ok !== true || !storage.detail.includes(`${RESTARTED} is checking`))
    throw new Error(`untrue: health does not say that ${RESTARTED} is checking: ${storage?.detail}`);
}

async function isChecking({ admin }: StreamSite): Promise<boolean> {
  const { checks } = await admin.call('cluster.health', {});
  return checks.some(({ detail }) => detail.includes(`${RESTARTED} is checking`));
}

async function leaveAlone(site: StreamSite, { departure, others, isDamaged }: Scene): Promise<void> {
  for (const id of others) {
    if (departure === 'exhausted') {
      site.machines.disk(id).faults.freeBytes = 1;
      continue;
    }
    if (departure === 'careful' && !(await waitUntilCanStop(site, id))) return;
    if (departure === 'careful' && isDamaged && id === others.at(-1))
      throw new Error(`untrue: ${id} can stop, although the only other copies are damaged`);
    const timeoutMs = departure === 'rolling' ? 2 * HURRIED_MS : 4_000;
    if (departure !== 'killed') await site.brokers.get(id)?.close({ timeoutMs });
    site.kill(id);
  }
}

/** Returns whether the broker can stop, which it cannot once the restarted one has ended. */
async function waitUntilCanStop({ admin, world, brokers }: StreamSite, id: string): Promise<boolean> {
  for (const endMs = world.nowMs + HURRIED_MS; world.nowMs < endMs; await world.pause(POLL_MS)) {
    if ((await admin.call('broker.canStop', { id })).canStop) return true;
    if (!brokers.has(RESTARTED)) return false;
  }
  throw new Error(`no progress: can-stop ${id} waits, and the check does not hurry`);
}

/** Does what the manual says: a damaged broker starts empty, and each shard that waits adopts its longest copy. */
async function recover(site: StreamSite, { others, isDamaged }: Scene): Promise<void> {
  const { world, admin, brokers, machines } = site;
  for (const id of others) {
    machines.disk(id).faults.freeBytes = 2 ** 40;
    if (!brokers.has(id)) await site.start(id);
  }
  machines.disk(RESTARTED).faults.readMaxMs = 1;
  if (!isDamaged) return;
  machines.disk(RESTARTED).wipe();
  await world.pause(10_000);
  await site.start(RESTARTED);
  await world.pause(5_000);
  for (const { shard } of site.rows.filter(({ inSync }) => !others.some((id) => inSync.includes(id)))) {
    const endOn = (id: string): number => brokers.get(id)?.offsets(shard)?.end ?? 0;
    await admin.call('shard.adopt', { shard, from: others.toSorted((a, b) => endOn(b) - endOn(a))[0]! });
  }
}

function isWhole({ rows, setting }: StreamSite): boolean {
  const whole = rows.filter(
    ({ state, inSync, replicas, move }) =>
      state === 'active' && move === null && inSync.length === replicas.length,
  );
  return whole.length === setting.shards + 1;
}

async function until(
  { world }: StreamSite,
  what: string,
  holds: () => boolean,
  mostMs = RECOVERY_MS,
): Promise<void> {
  for (const endMs = world.nowMs + mostMs; !holds(); await world.pause(POLL_MS))
    if (world.nowMs > endMs) throw new Error(`no progress: not within ${mostMs} ms: ${what}`);
}
