// The nodes of one release judge the loads of the other release's workers, in virtual time.
import { describe, expect, it } from 'vitest';
import { stateByKey } from '../../../src/client/index.ts';
import { scaled } from '../../support/scale.ts';
import { KeyedService } from '../../support/worlds/keyed-service.ts';
import {
  begin,
  dampedIn,
  drawScene,
  INNOCENT,
  optionsFor,
  playFor,
} from '../../support/worlds/load-scenes.ts';
import { ServiceWorld } from '../../support/worlds/service-world.ts';
import { earlier } from './upgrade.ts';

const release = earlier('0.7.0');
const SCENES = Array.from({ length: scaled(28) }, (_, n) => drawScene(n + 1, [...INNOCENT, 'brokenLoad']));

async function partsOf(isOld: boolean) {
  if (!isOld) return { ServiceWorld, stateByKey };
  return {
    ...(await release.source<{ ServiceWorld: typeof ServiceWorld }>('tests/support/worlds/service-world.ts')),
    ...(await release.source<{ stateByKey: typeof stateByKey }>('src/client/index.ts')),
  };
}

describe.skipIf(release.isMissing).each(['nodes', 'workers'])(`with %s of ${release.title}`, (old) => {
  it.each(SCENES)('no sound worker is damped, and a broken release halts: %j', async (drawn) => {
    const scene = { ...drawn, check: drawn.check && old === 'nodes' };
    const [nodes, workers] = [await partsOf(old === 'nodes'), await partsOf(old === 'workers')];
    const world = await nodes.ServiceWorld.start();
    world.worker = workers.ServiceWorld.prototype.worker.bind(world);
    const service = await KeyedService.start({ ...optionsFor(scene), world, stateByKey: workers.stateByKey });
    const broken = await begin(service, scene);
    await playFor(service, scene, 38_000);
    expect(await dampedIn(service)).toEqual(broken === undefined ? [] : [broken.id]);
    expect(broken?.ready ?? false).toBe(false);
  });
});
