import { once } from 'node:events';
import { Agent, createServer, request, type IncomingMessage, type Server } from 'node:http';
import type { AddressInfo } from 'node:net';
import { text } from 'node:stream/consumers';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { expect, it, onTestFinished } from 'vitest';
import { proxyRequest } from '../../../../src/client/index.ts';

const host = '127.0.0.1';

async function listening(server: Server): Promise<number> {
  onTestFinished(() => server.close().closeAllConnections());
  await once(server.listen(0, host), 'listening');
  return (server.address() as AddressInfo).port;
}

it.each([{ 'content-length': 6 }, { 'transfer-encoding': 'chunked' }])(
  'a body that has arrived in parts while its request waited is passed on whole, as is such an answer: %j',
  async (headers) => {
    const echo = createServer((received, response) => {
      void text(received).then((body) => (response.write(body), response.write('!'), response.end()));
    });
    const [proxy, port] = [createServer(), await listening(echo)];
    const sent = request({ host, port: await listening(proxy), method: 'POST', headers, agent: false });
    sent.write('abc');
    const [waiting, response] = await once(proxy, 'request');
    while (waiting.readableLength === 0) await nextTurn();
    sent.end('def');
    while (!waiting.complete) await nextTurn();
    proxyRequest(waiting, response, { host, port, agent: new Agent() });
    const [answer] = (await once(sent, 'response')) as [IncomingMessage];
    expect(await text(answer)).toBe('abcdef!');
  },
);
