// Brokers are drained, restarted and killed under producers that never pause.
import { playOut } from '../world/play.ts';
import { SimRandom } from '../world/random.ts';
import type { SimWorld } from '../world/world.ts';
import { expectCatchUp } from './catch-up.ts';
import { Producers } from './producers.ts';
import { BROKERS, drawSetting, StreamSite } from './site.ts';

const LONGEST_MS = 1_800_000;
/**
 * The time limit of a move, in ms. Many copies take longer here, so a move must survive by making progress.
 */
const MOVE_TIMEOUT_MS = 12_000;
/** Long enough for the cluster to take a killed broker's copies out of sync, ms. */
const DOWN_MS = 9_000;

/** Plays one run with busy streams. Returns how many records were acknowledged. */
export async function playStreams(world: SimWorld, seed: number): Promise<number> {
  const random = new SimRandom(seed, 'streams');
  const site = new StreamSite(world, drawSetting(random));
  const producers = Array.from(
    { length: site.setting.shards },
    (_, n) => new Producers(site, `stream:busy/${n}`),
  );
  try {
    await playOut(world, play(site, producers, random), LONGEST_MS);
  } catch (error) {
    if (error instanceof Error) error.message += `\n  ${JSON.stringify(site.setting)}`;
    throw error;
  }
  return producers.reduce((sum, { count }) => sum + count, 0);
}

async function play(site: StreamSite, producers: readonly Producers[], random: SimRandom): Promise<void> {
  const { world, admin } = site;
  const anyHolder = (): string => random.pick(random.pick(site.rows).replicas);
  await site.nodes.formEmpty();
  await admin.call('placement.policy.set', { settleMs: 0, moveTimeoutMs: MOVE_TIMEOUT_MS });
  for (const id of BROKERS) await site.start(id);
  await world.pause(1_000);
  await admin.call('resource.create', {
    name: 'busy',
    shards: producers.length,
    replicationFactor: 3,
    minInSync: 1,
  });
  while (site.rows.length < producers.length) await world.pause(200);
  for (const each of producers) each.start();
  await world.pause(random.pick([2_000, 6_000, 20_000]));

  await admin.call('broker.drain', { id: anyHolder() });
  await expectCatchUp(site, producers);

  for (const isClean of random.pick([
    [true, false],
    [false, true],
  ])) {
    const id = anyHolder();
    if (isClean) await site.brokers.get(id)?.close();
    site.kill(id);
    for (const each of producers) each.start();
    await world.pause(isClean ? random.between(200, 3_000) : DOWN_MS);
    await site.start(id);
    await expectCatchUp(site, producers);
  }

  for (const each of producers) each.stop();
  await world.pause(5_000);
  for (const each of producers) await each.verify();
  const keeper = [...site.nodes.node.state.brokers.values()].find(({ kept }) => kept !== undefined);
  if (keeper !== undefined)
    throw new Error(`untrue: ${keeper.id} keeps a copy aside, although no record is lost`);
}
