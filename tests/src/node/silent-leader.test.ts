import { expect, it } from 'vitest';
import { SILENT_LEADER_MS, unlessSilent } from '../../../src/node/silent-leader.ts';
import { VirtualClock } from '../../support/fakes/virtual-clock.ts';

const STEP_MS = SILENT_LEADER_MS / 4;

it.each([
  ['n2 n3 n2', 4],
  ['n2 n1 n2', 6],
  ['n2 - n3', 6],
  ['n2 n1', null],
  ['n2 -', null],
])(
  'a silent leader n1 is given up a second after others began to lead without a break: %s',
  async (leaders, steps) => {
    const clock = new VirtualClock({ startMs: 0 });
    let [leaderId, listener]: [string | null, () => void] = ['n1', () => undefined];
    const onLeadership = (given: () => void) => {
      listener = given;
      return () => undefined;
    };
    let givenUpMs: number | null = null;
    unlessSilent(
      { clock, leadership: () => ({ leaderId, term: 1 }), onLeadership },
      'n1',
      new Promise(() => {}),
    ).catch(() => (givenUpMs = clock.now()));
    for (const id of leaders.split(' ')) {
      leaderId = id === '-' ? null : id;
      listener();
      await clock.advance(STEP_MS);
    }
    await clock.advance(2 * SILENT_LEADER_MS);
    expect([givenUpMs, clock.timers]).toEqual([steps && steps * STEP_MS, 0]);
  },
);
