import { expect, it } from 'vitest';
import { drawBadLinks, playBadLinks } from '../../../sim/mistakes/bad-links.ts';
import { SimWorld } from '../../../sim/world/world.ts';

it.each(Array.from({ length: 60 }, (_, at) => [at + 1, drawBadLinks(at + 1)] as const))(
  'a sound quorum takes writes beside lasting faults of links, in seed %i: %j',
  (seed, scene) => expect(playBadLinks(new SimWorld(seed), scene)).resolves.toBeUndefined(),
);
