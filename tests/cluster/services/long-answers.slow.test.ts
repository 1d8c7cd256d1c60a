import { once } from 'node:events';
import type { IncomingMessage } from 'node:http';
import { text } from 'node:stream/consumers';
import { describe, expect, it, vi } from 'vitest';
import { WebSocket } from 'ws';
import { startHttpService } from '../../support/worlds/http-service.ts';

/** An event stream and a socket are open at w1, through w3, and so is a POST whose answer has begun. */
async function startBusy() {
  const started = await startHttpService();
  const { service, w3 } = started;
  const mayEnd = Promise.withResolvers<void>();
  const leaving: Record<string, AbortSignal> = {};
  service.work = async ({ id, request, response, shard }) => {
    if (request.url === '/') return response.end(id);
    leaving[request.url!] = shard.leaving;
    response.writeHead(200, { 'content-type': 'text/event-stream' }).write('begun ');
    if (request.method === 'POST') return mayEnd.promise.then(() => response.end('whole'));
  };
  service.beforeAccepting = async (shard) => (leaving['/socket'] = shard.leaving);
  const begin = async (method: string, path: string) =>
    ((await once(w3.open({ method, path }).end(), 'response')) as [IncomingMessage])[0];
  const socket = new WebSocket(w3.address.replace('http', 'ws'));
  await once(socket, 'open');
  const events = text(await begin('GET', '/events'));
  return { ...started, mayEnd, leaving, socket, events, begin };
}

describe('a planned move of a shard with HTTP requests', () => {
  it('waits for the streamed answer to a POST, and leaves sockets and event streams open until the fence', async () => {
    const { cluster, w3, mayEnd, leaving, socket, events, begin } = await startBusy();
    const answer = text(await begin('POST', '/chat'));
    const moved = cluster.move('one', 0, 'w2');
    await vi.waitUntil(() => leaving['/chat']!.aborted, 30_000);

    expect((await w3.ask()).body).toBe('w1');
    expect([leaving['/events']!.aborted, leaving['/socket']!.aborted]).toEqual([false, false]);
    expect(socket.readyState).toBe(WebSocket.OPEN);
    const closed = once(socket, 'close');
    mayEnd.resolve();
    await moved;
    expect([await answer, await events, (await closed)[0]]).toEqual(['begun whole', 'begun ', 1012]);
    expect([leaving['/events']!.aborted, leaving['/socket']!.aborted]).toEqual([true, true]);
    expect((await w3.ask()).body).toBe('w2');
  });

  it('does not wait for sockets and event streams', async () => {
    const { cluster, socket, events } = await startBusy();
    const closed = once(socket, 'close');
    await cluster.move('one', 0, 'w2');

    expect([await events, (await closed)[0]]).toEqual(['begun ', 1012]);
  });
});
