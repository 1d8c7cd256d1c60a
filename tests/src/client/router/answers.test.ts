import { once } from 'node:events';
import { createServer, get, type IncomingMessage } from 'node:http';
import type { AddressInfo } from 'node:net';
import * as undici from 'undici';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { ownerHeaders } from '../../../../src/client/index.ts';
import type { RouteWatch } from '../../../../src/client/router/route-watch.ts';
import { Sending } from '../../../../src/client/router/send.ts';
import { createSystemClock } from '../../../../src/platform/clock.ts';

const OWNER = { leader: 'zone a/w;2', epoch: 7 };
const named: unknown[] = [];
const statuses: number[] = [];
const server = createServer((_, response) =>
  response.writeHead(statuses.shift() ?? 500, ownerHeaders(OWNER)).end('x'.repeat(1_000)),
);
beforeAll(() => once(server.listen(0, '127.0.0.1'), 'listening'));
afterAll(() => server.close().closeAllConnections());

const dispatcher = new undici.Agent().compose(undici.interceptors.responseError());
afterAll(() => dispatcher.destroy());

function send<T>(request: (url: string) => Promise<T>): Promise<T> {
  const target = { leader: 'w1', address: `http://127.0.0.1:${(server.address() as AddressInfo).port}` };
  const watch = {
    failoverMs: 60_000,
    covers: () => false,
    suspect() {},
    routes: {
      find: () => target,
      undoRedirect: () => false,
      redirect: (...args: unknown[]) => void named.push(args[2]),
    },
  } as unknown as RouteWatch;
  const host = { clock: createSystemClock(), watch, listeners: new Set<() => void>(), isClosed: () => false };
  return new Sending(host, 'stream:jobs', 'a', {}).run(({ address }) => request(address));
}

const plain = (url: string) => new Promise<IncomingMessage>((resolve) => get(url, resolve));

/** As axios, got and ky do. */
async function throwing(url: string): Promise<Response> {
  const response = await fetch(url);
  if (!response.ok) throw Object.assign(new Error('request failed'), { response });
  return response;
}

it.each<[string, (url: string) => Promise<object>]>([
  ['fetch', (url) => fetch(url)],
  ["undici's fetch", (url) => undici.fetch(url)],
  ["undici's request", (url) => undici.request(url)],
  ["undici's request that throws", (url) => undici.request(url, { dispatcher })],
  ['node:http', plain],
  ['a client that throws its response', throwing],
])('send tries again, and reads the newer owner, after status 421 from %s', async (_, request) => {
  statuses.splice(0, Infinity, 421, 421, 200);
  named.length = 0;
  await send(request);
  // `fetch` repeats a request once by itself, so the router sees only one of the two refusals.
  expect([statuses, named[0]]).toEqual([[], OWNER]);
});

it('send reads a refused response of node:http to its end, and repeats no other status', async () => {
  const ends: Promise<unknown>[] = [];
  statuses.splice(0, Infinity, 421, 503, 200);
  const last = await send(async (url) => {
    const response = await plain(url);
    ends.push(once(response, 'end'));
    return response;
  });
  last.resume();
  expect([last.statusCode, (await Promise.all(ends)).length]).toEqual([503, 2]);
});
