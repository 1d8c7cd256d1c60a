import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import { describe, expect, it, vi } from 'vitest';
import { NodeWorld } from '../support/worlds/node-world.ts';

const IDS = ['n1', 'n2', 'n3'];

/** Runs a world of whole nodes and kills them without a shutdown, as the simulator does. */
async function playOnce(): Promise<WeakRef<NodeWorld['world']>> {
  const world = new NodeWorld(IDS);
  await world.start(IDS);
  await world.world.run({ untilMs: 5_000 });
  for (const id of IDS) world.kill(id);
  return new WeakRef(world.world);
}

describe('the memory of a simulated world', () => {
  it('is freed after the run, with its killed nodes', async () => {
    setFlagsFromString('--expose-gc');
    const collect = runInNewContext('gc') as () => void;
    const worlds = [await playOnce(), await playOnce()];
    // The optimizing compiler holds objects while it works in the background. A leak holds them for good.
    await vi.waitFor(
      async () => {
        // A WeakRef keeps its target alive until the current job ends.
        await new Promise((resolve) => setImmediate(resolve));
        collect();
        expect(worlds.map((world) => world.deref() === undefined)).toEqual([true, true]);
      },
      { timeout: 30_000, interval: 200 },
    );
  });
});
