// The owner runs in a process of its own here, since the workers of one process share their key.
import { once } from 'node:events';
import { createServer } from 'node:http';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { expect, it, onTestFinished } from 'vitest';
import { WebSocket } from 'ws';
import { hopKeyOf } from '../../../placement/model/broker/traits.ts';
import { prove } from '../../../src/client/http/hop-proof.ts';
import { startTestCluster } from '../../../src/testing/index.ts';
import { freePorts, Process } from '../../support/processes/cluster.ts';

const WORKER = join(import.meta.dirname, '../../support/processes/answering-worker.mjs');

/** Starts an owner of the resources `one` and `two`, and in this process a caller that works on `one`. */
async function startPair(answer: () => unknown = () => 'caller') {
  const cluster = await startTestCluster({ leaseMs: 60_000, timeoutMs: 60_000 });
  onTestFinished(() => cluster.close());
  const [port, callersPort] = await freePorts(2);
  const server = createServer().listen(callersPort, '127.0.0.1');
  onTestFinished(() => void server.close());
  const owner = new Process([cluster.endpoints, 'owner', String(port)], {}, WORKER);
  onTestFinished(async () => void (await owner.kill()));
  await owner.line(/^listens$/);
  const caller = await cluster.join({
    ...{ id: 'caller', address: `http://127.0.0.1:${callersPort}`, resources: { one: { shards: 1 } } },
    onCall: { one: answer },
  });
  await cluster.move('one', 0, 'owner');
  expect(await caller.call('one', 'a', null)).toBe('owner');
  return { cluster, owner, caller, address: `http://127.0.0.1:${port}` };
}

it('a worker that has stopped still calls, after another process has taken its id', async () => {
  const { cluster, caller } = await startPair();
  await caller.close();
  await cluster.join({ id: 'caller', resources: { three: { shards: 1 } } });
  await cluster.settled();
  expect(await caller.call('one', 'a', null)).toBe('owner');
});

it('a worker cannot call a resource that it does not work on', async () => {
  const { cluster, address } = await startPair();
  const key = hopKeyOf((await cluster.admin.call('broker.list', {})).items.find(({ id }) => id === 'owner'));
  const headers = {
    'evenkeel-link': encodeURIComponent(`${key} owner ${address}`),
    'evenkeel-caller': prove(key, 'caller'),
  };
  const socket = new WebSocket(address, 'evenkeel.calls.1', { headers });
  onTestFinished(() => socket.terminate());
  await once(socket, 'open');
  async function kindOfReply(resource: string) {
    socket.send(JSON.stringify([0, [[1, 60_000, { resource, key: 'a', json: '' }]], []]));
    return JSON.parse(String((await once(socket, 'message'))[0]))[2][0][1];
  }
  expect([await kindOfReply('stream:one'), await kindOfReply('stream:two')]).toEqual(['answer', 'elsewhere']);
});

it('exitOnSignal waits for a call that no request has made', async () => {
  const [begun, answer] = [Promise.withResolvers<void>(), Promise.withResolvers<string>()];
  const { cluster, owner } = await startPair(() => (begun.resolve(), answer.promise));
  await cluster.move('one', 0, 'caller');
  owner.child.kill('SIGUSR2');
  await begun.promise;
  owner.child.kill('SIGTERM');
  await Promise.race([owner.exited, sleep(3_000)]);
  answer.resolve('a late answer');
  expect((await owner.exited).code).toBe(0);
  expect(owner.stdout).toContain('a late answer');
});
