// The gate with real sockets, and a leadership whose confirmations the test gives. tests/cluster/valkey.long.test.ts has a real engine.
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { connect, createServer, type AddressInfo, type Socket } from 'node:net';
import { buffer, text } from 'node:stream/consumers';
import { setTimeout as sleep } from 'node:timers/promises';
import { expect, it, onTestFinished, vi } from 'vitest';
import { Gate } from '../../../../src/client/copies/gate.ts';
import {
  MAX_HELD_BYTES,
  MAX_HELD_BYTES_OF_GATE,
  PIECE_BYTES,
} from '../../../../src/client/copies/gated-connection.ts';
import type { LedCopy } from '../../../../src/client/copies/led-copy.ts';
import { createSystemClock } from '../../../../src/platform/clock.ts';
import { freePorts } from '../../../support/processes/cluster.ts';

const SHARD = 'stream:kv/2';
/** The most that Node reads from a socket at once. */
const READ_BYTES = 65_536;
const until = (isTrue: () => boolean) => vi.waitUntil(isTrue, { timeout: 30_000, interval: 5 });

/** Opens a gate in front of an engine that by default answers each request with itself. */
async function openGate({ leads = true, serve = (socket: Socket): unknown => socket.pipe(socket) } = {}) {
  const engines: Socket[] = [];
  const engine = createServer((socket) => (engines.push(socket.on('error', () => {})), serve(socket)));
  await once(engine.listen(0, '127.0.0.1'), 'listening');
  const [port = 0] = await freePorts(1);
  const confirmed = Promise.withResolvers<void>();
  const run = vi.fn(async (work: () => unknown) => (await work(), confirmed.promise));
  const led = { run, canAcknowledge: true };
  const beforeWrite = vi.fn<() => Promise<void> | null>(() => null);
  const host = { clock: createSystemClock(), beforeWrite, countLoad: () => {} };
  const gate = new Gate({ firstPorts: { kv: port - 2 } }, host, () =>
    leads ? (led as unknown as LedCopy) : null,
  );
  await gate.open(SHARD, `127.0.0.1:${(engine.address() as AddressInfo).port}`);
  onTestFinished(() => void (gate.close(SHARD), engine.close()));
  const dial = () => {
    const client = connect(port, '127.0.0.1');
    onTestFinished(() => void client.destroy());
    return client;
  };
  /** Resolves once the answer waits in the gate. */
  const send = async (client: Socket, request: string) => {
    const before = run.mock.calls.length;
    client.write(request);
    await until(() => run.mock.calls.length > before);
  };
  return { gate, led, beforeWrite, engines, dial, send, confirmed };
}

it('delivers the answers that the copies confirm, and passes no request after a hand-over has begun', async () => {
  const { gate, dial, send, confirmed } = await openGate();
  const client = dial();
  await send(client, 'first');
  gate.drain();
  client.write('second');
  confirmed.resolve();
  expect(await text(client)).toBe('first');
});

it('closes without the answer if the copies do not confirm it', async () => {
  const { dial, send, confirmed } = await openGate();
  const client = dial();
  await send(client, 'write');
  confirmed.reject(new Error('the lease has ended'));
  expect(await text(client)).toBe('');
});

it('passes no answer on after its leadership has ended', async () => {
  const { gate, dial, send, confirmed } = await openGate();
  const client = dial();
  await send(client, 'write');
  gate.leadershipEnded(SHARD);
  confirmed.resolve();
  expect(await text(client)).toBe('');
});

it('admits no client to a copy that does not lead', async () => {
  expect(await text((await openGate({ leads: false })).dial())).toBe('');
});

it('admits no client while it cannot acknowledge', async () => {
  const { led, dial, engines } = await openGate();
  led.canAcknowledge = false;
  expect({ received: await text(dial()), engines }).toEqual({ received: '', engines: [] });
});

it.each(['before the request', 'while the request waits for the disk'])(
  'keeps the request of an open connection from the engine if the copies go away %s',
  async (when) => {
    const { led, beforeWrite, dial, send, engines, confirmed } = await openGate();
    const client = dial();
    confirmed.resolve();
    await send(client, 'first');
    if (when === 'before the request') led.canAcknowledge = false;
    else beforeWrite.mockImplementationOnce(async () => void (led.canAcknowledge = false));
    client.write('second');
    const received = await text(client);
    await until(() => engines[0]!.closed);
    expect({ received, run: engines[0]!.bytesRead }).toEqual({ received: 'first', run: 'first'.length });
  },
);

it('keeps a connection that is silent while the copies are away', async () => {
  const { led, dial, send, confirmed } = await openGate();
  const client = dial();
  confirmed.resolve();
  await send(client, 'a');
  led.canAcknowledge = false;
  await text(dial());
  led.canAcknowledge = true;
  expect(await text(client.end('b'))).toBe('ab');
});

it('confirms each answer of a pipeline after its arrival, and passes none that follows a refused one', async () => {
  const { led, dial, send } = await openGate();
  const client = dial();
  const waits = Array.from({ length: 4 }, () => Promise.withResolvers<void>());
  for (const { promise } of waits) led.run.mockReturnValueOnce(promise);
  for (const request of 'abcd') await send(client, request);
  waits[3]!.resolve();
  waits[2]!.reject(new Error('too few copies'));
  waits[1]!.resolve();
  await sleep(20);
  expect(client.bytesRead).toBe(0);
  waits[0]!.resolve();
  expect(await text(client)).toBe('ab');
});

it('delivers the waiting answers to a client that has closed its sending side', async () => {
  const { dial, engines, confirmed } = await openGate();
  const request = randomBytes(2_000_000);
  const client = dial().end(request);
  await until(() => engines[0]?.closed === true);
  confirmed.resolve();
  expect((await buffer(client)).equals(request)).toBe(true);
});

it('delivers the waiting answers of an engine that resets the connection', async () => {
  const { dial, send, engines, confirmed } = await openGate();
  const client = dial();
  await send(client, 'last words');
  await once(engines[0]!.resetAndDestroy(), 'close');
  await sleep(20);
  confirmed.resolve();
  expect(await text(client)).toBe('last words');
});

/** Each piece that the gate has read has a call of `run`, and all but a few pieces of a flood are full. */
async function piecesOnceFull({ run }: { run: { mock: { calls: unknown[] } } }, limit: number) {
  await until(() => run.mock.calls.length >= limit / (READ_BYTES + PIECE_BYTES));
  await sleep(200);
  return run.mock.calls.length;
}

it.each(['the copies', 'its client'])(
  'holds only a part of a large answer while it waits for %s, and then delivers all in order',
  async (awaited) => {
    const answer = randomBytes(5 * MAX_HELD_BYTES);
    const { led, dial, engines, confirmed } = await openGate({ serve: (socket) => socket.end(answer) });
    if (awaited === 'its client') confirmed.resolve();
    const client = dial();
    await piecesOnceFull(led, awaited === 'the copies' ? MAX_HELD_BYTES : READ_BYTES);
    expect(engines[0]!.writableFinished).toBe(false);
    confirmed.resolve();
    expect((await buffer(client)).equals(answer)).toBe(true);
  },
);

it('limits what all connections hold together, and still serves one that holds nothing', async () => {
  const flood = Buffer.alloc(2 * MAX_HELD_BYTES);
  const { led, dial, send } = await openGate({
    serve: (socket) => socket.on('data', (bytes) => socket.write(String(bytes) === 'flood' ? flood : bytes)),
  });
  for (let n = 0; n < (2 * MAX_HELD_BYTES_OF_GATE) / MAX_HELD_BYTES; n++) dial().write('flood');
  const pieces = await piecesOnceFull(led, MAX_HELD_BYTES_OF_GATE);
  expect(pieces * READ_BYTES).toBeLessThan(1.5 * MAX_HELD_BYTES_OF_GATE);
  led.run.mockResolvedValue();
  const client = dial();
  for (const request of 'ab') await send(client, request);
  expect(await text(client.end())).toBe('ab');
});

it('refuses a shard whose port belongs to another resource', async () => {
  const gate = new Gate({ firstPorts: { kv: 7100, other: 7102 } }, undefined as never, () => null);
  await expect(gate.open(SHARD, '127.0.0.1:1')).rejects.toThrow('only 2 ports');
});
