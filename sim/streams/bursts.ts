// Many shards of one leader get large appends at the same moment, and all share one slow link to their follower.
import { playOut } from '../world/play.ts';
import { SimRandom } from '../world/random.ts';
import type { SimWorld } from '../world/world.ts';
import { StreamSite, type Setting } from './site.ts';

const LONGEST_MS = 600_000;
const KIB = 1024;
/**
 * The bytes of one burst. That is more than a broker works on at a time, and more than a socket may buffer.
 */
const BURST_BYTES = 110 * KIB * KIB;
const POLL_MS = 100;

function drawSetting(random: SimRandom): Setting {
  return {
    shards: random.pick([8, 60, 220]),
    recordBytes: random.pick([256 * KIB, KIB * KIB]),
    // On a link below 50 Mbit/s, the 16 MiB of one shard can take longer than a copy may lag.
    linkBytesPerMs: random.pick([6_250, 12_500, 125_000]),
    syncMs: random.pick([2, 8]),
    delayMs: random.pick([1, 10]),
    diskBytesPerMs: 500_000,
    ...{ producersPerShard: 1, recordsPerAppend: 1 },
    ...{ copyRate: Infinity, copyBytesPerSecond: 2 ** 26, maxShardBytes: undefined },
  };
}

/** Plays one burst of appends. Returns how many records were acknowledged. */
export async function playBursts(world: SimWorld, seed: number): Promise<number> {
  const site = new StreamSite(world, drawSetting(new SimRandom(seed, 'bursts')));
  try {
    await playOut(world, play(site), LONGEST_MS);
  } catch (error) {
    if (error instanceof Error) error.message += `\n  ${JSON.stringify(site.setting)}`;
    throw error;
  }
  return BURST_BYTES / site.setting.recordBytes;
}

async function play(site: StreamSite): Promise<void> {
  const { world, admin, setting } = site;
  await site.nodes.formEmpty();
  await admin.call('placement.policy.set', { settleMs: 0 });
  for (const id of ['b1', 'b2']) await site.start(id);
  await world.pause(1_000);
  await admin.call('resource.create', { name: 'burst', shards: setting.shards, replicationFactor: 2 });
  const countInSync = (): number =>
    site.rows.filter(({ state, inSync }) => state === 'active' && inSync.length === 2).length;
  while (countInSync() < setting.shards) await world.pause(POLL_MS);
  await world.pause(2_000);

  const burst = { isOver: false };
  world.guard(appendAtOnce(site).then(() => void (burst.isOver = true)));
  while (!burst.isOver) {
    await world.pause(POLL_MS);
    const short = setting.shards - countInSync();
    if (short > 0)
      throw new Error(`bound: ${short} shards have lost a copy that reads as fast as its link allows`);
  }
}

/** Starts all appends in one turn, and checks that each shard stores them in that order. */
async function appendAtOnce({ brokers, setting }: StreamSite): Promise<void> {
  const leader = brokers.get('b1')!;
  const shards = leader.shards().map(({ shard }) => shard);
  const record = Buffer.alloc(setting.recordBytes);
  const appends = Array.from({ length: BURST_BYTES / record.length }, async (_, n) => {
    const [shard, place] = [shards[n % shards.length]!, Math.floor(n / shards.length)];
    const { offset } = await leader.append(shard, [record]);
    if (offset !== place)
      throw new Error(`unsafe: append ${place} to ${shard} is stored at offset ${offset}`);
  });
  await Promise.all(appends);
}
