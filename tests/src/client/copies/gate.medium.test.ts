// The gate with real sockets, and a leadership whose confirmations the test gives. tests/cluster/valkey.long.test.ts has a real engine.
import { once } from 'node:events';
import { connect, createServer, type AddressInfo } from 'node:net';
import { text } from 'node:stream/consumers';
import { expect, it, onTestFinished, vi } from 'vitest';
import { Gate } from '../../../../src/client/copies/gate.ts';
import type { LedCopy } from '../../../../src/client/copies/led-copy.ts';
import { createSystemClock } from '../../../../src/platform/clock.ts';
import { freePorts } from '../../../support/processes/cluster.ts';

const SHARD = 'stream:kv/2';

/** Opens a gate in front of an engine that answers each request with itself. */
async function openGate({ leads = true } = {}) {
  const engine = createServer((socket) => socket.on('error', () => {}).pipe(socket)).listen(0, '127.0.0.1');
  await once(engine, 'listening');
  const [port = 0] = await freePorts(1);
  const confirmed = Promise.withResolvers<void>();
  const run = vi.fn(async (work: () => unknown) => (await work(), confirmed.promise));
  const host = { clock: createSystemClock(), beforeWrite: () => null, countLoad: () => {} };
  const gate = new Gate({ firstPorts: { kv: port - 2 } }, host, () =>
    leads ? ({ run } as unknown as LedCopy) : null,
  );
  await gate.open(SHARD, `127.0.0.1:${(engine.address() as AddressInfo).port}`);
  onTestFinished(() => void (gate.close(SHARD), engine.close()));
  const client = connect(port, '127.0.0.1');
  const send = async (request: string) => {
    client.write(request);
    await vi.waitUntil(() => run.mock.calls.length > 0, { timeout: 30_000 });
  };
  return { gate, client, send, confirmed, received: text(client) };
}

it('delivers the answers that the copies confirm, and passes no request after a hand-over has begun', async () => {
  const { gate, client, send, confirmed, received } = await openGate();
  await send('first');
  gate.drain();
  client.write('second');
  confirmed.resolve();
  expect(await received).toBe('first');
});

it('closes without the answer if the copies do not confirm it', async () => {
  const { send, confirmed, received } = await openGate();
  await send('write');
  confirmed.reject(new Error('the lease has ended'));
  expect(await received).toBe('');
});

it('passes no answer on after its leadership has ended', async () => {
  const { gate, send, confirmed, received } = await openGate();
  await send('write');
  gate.leadershipEnded(SHARD);
  confirmed.resolve();
  expect(await received).toBe('');
});

it('admits no client to a copy that does not lead', async () => {
  expect(await (await openGate({ leads: false })).received).toBe('');
});

it('refuses a shard whose port belongs to another resource', async () => {
  const gate = new Gate({ firstPorts: { kv: 7100, other: 7102 } }, undefined as never, () => null);
  await expect(gate.open(SHARD, '127.0.0.1:1')).rejects.toThrow('only 2 ports');
});
