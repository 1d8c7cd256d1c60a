// The owner runs in a process of its own here, since the workers of one process share their key.
import { once } from 'node:events';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { WebSocket } from 'ws';
import { hopKeyOf } from '../../../placement/model/broker/traits.ts';
import { prove } from '../../../src/client/http/hop-proof.ts';
import { startTestCluster } from '../../../src/testing/index.ts';
import { freePorts, Process } from '../../support/processes/cluster.ts';

const WORKER = join(import.meta.dirname, '../../support/processes/answering-worker.mjs');

/** Starts an owner of the resources `one` and `two`, and in this process a caller that works on `one`. */
async function startPair() {
  const cluster = await startTestCluster({ leaseMs: 60_000, timeoutMs: 60_000 });
  onTestFinished(() => cluster.close());
  const [port] = await freePorts(1);
  const owner = new Process([cluster.endpoints, 'owner', String(port)], {}, WORKER);
  onTestFinished(async () => void (await owner.kill()));
  await owner.line(/^listens$/);
  const caller = await cluster.join({
    ...{ id: 'caller', address: 'http://127.0.0.1:1', resources: { one: { shards: 1 } } },
    onCall: { one: () => 'caller' },
  });
  await cluster.move('one', 0, 'owner');
  expect(await caller.call('one', 'a', null)).toBe('owner');
  return { cluster, caller, address: `http://127.0.0.1:${port}` };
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
