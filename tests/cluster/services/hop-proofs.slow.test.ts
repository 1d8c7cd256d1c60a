// The owner runs in a process of its own here, since the workers of one process share their key.
import { fork } from 'node:child_process';
import { once } from 'node:events';
import type { IncomingMessage } from 'node:http';
import { Agent, createServer, request, type RequestOptions } from 'node:https';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { expect, it, onTestFinished } from 'vitest';
import { hopKeyOf } from '../../../placement/model/broker/traits.ts';
import { prove } from '../../../src/client/http/hop-proof.ts';
import { startTestCluster } from '../../../src/testing/index.ts';
import { TestAuthority } from '../../support/certificates.ts';

const WORKER = join(import.meta.dirname, '../../support/processes/tls-worker.mjs');

async function startOwner() {
  const cluster = await startTestCluster({ leaseMs: 60_000, timeoutMs: 60_000 });
  onTestFinished(() => cluster.close());
  const authority = await TestAuthority.create();
  const keys = await authority.issue('member/worker');
  const child = fork(WORKER, [JSON.stringify({ endpoints: cluster.endpoints, keys })], { execArgv: [] });
  onTestFinished(() => void child.kill('SIGKILL'));
  const [owner] = (await once(child, 'message')) as [string];
  async function ask(address: string, options: RequestOptions, body = '') {
    const call = request(address, {
      method: 'POST',
      ca: keys.ca,
      agent: false,
      localAddress: '127.0.0.9',
      ...options,
    });
    const [answer] = (await once(call.end(body), 'response')) as [IncomingMessage];
    return { status: answer.statusCode, ...JSON.parse(await text(answer)) };
  }
  return { cluster, authority, keys, owner, ask };
}

it("an owner takes a long upload, with its caller's address and certificate", async () => {
  const { cluster, authority, keys, ask } = await startOwner();
  const server = createServer({ ...keys, requestCert: true, rejectUnauthorized: false });
  onTestFinished(() => server.close().closeAllConnections());
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const address = `https://127.0.0.1:${(server.address() as AddressInfo).port}`;
  const worker = await cluster.join({ id: 'other', address, resources: { one: { shards: 1 } } });
  worker.serve(server, { resource: 'one', key: () => 'a', agent: new Agent(keys), maxKeptBytes: 0 });
  await cluster.move('one', 0, 'owner');

  const seen = { status: 200, ip: '127.0.0.9' };
  const ann = await authority.issue('admin/ann');
  expect(await ask(address, ann, 'x'.repeat(3e6))).toEqual({
    ...seen,
    isAuthorized: true,
    name: 'admin/ann',
    bytes: 3e6,
  });
  expect(await ask(address, {})).toEqual({ ...seen, isAuthorized: false, bytes: 0 });
});

it('a worker of another resource cannot prove a hop', async () => {
  const { cluster, owner, ask } = await startOwner();
  await cluster.join({ id: 'stranger', address: 'http://127.0.0.1:1', resources: { two: { shards: 1 } } });
  await cluster.settled();
  const { items } = await cluster.admin.call('broker.list', {});
  const proof = prove(hopKeyOf(items.find(({ id }) => id === 'owner')), [[null, '127.0.0.1'], '1.1', [], []]);
  const headers = { 'evenkeel-hop': 'm', 'evenkeel-caller': proof! };
  expect(await ask(owner, { headers })).toMatchObject({ status: 421 });
});
