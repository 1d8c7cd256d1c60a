import type { SimWorld } from './world.ts';

/** Runs the world until a scene has ended. It fails with the scene's error, or if the scene takes longer than `longestMs`. */
export async function playOut(world: SimWorld, scene: Promise<void>, longestMs: number): Promise<void> {
  let isDone = false;
  world.guard(scene.then(() => void (isDone = true)));
  await world.run({ untilMs: longestMs, until: () => isDone });
  if (!isDone) throw new Error(`no progress: the scene has not ended after ${longestMs / 60_000} minutes`);
}
