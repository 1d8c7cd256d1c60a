import { afterEach, describe, expect, it } from 'vitest';
import { WebSocket } from 'ws';
import { ClientListener } from '../../../src/node/client-listener.ts';
import { createWebSocketNet } from '../../../src/platform/net/websocket-net.ts';

const listeners: ClientListener[] = [];
afterEach(async () => {
  for (const listener of listeners.splice(0)) await listener.close();
});
async function open(address = '127.0.0.1:0'): Promise<ClientListener> {
  const listener = await ClientListener.open(createWebSocketNet(), address);
  listeners.push(listener);
  return listener;
}
const closeOf = (url: string, protocol?: string): Promise<number> =>
  new Promise((resolve) => {
    const socket = new WebSocket(url, protocol);
    socket.once('close', (code) => resolve(code));
    socket.once('error', () => {});
  });

describe('FrontDoor', () => {
  it('while the node waits for its group it is alive and not ready, and sends clients elsewhere', async () => {
    const { address } = await open();
    const get = (path: string): Promise<Response> => fetch(`http://${address}${path}`);
    expect((await get('/livez')).status).toBe(200);
    expect(await (await get('/livez?verbose')).text()).toBe('[+] eventLoop\nok\n');
    expect((await get('/readyz')).headers.get('retry-after')).toBe('1');
    for (const path of ['/readyz', '/metrics', '/v1/brokers', '/'])
      expect((await get(path)).status).toBe(503);
    expect(await (await get('/readyz')).text()).toBe('not ok: starting\n');
    expect(await closeOf(`ws://${address}/rpc`)).toBe(1013);
    expect(await closeOf(`ws://${address}/broker`, 'evenkeel.broker.v1+json')).toBe(1013);
  });

  it('serves what is behind it from the moment it is told', async () => {
    const listener = await open();
    const seen: string[] = [];
    listener.serve({
      broker: { onConnection: (connection) => (seen.push('broker'), connection.close(1000, '')) },
      rpc: { onConnection: (connection) => (seen.push('rpc'), connection.close(1000, '')) },
      http: (_request, response) => void response.end('behind'),
    });
    expect(await (await fetch(`http://${listener.address}/livez`)).text()).toBe('behind');
    expect(await closeOf(`ws://${listener.address}/broker`, 'evenkeel.broker.v1+json')).toBe(1000);
    expect(await closeOf(`ws://${listener.address}/rpc`)).toBe(1000);
    expect(seen).toEqual(['broker', 'rpc']);
  });

  it('finds a busy port before anything else happens', async () => {
    const { address } = await open();
    await expect(ClientListener.open(createWebSocketNet(), address)).rejects.toMatchObject({
      code: 'address_in_use',
    });
  });
});

it('a node that does not serve yet says on /readyz what it waits for', async () => {
  const listener = await open();
  listener.waitFor('waiting for n3');
  expect(await (await fetch(`http://${listener.address}/readyz`)).text()).toBe('not ok: waiting for n3\n');
});
