import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { afterAll, beforeAll, expect, it, onTestFinished } from 'vitest';
import { joinCluster } from '../../src/client/index.ts';
import { Cluster, until } from '../support/processes/cluster.ts';
import { keyOf } from '../support/worlds/supervised.ts';

let cluster: Cluster;
beforeAll(async () => {
  cluster = await Cluster.start({ nodes: 1, flags: ['--expiry-ms', '120000', '--lease-ms', '100000'] });
});
afterAll(() => cluster.stop());

async function start(resource: string, id: string, release: string, { status = 200, listens = true } = {}) {
  const server = createServer((_, response) => response.writeHead(status).end()).listen(0, '127.0.0.1');
  await once(server, 'listening');
  const address = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  const worker = await joinCluster({
    id: `${resource}-${id}`,
    endpoints: cluster.address(0),
    release,
    address,
    resources: { [resource]: { shards: 4 } },
    onError() {},
  });
  worker.serve(server, { resource, key: ({ url }) => url.slice(1) });
  if (!listens) server.close();
  onTestFinished(async () => {
    await worker.close({ timeoutMs: 0 });
    server.close().closeAllConnections();
  });
  return { worker, address };
}

it.each([
  ['erring', { status: 500 }, 'nearly all requests fail on release "v2" of stream:erring'],
  ['unreachable', { listens: false }, 'no other worker can reach unreachable-new'],
])('an %s release halts its rollout', async (resource, fault, text) => {
  const old = await start(resource, 'old', 'v1');
  await until('the shards', async () => old.worker.shards().length === 4);
  const first = await start(resource, 'new', 'v2', fault);
  await until('the trial', async () => first.worker.ready);
  let sent = 0;
  const send = () => fetch(`${old.address}/${keyOf(sent++ % 4, 4)}`).then((answer) => answer.text());
  const traffic = setInterval(() => void send().catch(() => {}), 25);
  onTestFinished(() => clearInterval(traffic));
  const health = async () => (await cluster.cli('cluster', 'health')).stdout.replaceAll(/\s+/g, ' ');
  await until('the halt', async () => (await health()).includes(`stream:${resource} is halted`));
  expect(await health()).toContain(text);
  expect((await start(resource, 'next', 'v2')).worker.ready).toBe(false);
});
