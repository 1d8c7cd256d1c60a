import { expect, it, vi } from 'vitest';
import { Outbox } from '../../../../src/client/calls/outbox.ts';
import type { WebSocket } from '../../../../src/platform/net/ws.ts';
import { VirtualClock } from '../../../support/fakes/virtual-clock.ts';

const FRAME = 'x'.repeat(2 ** 20);

function rig() {
  const [clock, onStalled, writes] = [new VirtualClock(), vi.fn(), [] as (() => void)[]];
  const socket = {
    get bufferedAmount() {
      return writes.length * FRAME.length;
    },
    send: (_data: unknown, _options: unknown, done: () => void) => writes.push(done),
  };
  const outbox = new Outbox(socket as unknown as WebSocket, { clock, onRead() {}, onStalled });
  return { clock, onStalled, writes, outbox };
}

it('gives up a reader of more than 128 MiB of answers only once it has stopped reading', async () => {
  const { clock, onStalled, writes, outbox } = rig();
  for (let n = 0; n < 128; n++) outbox.add(FRAME, 1);
  await clock.advance(5_000);
  for (let n = 0; n < 10; n++) outbox.add(FRAME, 1);
  for (let n = 0; n < 5; n++) await clock.advance(900).then(() => writes.shift()!());
  expect(onStalled).not.toHaveBeenCalled();
  await clock.advance(1_000);
  expect(onStalled).toHaveBeenCalledOnce();
});

it('counts calls and answers apart, and sends all frames before a close', () => {
  const { writes, outbox } = rig();
  for (let n = 0; n < 5; n++) outbox.add(FRAME, 1);
  expect(outbox.takesCalls).toBe(true);
  for (let n = 0; n < 4; n++) outbox.add(FRAME, 0);
  expect([outbox.takesCalls, outbox.replyBytes, writes.length]).toEqual([false, 5 * FRAME.length, 1]);
  outbox.end();
  expect(writes).toHaveLength(9);
});
