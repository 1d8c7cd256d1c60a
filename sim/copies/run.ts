import { playOut } from '../world/play.ts';
import { SimRandom } from '../world/random.ts';
import type { SimWorld } from '../world/world.ts';
import { SCENES } from './scenes.ts';
import { CopySite } from './site.ts';

const LONGEST_MS = 900_000;

/** Plays one scene against one layer. Consecutive seeds go through all pairs. Returns how many records were acknowledged. */
export async function playThreeCopies(world: SimWorld, seed: number): Promise<number> {
  const random = new SimRandom(seed, 'three copies');
  const layer = seed % 2 === 0 ? 'kit' : 'manageCopies';
  const scene = SCENES[Math.floor(seed / 2) % SCENES.length]!;
  const site = new CopySite(world, layer, random.pick(scene.brokers));
  const play = async (): Promise<void> => {
    await site.form();
    await world.pause(random.between(0, 2_000));
    await scene.play(site, random);
    await site.untilWell();
    await site.verify();
  };
  try {
    await playOut(world, play(), LONGEST_MS);
  } catch (error) {
    if (error instanceof Error) error.message += `\n  ${scene.name} on ${layer}, ${site.ids.length} brokers`;
    throw error;
  }
  return site.count;
}
