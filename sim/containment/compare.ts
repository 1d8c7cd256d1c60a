import { compareStoreTrouble } from '../stores/run.ts';
import { playOut } from '../world/play.ts';
import { SimRandom } from '../world/random.ts';
import type { SimWorld } from '../world/world.ts';
import { Play, type Outcome } from './play.ts';
import { drawScene, type Scene } from './scene.ts';

/**
 * With containment, healthy shards may be unserved for a quarter longer than without, and for one failed trial: an activation,
 * a failover and another activation. Without a trial, a broken release may by luck never get a singleton.
 */
const MARGIN = { factor: 1.25, ms: 10_000, activations: 2 };
/**
 * After the cause has ended, every shard must work again within the time that the cause lasted plus this, in
 * ms.
 */
const RECOVERY_MS = 30_000;
const LONGEST_MS = 2_400_000;
/** This fraction of the seeds also compares a trouble of a store. */
const STORE_PART = 0.3;

/** Plays one scene with containment and without, and checks that containment does no more harm than the failure. */
export async function compareContainment(world: SimWorld, seed: number): Promise<void> {
  const scene = drawScene(new SimRandom(seed, 'scene'));
  try {
    await playOut(world, compare(world, seed, scene), LONGEST_MS);
  } catch (error) {
    if (error instanceof Error) error.message += `\n  ${JSON.stringify(scene)}`;
    throw error;
  }
  if (new SimRandom(seed, 'with a store').chance(STORE_PART)) await compareStoreTrouble(world, seed);
}

async function compare(world: SimWorld, seed: number, scene: Scene): Promise<void> {
  const play = (contains: boolean): Promise<Outcome> =>
    new Play(world, scene, { contains, random: new SimRandom(seed, 'fleet') }).run();
  const { unservedMs, lastedMs, recoveryMs } = await play(true);
  if (recoveryMs > lastedMs + RECOVERY_MS)
    throw new Error(`unserved: for ${seconds(recoveryMs)} after a cause that lasted ${seconds(lastedMs)}`);
  const without = await play(false);
  if (unservedMs > MARGIN.factor * without.unservedMs + MARGIN.ms + MARGIN.activations * scene.activationMs)
    throw new Error(
      `bound: healthy shards lose ${seconds(unservedMs)} with containment, and ${seconds(without.unservedMs)} without`,
    );
}

function seconds(ms: number): string {
  return `${(ms / 1_000).toFixed(1)} s`;
}
