import { expect, it } from 'vitest';
import { Standstill } from '../../../src/node/standstill.ts';
import { outcomeOf } from '../../support/fakes/scripted-net.ts';
import { VirtualClock } from '../../support/fakes/virtual-clock.ts';

it.each([
  ['nothing', {}, { code: 'unavailable' }],
  ['entries', { lastIndex: 1 }, 'waiting'],
  ['a snapshot', { fetchedBytes: 1 }, 'waiting'],
])('a read on a follower that is behind and gets %s', async (_, gains, outcome) => {
  const clock = new VirtualClock();
  const status = {
    id: 'n2',
    leaderId: 'n1',
    leaderCommit: 99,
    commitIndex: 1,
    lastIndex: 1,
    fetchedBytes: 0,
  };
  const standstill = new Standstill({ status: () => status } as never, clock);
  const read = outcomeOf(standstill.unlessLeftBehind(new Promise(() => {})));
  for (let second = 0; second < 5; second++) {
    for (const key of Object.keys(gains)) status[key as 'lastIndex']++;
    await clock.advance(1_000);
  }
  expect({ now: read.now }).toMatchObject({ now: outcome });
});
