// A worker leaves alone what it has not been given: the other servers of its process, and the internals of Node.
import { hasSubscribers } from 'node:diagnostics_channel';
import { once } from 'node:events';
import { createServer, IncomingMessage, request as httpRequest, type Server } from 'node:http';
import { Socket, type AddressInfo } from 'node:net';
import { expect, it, onTestFinished } from 'vitest';
import { ownHopKey } from '../../../src/client/http/hop-keys.ts';
import { prove } from '../../../src/client/http/hop-proof.ts';
import { startTestCluster } from '../../../src/testing/index.ts';
import { startHttpService } from '../../support/worlds/http-service.ts';

async function listen(server: Server): Promise<string> {
  onTestFinished(() => server.close().closeAllConnections());
  await once(server.listen(0, '127.0.0.1'), 'listening');
  return `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
}

function ownSymbols(request: IncomingMessage): symbol[] {
  return Object.getOwnPropertySymbols(request).filter((symbol) => symbol.description?.startsWith('evenkeel'));
}

it.each([
  ['a request', () => ({})],
  [
    'a proven hop',
    () => ({ 'evenkeel-hop': 'm', 'evenkeel-caller': prove(ownHopKey(), [[null], '1.1', [], []]) }),
  ],
  ['a forged hop', () => ({ 'evenkeel-hop': 'm', 'evenkeel-caller': `${ownHopKey()}.a.b.c` })],
])('another server of the process gets %s untouched', async (_name, headersOf) => {
  const { w2 } = await startHttpService();
  await w2.ask('x');
  const other = createServer().on('upgrade', () => {});
  const shapeOf = () => ({
    emit: Reflect.get(other, 'emit'),
    shouldUpgrade: Reflect.get(other, 'shouldUpgradeCallback'),
    listeners: other.listeners('upgrade'),
  });
  const [before, headers] = [shapeOf(), headersOf()];
  const call = httpRequest(await listen(other), { method: 'POST', agent: false, headers }).end('x');
  const [request, response] = await once(other, 'request');
  response.end();
  await once(call, 'response');
  expect(request.headers).toMatchObject(headers);
  expect({
    server: shapeOf(),
    symbols: ownSymbols(request),
    hasOwnPush: Object.hasOwn(request, 'push'),
    isWatched: hasSubscribers('http.server.request.start'),
  }).toEqual({ server: before, symbols: [], hasOwnPush: false, isWatched: false });
});

it('a hop gets its caller back without a write to any private symbol of Node', async () => {
  const { service, w1, w2 } = await startHttpService();
  const written: string[] = [];
  let counted = 0;
  const emit = w1.server.emit.bind(w1.server) as (event: string, ...args: unknown[]) => boolean;
  w1.server.emit = (event: string, ...args: unknown[]) => {
    if (event !== 'request') return emit(event, ...args);
    const request = args[0] as IncomingMessage;
    // Node's public setters for the headers store them under symbols too, so only the other values are compared.
    const plain = Object.getOwnPropertySymbols(new IncomingMessage(new Socket()))
      .map((symbol) => [symbol, Reflect.get(request, symbol)] as const)
      .filter(([, value]) => typeof value !== 'object');
    counted = request.rawHeaders.length;
    emit(event, ...args);
    for (const [symbol, value] of plain)
      if (Reflect.get(request, symbol) !== value) written.push(String(symbol));
    return true;
  };
  service.work = async ({ request, response }) => response.end(String(request.rawHeaders.length < counted));
  expect({ hasLostHeaders: (await w2.ask('x')).body, written }).toEqual({
    hasLostHeaders: 'true',
    written: [],
  });
});

it('a worker with onCall takes calls on a server that it has not been given', async () => {
  const cluster = await startTestCluster({ leaseMs: 60_000, timeoutMs: 60_000 });
  onTestFinished(() => cluster.close());
  const join = async (id: string) =>
    cluster.join({
      id,
      address: await listen(createServer()),
      resources: { one: { shards: 1 } },
      onCall: { one: () => id },
    });
  const [, w2] = [await join('w1'), await join('w2')];
  await cluster.move('one', 0, 'w1');
  expect(await w2.call('one', 'a', {})).toBe('w1');
});
