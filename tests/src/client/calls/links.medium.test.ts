import { once } from 'node:events';
import { Agent, createServer } from 'node:https';
import { setTimeout as sleep } from 'node:timers/promises';
import { expect, it, vi } from 'vitest';
import { WebSocket, WebSocketServer } from 'ws';
import { ownHopKey } from '../../../../src/client/http/hop-keys.ts';
import { prove } from '../../../../src/client/http/hop-proof.ts';
import { TestAuthority } from '../../../support/certificates.ts';
import { failureOf, OF_W1, OF_W2, startCallService } from '../../../support/worlds/call-service.ts';

/** Opens a link by hand. Workers of one process share their key, so `prove` gives a valid proof here. */
function dial({ id, address }: { id: string; address: string }, proof: string | undefined) {
  const link = encodeURIComponent(`${ownHopKey()} ${id} ${address}`);
  const headers = { 'evenkeel-link': link, ...(proof !== undefined && { 'evenkeel-caller': proof }) };
  return new WebSocket(address, 'evenkeel.calls.1', { headers });
}

it('two workers share one connection, also if they dial each other at once', async () => {
  const { w1, w2 } = await startCallService((_, __, { id }) => id);
  const both = () => Promise.all([w1.call('keys', OF_W2, null), w2.call('keys', OF_W1, null)]);
  expect(await both()).toEqual(['w2', 'w1']);
  await vi.waitFor(() => expect(w1.sockets.size + w2.sockets.size).toBe(1), 60_000);
  const [socket] = [...w1.sockets, ...w2.sockets];
  expect(await both()).toEqual(['w2', 'w1']);
  expect([...w1.sockets, ...w2.sockets]).toEqual([socket]);
});

it.each([
  ['lower', 'w0'],
  ['higher', 'w3'],
])(
  'a worker with a %s id and a wrong address is not reached, although it has called first',
  async (_, id) => {
    const { cluster, w1, start } = await startCallService((__, ___, worker) => worker.id);
    const wrong = await start(id, { address: 'http://127.0.0.1:1' });
    await cluster.move('keys', 0, 'w1');
    await cluster.move('keys', 1, id);
    expect(await wrong.call('keys', OF_W1, null)).toBe('w1');
    expect(await failureOf(w1.call('keys', OF_W2, null, { timeoutMs: 300 }))).toMatchObject({
      code: 'unavailable',
    });
  },
);

it('a server closes while calls keep arriving, and those under way get their answers', async () => {
  const { w1, w2 } = await startCallService(() => sleep(5, 'answer'));
  await w1.call('keys', OF_W2, null);
  const call = () => w1.call('keys', OF_W2, null);
  const callers = Array.from({ length: 8 }, async () => {
    while (w2.state === 'serving') await call();
    return call();
  });
  await once(w2.server.close(), 'close');
  await w2.close();
  expect(new Set(await Promise.all(callers))).toEqual(new Set(['answer']));
});

it('a broken connection gives outcome_unknown, and the next call opens a new one', async () => {
  const handler = vi.fn((breaks) => {
    if (breaks) for (const socket of w2.sockets) socket.destroy();
    return 'answer';
  });
  const { w1, w2 } = await startCallService(handler);
  expect(await failureOf(w1.call('keys', OF_W2, true))).toMatchObject({ code: 'outcome_unknown' });
  expect(await w1.call('keys', OF_W2, false)).toBe('answer');
  expect(handler).toHaveBeenCalledTimes(2);
});

it('a call to an owner that does not listen is unavailable, and names the address', async () => {
  const { w1, w2 } = await startCallService(() => {});
  w2.server.close();
  await vi.waitFor(
    () =>
      expect(w1.call('keys', OF_W2, null, { timeoutMs: 300 })).rejects.toMatchObject({
        code: 'unavailable',
        message: expect.stringContaining(`cannot connect to ${w2.address}`),
      }),
    60_000,
  );
});

it.each([
  ['no proof', () => undefined],
  ['a wrong token', () => `${ownHopKey()}.${ownHopKey()}.${'x'.repeat(43)}."w1"`],
  ['the key of a stranger', () => `${ownHopKey()}.${'A'.repeat(43)}.${'x'.repeat(43)}."w1"`],
])('a link with %s is refused, and the program never sees it', async (_, proof) => {
  const { w1, w2 } = await startCallService(() => {});
  const seen = vi.fn();
  w2.server.on('request', seen).on('upgrade', seen);
  await w1.call('keys', OF_W2, null);
  const [error] = await once(dial(w2, proof()), 'error');
  expect(error.message).toContain('421');
  expect(seen).not.toHaveBeenCalled();
});

it('a malformed frame closes its link, and harms no other', async () => {
  const { w1, w2 } = await startCallService(() => 'answer');
  await w1.call('keys', OF_W2, null);
  for (const frame of ['{', 'null', '[1,[[1,1,{"key":1}]],[]]', '[1,[],[[1,"odd",""]]]']) {
    const socket = dial(w2, prove(ownHopKey(), 'w9'));
    await once(socket, 'open');
    socket.send(frame);
    expect((await once(socket, 'close'))[0]).toBe(4002);
  }
  expect(await w1.call('keys', OF_W2, null)).toBe('answer');
});

it("a server that cannot prove itself at an owner's address gets no call", async () => {
  const { cluster, w1, start } = await startCallService(() => {});
  const impostor = new WebSocketServer({ host: '127.0.0.1', port: 0 });
  await once(impostor, 'listening');
  const { port } = impostor.address() as { port: number };
  const messages = vi.fn();
  impostor.on('connection', (socket) => socket.on('message', messages).on('error', () => {}));
  // The server takes every upgrade, whatever this process has told its other servers.
  Reflect.defineProperty(Reflect.get(impostor, '_server'), 'shouldUpgradeCallback', {
    get: () => () => true,
    set() {},
  });
  await start('w3', { address: `http://127.0.0.1:${port}` });
  await cluster.move('keys', 1, 'w3');
  await vi.waitFor(
    () => expect(w1.call('keys', OF_W2, null, { timeoutMs: 300 })).rejects.toThrow('has not proved'),
    60_000,
  );
  impostor.close();
  expect(messages).not.toHaveBeenCalled();
});

it("a server's other upgrades stay as they are, with and without a listener", async () => {
  const { w1, w2 } = await startCallService(() => {});
  await w1.call('keys', OF_W2, null);
  expect(w2.server.listenerCount('upgrade')).toBe(0);
  w2.server.on('request', (_, response) => response.writeHead(418).end());
  expect((await once(new WebSocket(w2.address), 'error'))[0].message).toContain('418');
  new WebSocketServer({ server: w2.server }).on('connection', (socket) => socket.close(4321));
  expect((await once(new WebSocket(w2.address), 'close'))[0]).toBe(4321);
});

it('a link uses TLS, with the agent of the call or else that of serve', async () => {
  const { cluster, w1, w2, start } = await startCallService((_, __, { id }) => id);
  const keys = await (await TestAuthority.create()).issue('member/worker');
  await start('w3', {}, createServer(keys), 'https');
  await cluster.move('keys', 1, 'w3');
  await vi.waitFor(
    () => expect(w1.call('keys', OF_W2, null, { timeoutMs: 300 })).rejects.toThrow(/certificate/),
    60_000,
  );
  expect(await w1.call('keys', OF_W2, null, { agent: new Agent(keys) })).toBe('w3');
  w2.serve(w2.server, { resource: 'keys', key: () => null, agent: new Agent(keys) });
  expect(await w2.call('keys', OF_W2, null)).toBe('w3');
});
