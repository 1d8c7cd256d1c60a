import { once } from 'node:events';
import { createServer, type IncomingMessage, type ServerResponse } from 'node:http';
import { connect, type AddressInfo } from 'node:net';
import { expect, it, onTestFinished, vi } from 'vitest';
import { SILENT_MS, watchSilence } from '../../../../src/client/http/silence.ts';
import { VirtualClock } from '../../../support/fakes/virtual-clock.ts';

/** Sends the head of a request over a real socket, which reads nothing. Only the clock is virtual. */
async function begin(length: number) {
  const server = createServer().listen(0, '127.0.0.1');
  await once(server, 'listening');
  const caller = connect((server.address() as AddressInfo).port, '127.0.0.1').on('error', () => {});
  onTestFinished(() => {
    caller.destroy();
    server.close().closeAllConnections();
  });
  caller.write(`POST / HTTP/1.1\r\nhost: a\r\ncontent-length: ${length}\r\n\r\n`);
  const [request, response] = (await once(server, 'request')) as [IncomingMessage, ServerResponse];
  const [clock, onSilent] = [new VirtualClock(), vi.fn()];
  watchSilence(clock, request, response, onSilent);
  const isSilentAfter = async (ms: number) => (await clock.advance(ms), onSilent.mock.calls.length > 0);
  return { caller, request, response, isSilentAfter };
}

it('a caller who stops sending is silent after a minute, and each byte starts that minute again', async () => {
  const { caller, request, isSilentAfter } = await begin(10);
  expect(await isSilentAfter(SILENT_MS - 1_000)).toBe(false);
  caller.write('x');
  await once(request, 'data');
  expect(await isSilentAfter(SILENT_MS)).toBe(false);
  expect(await isSilentAfter(1_000)).toBe(true);
});

it('a caller who does not read its answer is silent after a minute', async () => {
  const { response, isSilentAfter } = await begin(0);
  response.write(Buffer.alloc(64 * 2 ** 20));
  // Node 26 passes a write to the socket only in the next tick, which the virtual clock does not wait for.
  await vi.waitUntil(() => response.socket!.writableLength > 0, 60_000);
  expect(await isSilentAfter(SILENT_MS + 1_000)).toBe(true);
});

it.each([0, 2 ** 24])(
  'a caller who waits for a slow route with a body of %i bytes is not silent',
  async (length) => {
    const { caller, request, isSilentAfter } = await begin(length);
    caller.write(Buffer.alloc(length));
    await vi.waitUntil(
      () => request.complete || request.readableLength >= request.readableHighWaterMark,
      60_000,
    );
    expect(await isSilentAfter(3 * SILENT_MS)).toBe(false);
  },
);

it('a route may stop reading the body, which takes the socket from its request', async () => {
  const { caller, request, isSilentAfter } = await begin(10);
  caller.write('x');
  for await (const _ of request) break;
  expect(await isSilentAfter(3 * SILENT_MS)).toBe(false);
});
