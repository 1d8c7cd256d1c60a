import { AsyncResource } from 'node:async_hooks';
import { once } from 'node:events';
import { createServer, request as httpRequest, type RequestListener } from 'node:http';
import type { AddressInfo } from 'node:net';
import { text } from 'node:stream/consumers';
import { setTimeout as sleep } from 'node:timers/promises';
import { expect, it, onTestFinished } from 'vitest';
import { startTestCluster } from '../../../src/testing/index.ts';

/** This is longer than a call waits for its own turn, and than the first look for a silent caller. */
const LONG_MS = 1_500;

async function start(route: (...given: Parameters<RequestListener>) => unknown) {
  const cluster = await startTestCluster({ leaseMs: 60_000, timeoutMs: 100_000 });
  onTestFinished(() => cluster.close());
  const server = createServer().listen(0, '127.0.0.1');
  onTestFinished(() => server.close().closeAllConnections());
  await once(server, 'listening');
  const address = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  const worker = await cluster.join({ id: 'w1', address, resources: { one: { shards: 1 } } });
  await cluster.settled();
  worker.serve(server.on('request', route), { resource: 'one', key: () => 'a', ordered: true });
  const ask = () => fetch(address, { method: 'POST', body: 'x' }).then(({ status }) => status);
  return { worker, server, address, ask };
}

it('a request waits for its turn, also if it arrives in the async context of the present turn', async () => {
  const first = Promise.withResolvers<(work: () => boolean) => boolean>();
  const { server, ask } = await start((_, response) => {
    first.resolve(AsyncResource.bind((work: () => boolean) => work()));
    void sleep(LONG_MS).then(() => response.end());
  });
  const answer = ask();
  const inContextOfFirst = await first.promise;
  const emit = server.emit.bind(server) as (event: string, ...args: unknown[]) => boolean;
  server.emit = (event: string, ...args: unknown[]) => inContextOfFirst(() => emit(event, ...args));
  expect(await Promise.all([answer, ask()])).toEqual([200, 200]);
});

it('a request is served whose socket Node has taken, because the route has stopped reading it', async () => {
  const { ask } = await start(async (request, response) => {
    for await (const _ of request) break;
    await sleep(LONG_MS);
    response.end();
  });
  expect(await ask()).toBe(200);
});

it('a listener of the body is refused if it asks for the turn that its request holds', async () => {
  const begun = Promise.withResolvers<void>();
  const { worker, address } = await start((request, response) => {
    request.on('data', () => {
      worker.run('one', 'a', () => {}, { ordered: true }).catch(({ data }) => response.end(data.reason));
    });
    setImmediate(begun.resolve);
  });
  const call = httpRequest(address, { method: 'POST', agent: false });
  call.flushHeaders();
  // The body comes later, so that the socket causes the event, and not the route.
  await begun.promise;
  const [answer] = await once(call.end('x'), 'response');
  expect(await text(answer)).toBe('own_turn');
});
