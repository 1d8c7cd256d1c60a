import { expect, it } from 'vitest';
import { Outbox } from '../../../../src/client/calls/outbox.ts';
import type { WebSocket } from '../../../../src/platform/net/ws.ts';

const FRAME = 'x'.repeat(2 ** 20);

function rig() {
  const writes: (() => void)[] = [];
  const socket = {
    get bufferedAmount() {
      return writes.length * FRAME.length;
    },
    send: (_data: unknown, _options: unknown, done: () => void) => writes.push(done),
  };
  const outbox = new Outbox(socket as unknown as WebSocket, () => {});
  return { writes, outbox };
}

it('counts calls and answers apart, and sends all frames before a close', () => {
  const { writes, outbox } = rig();
  for (let n = 0; n < 5; n++) outbox.add(FRAME, 1);
  expect(outbox.takesCalls).toBe(true);
  for (let n = 0; n < 4; n++) outbox.add(FRAME, 0);
  expect([outbox.takesCalls, outbox.replyBytes, writes.length]).toEqual([false, 5 * FRAME.length, 1]);
  outbox.end();
  expect(writes).toHaveLength(9);
});
