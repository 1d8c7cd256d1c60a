import { expect, it } from 'vitest';
import { Link, type Sender } from '../../../../../src/client/kit/copy/link.ts';
import { VirtualClock } from '../../../../support/fakes/virtual-clock.ts';

const MIB = 2 ** 20;

/** Each shard has one message of 1 MiB. */
function linkWith(shards: number) {
  const [clock, socket] = [new VirtualClock(), { bufferedBytes: 0 }];
  const link = new Link(socket, clock);
  const seen = { sent: [] as number[], told: new Set<number>() };
  const senders = Array.from({ length: shards }, (_, n) => {
    const sender: Sender = {
      onTurn() {
        if (!link.takeTurn(sender)) return;
        socket.bufferedBytes += MIB;
        seen.sent.push(n);
      },
      onProgress: () => void seen.told.add(n),
    };
    return sender;
  });
  for (const sender of senders) sender.onTurn();
  return { clock, socket, link, seen, senders };
}

it('shards wait in order while the socket has 4 MiB, and hear that it drains', async () => {
  const { clock, socket, seen } = linkWith(8);
  expect(seen.sent).toEqual([0, 1, 2, 3]);
  socket.bufferedBytes -= 2 * MIB;
  await clock.advance(10);
  expect(seen).toEqual({ sent: [0, 1, 2, 3, 4, 5], told: new Set([6, 7]) });
});

it('a follower that reads nothing excuses no wait', async () => {
  const { clock, seen } = linkWith(8);
  await clock.advance(3_000);
  expect(seen).toEqual({ sent: [0, 1, 2, 3], told: new Set() });
});

it('a new message does not pass those that wait, even if the socket has room', () => {
  const { socket, link } = linkWith(5);
  socket.bufferedBytes = 0;
  expect(link.takeTurn({ onTurn() {}, onProgress() {} })).toBe(false);
});

it('no timer is left once the last shard has stopped waiting', () => {
  const { clock, link, senders } = linkWith(6);
  for (const sender of senders) link.leave(sender);
  expect(clock.timers).toBe(0);
});
