import { expect, it } from 'vitest';
import { playBadLinks, playNoSoundQuorum, type BadLinks } from '../../../sim/mistakes/bad-links.ts';
import { SimWorld } from '../../../sim/world/world.ts';

const [CUT, LARGE] = [
  ['cut', 'cut'],
  ['dropsLarge', 'dropsLarge'],
] as const;

it.each<[string, BadLinks]>([
  ['a follower is left behind', { isLeader: false, links: [LARGE, LARGE], needsSnapshot: false }],
  ["the leader's snapshot is stuck", { isLeader: true, links: [LARGE, LARGE], needsSnapshot: true }],
  ['the leader has a cut link and a bad one', { isLeader: true, links: [LARGE, CUT], needsSnapshot: false }],
  [
    'the node that the leader still reaches has the longer log',
    { isLeader: true, links: [LARGE, CUT], needsSnapshot: true },
  ],
])('a sound quorum takes writes although %s', (_, scene) =>
  expect(playBadLinks(new SimWorld(1), scene)).resolves.toBeUndefined(),
);

it.each(['dead', 'behindBadLink'] as const)('a stuck Raft leader stays if the third node is %s', (third) =>
  expect(playNoSoundQuorum(new SimWorld(1), third)).resolves.toBeUndefined(),
);
