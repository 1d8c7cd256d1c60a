// What a process keeps of the requests that its servers receive.
import { once } from 'node:events';
import { createServer, type IncomingMessage, type ServerResponse } from 'node:http';
import { connect, type AddressInfo } from 'node:net';
import { Writable } from 'node:stream';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import { expect, it, onTestFinished } from 'vitest';
import { wrapBody, type Body } from '../../../../src/client/http/body.ts';
import { CALLER_HEADER, HOP_HEADER } from '../../../../src/client/http/headers.ts';
import { ownHopKey } from '../../../../src/client/http/hop-keys.ts';
import { prove } from '../../../../src/client/http/hop-proof.ts';
import { ServerFront } from '../../../../src/client/http/server-front.ts';
import { VirtualClock } from '../../../support/fakes/virtual-clock.ts';

setFlagsFromString('--expose-gc');
const collectGarbage = runInNewContext('gc') as () => void;
const MIB = 1024 * 1024;
const UPLOAD = Buffer.alloc(6 * MIB);

async function usedBytes(): Promise<number> {
  // The second collection waits until the buffers of the first have been freed.
  for (let round = 0; round < 2; round++) {
    await nextTurn();
    // With any argument, even `undefined`, Node collects only the young objects.
    collectGarbage();
  }
  const { heapUsed, arrayBuffers } = process.memoryUsage();
  return heapUsed + arrayBuffers;
}

async function start() {
  const server = createServer().listen(0, '127.0.0.1');
  void new ServerFront('test', server, new VirtualClock());
  onTestFinished(() => server.close().closeAllConnections());
  await once(server, 'listening');
  function send(headers: string, body: string | Buffer = '') {
    const socket = connect((server.address() as AddressInfo).port, '127.0.0.1').on('error', () => {});
    socket.write(`POST / HTTP/1.1\r\n${headers}\r\n\r\n`);
    socket.write(body);
    return socket;
  }
  async function receive(headers: string, body: Buffer) {
    const beforeBytes = await usedBytes();
    send(`Host: a\r\n${headers}`, body);
    const [request, response] = (await once(server, 'request')) as [IncomingMessage, ServerResponse];
    return { request, response, keptBytes: async () => (await usedBytes()) - beforeBytes };
  }
  return { server, send, receive };
}

const wrap = (request: IncomingMessage): Body => wrapBody(request, MIB);
const read = (request: IncomingMessage): Promise<unknown> => once(request.resume(), 'end');

async function stream(request: IncomingMessage): Promise<Body> {
  const [body, owner] = [wrap(request), new Writable({ write: (_chunk, _encoding, done) => done() })];
  body.sendTo(owner);
  await once(owner, 'finish');
  return body;
}

async function serveHere(request: IncomingMessage): Promise<Body> {
  const body = wrap(request);
  body.discard();
  await read(request);
  return body;
}

it.each([
  ['a parser reads', serveHere],
  ['is streamed to the owner', stream],
])('a body in chunks of one byte that %s takes little more memory than its bytes', async (_name, take) => {
  const chunks = Buffer.from(`${'1\r\nx\r\n'.repeat(100_000)}0\r\n\r\n`);
  const { request, keptBytes } = await (await start()).receive('Transfer-Encoding: chunked', chunks);
  const body = await take(request);
  expect(await keptBytes()).toBeLessThan(3 * MIB);
  expect(body.isWhole).toBe(true);
});

it.each<[string, string, (request: IncomingMessage, response: ServerResponse) => Promise<unknown>]>([
  ['once it is streamed to the owner', '', stream],
  ['once it is served here', '', serveHere],
  ['if it is a hop', '\r\nevenkeel-hop: mark', read],
  ['after its answer', '', (request, response) => read(request).then(() => once(response.end(), 'close'))],
])('the body of a request is not kept %s', async (_name, more, take) => {
  const { receive } = await start();
  const { request, response, keptBytes } = await receive(`Content-Length: ${UPLOAD.length}${more}`, UPLOAD);
  const taken = await take(request, response);
  expect(await keptBytes()).toBeLessThan(3 * MIB);
  // This keeps both from being collected before the measurement.
  expect([request.complete, taken]).toEqual([true, expect.anything()]);
});

it('a server keeps its emit after unproven hops that Node answers itself', async () => {
  const { server, send } = await start();
  const emit: unknown = Reflect.get(server, 'emit');
  // Node refuses an unknown expectation without an event, and keeps the connection.
  const headers = `Host: a\r\nExpect: x\r\nevenkeel-hop: mark\r\nevenkeel-caller: ${ownHopKey()}.a.b.c`;
  const pipelined = `POST / HTTP/1.1\r\n${headers}\r\n\r\n`.repeat(20);
  await once(send(headers, pipelined), 'data');
  expect(Reflect.get(server, 'emit')).toBe(emit);
});

it('a hop reaches its route with the headers of its caller, which are fewer than those that Node has counted', async () => {
  const { server, send } = await start();
  const proof = prove(ownHopKey(), [[null], '1.1', [], []]);
  send(`Host: a\r\n${HOP_HEADER}: mark\r\n${CALLER_HEADER}: ${proof}`);
  const [request] = await once(server, 'request');
  expect(request.rawHeaders).toEqual(['Host', 'a']);
});
