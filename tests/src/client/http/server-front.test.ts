import { once } from 'node:events';
import { createServer, get } from 'node:http';
import type { AddressInfo } from 'node:net';
import { buffer } from 'node:stream/consumers';
import { expect, it, vi } from 'vitest';
import { ServerFront } from '../../../../src/client/http/server-front.ts';
import { createSystemClock } from '../../../../src/platform/clock.ts';

it('a closing server waits for the slow reader of an answer that has ended', async () => {
  const server = createServer((_, response) => response.end(Buffer.alloc(30_000_000)));
  const front = new ServerFront('test', server, createSystemClock());
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const [answer] = await once(get(`http://127.0.0.1:${(server.address() as AddressInfo).port}`), 'response');
  const closed = front.close(100_000);
  await vi.waitUntil(() => !server.listening, 100_000);
  expect([(await buffer(answer)).length, await closed]).toEqual([30_000_000, 0]);
});
