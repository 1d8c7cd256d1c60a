import { setTimeout as sleep } from 'node:timers/promises';
import { afterAll, beforeAll, test } from 'vitest';
import type { Link } from '../../support/processes/link.ts';
import { LoadedGroup } from './loaded-group.ts';

/** Long enough that a new leader is elected if the fault calls for one. */
const LASTS_MS = 1_500;
const SLOW_BYTES_PER_S = 50_000;

let group: LoadedGroup;
beforeAll(async () => {
  group = await LoadedGroup.start();
});
// After all faults, the history must be linearizable, and every member must have every acknowledged write.
afterAll(async () => {
  try {
    await group.judge();
  } finally {
    await group.stop();
  }
});

async function during(links: readonly Link[], spoil: (link: Link) => void): Promise<void> {
  for (const link of links) spoil(link);
  await sleep(LASTS_MS);
  for (const link of links) link.mend();
}

const cut = (link: Link): void => link.cut();
const slow = (link: Link): void => link.slowTo(SLOW_BYTES_PER_S);

const FAULTS: readonly [name: string, play: () => Promise<void>][] = [
  ['the leader is cut off', async () => during(group.linksOf(await group.leader()), cut)],
  ['a follower is cut off', async () => during(group.linksOf(await group.follower()), cut)],
  [
    'the leader hears a follower that does not hear it',
    async () => during([group.link(await group.leader(), await group.follower())], cut),
  ],
  [
    'a follower hears the leader, which does not hear it',
    async () => during([group.link(await group.follower(), await group.leader())], cut),
  ],
  ['the links of the leader are slow', async () => during(group.linksOf(await group.leader()), slow)],
  [
    'every connection breaks',
    async () =>
      during(
        [0, 1, 2].flatMap((n) => group.linksOf(n)),
        (l) => l.reset(),
      ),
  ],
];

test.each(FAULTS)('if %s, no call of a client that retries fails', (_name, play) => group.endures(play));
