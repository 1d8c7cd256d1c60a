import { once } from 'node:events';
import type { IncomingMessage, ServerResponse } from 'node:http';
import { connect, type AddressInfo } from 'node:net';
import { expect, it, onTestFinished } from 'vitest';
import { createFrontServer } from '../../../src/sidecar/front-server.ts';

async function send(bytes: string) {
  const server = createFrontServer(null, 200).listen(0, '127.0.0.1');
  onTestFinished(() => server.close().closeAllConnections());
  await once(server, 'listening');
  const caller = connect((server.address() as AddressInfo).port, '127.0.0.1').on('error', () => {});
  onTestFinished(() => void caller.destroy());
  caller.write(bytes);
  const [request, response] = (await once(server, 'request')) as [IncomingMessage, ServerResponse];
  return { server, request: request.on('error', () => {}), response };
}

const HALF_AN_UPLOAD = 'PUT / HTTP/1.1\r\nhost: a\r\ncontent-length: 2\r\n\r\na';

it('a caller whose upload stalls is disconnected, but not while the program leaves that upload unread', async () => {
  const { request, response } = await send(HALF_AN_UPLOAD);
  for (let times = 0; times < 2; times++) await once(response, 'timeout');
  expect(request.socket.destroyed).toBe(false);
  request.resume();
  await once(response, 'close');
  expect(request.complete).toBe(false);
});

it('a caller who does not read its answer is disconnected', async () => {
  const { response } = await send('GET / HTTP/1.1\r\nhost: a\r\n\r\n');
  response.write(Buffer.alloc(64_000_000));
  await once(response, 'close');
  expect(response.writableEnded).toBe(false);
});

it('the program may take any time, and so may an upload that goes on', async () => {
  const { server, request, response } = await send('GET / HTTP/1.1\r\nhost: a\r\n\r\n');
  for (let times = 0; times < 2; times++) await once(response, 'timeout');
  expect([request.socket.destroyed, server.requestTimeout]).toEqual([false, 0]);
});
