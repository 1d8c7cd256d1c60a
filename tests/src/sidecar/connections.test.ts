import { once } from 'node:events';
import { createServer, type Agent, type RequestListener } from 'node:http';
import type { AddressInfo, Socket } from 'node:net';
import { expect, it, onTestFinished } from 'vitest';
import { createSystemClock } from '../../../src/platform/clock.ts';
import { Connections } from '../../../src/sidecar/connections.ts';
import { answerOf, hookRequest } from '../../../src/sidecar/hook-call.ts';
import type { Reuse } from '../../../src/sidecar/reuse.ts';

async function setUp(reuse: Reuse, listener: RequestListener) {
  const server = createServer(listener).listen(0, '127.0.0.1');
  onTestFinished(() => server.close().closeAllConnections());
  await once(server, 'listening');
  const { port } = server.address() as AddressInfo;
  const verify = async (agent: Agent) =>
    (await answerOf(hookRequest('health', { port, agent }).end())).status;
  const options = { port, clock: createSystemClock(), verify, onLife() {}, reuse, isChild: false };
  const connections = new Connections(options);
  return () =>
    new Promise((resolve, refuse) => {
      const send = (agent: Agent) => {
        const request = hookRequest('open', { port, agent }).end();
        resolve(answerOf(request).then(({ text }) => text));
        return request;
      };
      connections.add({ send, refuse });
    });
}

it.each<Reuse>(['always', 'after one read', 'never'])(
  'a process that closes its connection as it leaves does not vouch for the next connection (%s)',
  async (reuse) => {
    const checked = new Set<Socket>();
    const call = await setUp(reuse, ({ method, socket }, response) => {
      if (method === 'POST') return void response.end(`${checked.has(socket)}`);
      if (checked.size === 0) response.setHeader('connection', 'close');
      checked.add(socket);
      response.end();
    });
    expect(await call()).toBe('true');
  },
);

it.each<Reuse>(['after one read', 'never'])(
  'new connections are checked side by side (%s)',
  async (reuse) => {
    const held: (() => void)[] = [];
    const call = await setUp(reuse, ({ method }, response) => {
      if (method === 'POST' || held.length >= 4) return void response.end('ok');
      if (held.push(() => response.end()) === 4) for (const answer of held) answer();
    });
    expect(await Promise.all([call(), call(), call(), call()])).toEqual(['ok', 'ok', 'ok', 'ok']);
  },
);

it('a server that closes each connection after a failing health still gets its calls', async () => {
  const call = await setUp('always', (_, response) =>
    response.writeHead(503, { connection: 'close' }).end('ok'),
  );
  expect(await call()).toBe('ok');
});
