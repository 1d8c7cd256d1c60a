import { expect, it } from 'vitest';
import { Lane, type Waiting } from '../../../../src/client/calls/lane.ts';
import { MAY_CALL, type Reply } from '../../../../src/client/calls/messages.ts';
import { Pace } from '../../../../src/client/calls/pace.ts';
import { VirtualClock } from '../../../support/fakes/virtual-clock.ts';

const MIB = 2 ** 20;

function rig({ reads }: { reads: boolean }) {
  const clock = new VirtualClock();
  const seen = { unreadBytes: 0, begun: [] as Waiting[], replies: [] as Reply[] };
  const lane = new Lane(clock, {
    unreadBytes: () => seen.unreadBytes,
    ping: (onPong) => reads && clock.defer(onPong),
  });
  const begin = (): void => {
    for (let next; (next = lane.next(() => clock.defer(begin)));) seen.begun.push(next);
  };
  const add = (count: number, waitMs = 18_000): void => {
    for (let n = 0; n < count; n++)
      lane.add({ call: MAY_CALL, endMs: clock.now() + waitMs, reply: (reply) => seen.replies.push(reply) });
    begin();
  };
  const answerAll = (json: string): Promise<void> => {
    for (const { reply } of seen.begun.splice(0)) reply(['answer', json]);
    return clock.settle();
  };
  return { clock, seen, lane, add, answerAll };
}

it('a caller that does not read gets 128 handlers, however slow they are, and the rest has not begun at its time limit', async () => {
  const { clock, seen, add } = rig({ reads: false });
  add(1_000, 5_000);
  await clock.advance(5_200);
  expect([seen.begun.length, seen.replies.length, clock.timers]).toEqual([128, 872, 0]);
  expect(JSON.parse(seen.replies[0]![1])).toMatchObject({ code: 'unavailable', data: { reason: 'late' } });
});

it('handlers that wait for a later call hold it back for less than two seconds', async () => {
  const { clock, seen, add } = rig({ reads: true });
  add(10_000);
  await clock.advance(1_600);
  expect(seen.begun).toHaveLength(10_000);
});

it('slow handlers begin at a steady pace, since their answers may be large', async () => {
  const { clock, seen, add } = rig({ reads: true });
  add(10_000);
  await clock.advance(650);
  expect(seen.begun).toHaveLength(7 * 128);
});

it('small answers let a burst in, and large ones keep it out, also after earlier small ones', async () => {
  const { seen, add, answerAll } = rig({ reads: false });
  add(5_000);
  await answerAll('1');
  expect(seen.begun).toHaveLength(5_000 - 128);
  await answerAll('1');
  add(5_000);
  await answerAll('x'.repeat(MIB));
  expect(seen.begun).toHaveLength(33);
});

it('a trickle of small answers does not let a later burst in', async () => {
  const { seen, add, answerAll } = rig({ reads: false });
  add(1);
  seen.begun.pop();
  for (let n = 0; n < 200; n++) await (add(1), answerAll('1'));
  add(5_000);
  expect(seen.begun).toHaveLength(127);
});

it('unread answers hold all calls back until they are read', async () => {
  const { clock, seen, lane, add } = rig({ reads: true });
  seen.unreadBytes = 32 * MIB;
  add(10);
  await clock.advance(3_000);
  expect(seen.begun).toHaveLength(0);
  seen.unreadBytes = 0;
  lane.wake();
  await clock.settle();
  expect(seen.begun).toHaveLength(10);
});

it.each([
  { bytes: 10, perTurn: 256 },
  { bytes: MIB, perTurn: 4 },
])(
  'a rush goes on in its order, with $perTurn calls of $bytes bytes in a turn',
  async ({ bytes, perTurn }) => {
    const clock = new VirtualClock({ thorough: true });
    const [pace, turns] = [new Pace(clock), [] as number[][]];
    for (let n = 0; n < 3 * perTurn; n++)
      void Promise.resolve(pace.enter(bytes)).then(() => (turns[clock.turns] ??= []).push(n));
    await clock.settle();
    expect(turns.map(({ length }) => length)).toEqual([perTurn, perTurn, perTurn]);
    expect(turns.flat()).toEqual([...Array(3 * perTurn).keys()]);
  },
);
