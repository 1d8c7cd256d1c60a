// The table of situations in docs/reference/keys.md, drawn from seeds.
import { expect, it } from 'vitest';
import { scaled } from '../../../support/scale.ts';
import { KeyedService } from '../../../support/worlds/keyed-service.ts';
import {
  begin,
  dampedIn,
  drawScene,
  epochsOf,
  GUILTY,
  INNOCENT,
  optionsFor,
  playFor,
} from '../../../support/worlds/load-scenes.ts';

const FIRST_SEED = 1_000 * Number(process.env['TEST_SEED'] ?? 0);
const SCENES = Array.from({ length: scaled(240) }, (_, n) =>
  drawScene(FIRST_SEED + n, [...INNOCENT, ...GUILTY]),
);

it.each(SCENES)('only a worker with one of the two signs loses its shards: %j', async (scene) => {
  const { kind, check } = scene;
  const service = await KeyedService.start(optionsFor(scene));
  const before = epochsOf(service);
  const fresh = await begin(service, scene);
  await playFor(service, scene, 38_000);
  const atFault = fresh ?? (kind === 'losesStore' && check ? service.workers[0] : undefined);
  expect(await dampedIn(service)).toEqual(atFault === undefined ? [] : [atFault.id]);
  const requests = await service.check('requests');

  if (atFault === undefined) {
    expect(epochsOf(service)).toEqual(before);
    if (kind === 'awayForAll' && check) expect(requests?.detail).toMatch(/^no worker can load .*check fails/);
    if (kind === 'unknownIds' && scene.badPart < 0.9) expect(requests?.ok).toBe(true);
    return;
  }
  expect(requests).toMatchObject({ ok: false, detail: expect.stringContaining(`${atFault.id} cannot load`) });
  if (fresh !== undefined && kind !== 'newcomerWithoutStore') {
    expect(fresh.ready).toBe(false);
    expect(requests?.detail).toContain('is halted');
  }
  await service.world.until('the shards to leave', () => atFault.shards().length === 0);

  [service.trouble, service.extraMs] = [() => null, () => 0];
  for (let tens = 0; tens < 20 && !(atFault.ready && atFault.shards().length > 0); tens++)
    await service.world.advance(10_000);
  expect({ ready: atFault.ready, hasShards: atFault.shards().length > 0 }).toEqual({
    ready: true,
    hasShards: true,
  });
});
