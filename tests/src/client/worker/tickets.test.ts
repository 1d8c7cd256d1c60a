import { expect, it } from 'vitest';
import {
  lastTicketNumber,
  noteTicketNumber,
  ShardTickets,
  withTicket,
} from '../../../../src/client/worker/tickets.ts';
import type { Clock } from '../../../../src/platform/clock.ts';

function rig() {
  const time = { ms: 0 };
  const shard = (): ShardTickets => new ShardTickets({ now: () => time.ms } as Clock);
  const draw = (from: ShardTickets) => from.run(undefined, () => withTicket(async (ticket) => ticket!));
  return { time, leaving: shard(), staying: shard(), draw };
}

it('a leaving shard takes earlier tickets and those of its own work, also after another worker has drawn many', async () => {
  const { leaving, staying, draw } = rig();
  const early = await draw(staying);
  leaving.beginLeaving(5_000);
  noteTicketNumber(lastTicketNumber() + 1_000);
  const [own, late] = [await draw(leaving), await draw(staying)];
  expect([early, own, late].map((ticket) => leaving.takes(ticket))).toEqual([true, true, false]);
  expect(late.number - early.number).toBeGreaterThan(1_000);
});

it('a later ticket with a turn passes only while a call of the shard is blocked, in the first half of the hand-over', async () => {
  const { time, leaving, staying, draw } = rig();
  leaving.beginLeaving(5_000);
  const late = { ...(await draw(staying)), hasTurn: true };
  const passesAt = (ms: number) => ((time.ms = ms), leaving.takes(late));
  expect(passesAt(1_000)).toBe(false);
  leaving.beginCall();
  expect([1_249, 1_250, 2_499, 2_500].map(passesAt)).toEqual([false, true, true, false]);
});
