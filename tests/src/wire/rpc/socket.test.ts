import { beforeEach, describe, expect, it } from 'vitest';
import { noQuota } from '../../../../src/access/quota.ts';
import type { Connection } from '../../../../src/platform/net/net.ts';
import { MAX_OUTBOUND_BYTES } from '../../../../src/wire/rpc/limits/answer-memory.ts';
import { READ_WINDOW_MS } from '../../../../src/wire/rpc/limits/read-pace.ts';
import { MAX_UNREAD_BYTES, RpcSockets } from '../../../../src/wire/rpc/socket.ts';
import { MAX_CALLS_PER_CLIENT } from '../../../../src/wire/rpc/limits/call-slots.ts';
import { Callers } from './callers.ts';

let c: Callers;
let sockets: RpcSockets;

beforeEach(() => {
  c = new Callers();
  sockets = new RpcSockets(c.caller);
});

/** A client's connection. It reads everything at once unless the test sets `bufferedBytes`. */
class Peer implements Connection {
  readonly subprotocol = '';
  readonly remoteAddress = 'elsewhere:1';
  readonly got: { id?: number; method?: string; result?: object; error?: object }[] = [];
  readonly closedWith: number[] = [];
  bufferedBytes = 0;
  isPaused = false;
  onMessage: Connection['onMessage'] = () => {};
  onClose: Connection['onClose'] = () => {};
  #text = '';

  constructor() {
    sockets.route.onConnection(this);
  }

  request(method: string, params: object = {}, id: object = { id: 1 }): Promise<void> {
    this.onMessage(JSON.stringify({ jsonrpc: '2.0', method, params, ...id }));
    return c.clock.settle();
  }

  send(data: string | Uint8Array, more = false): void {
    this.#text += String(data);
    if (more) return;
    this.got.push(JSON.parse(this.#text) as object);
    this.#text = '';
  }

  close = (code: number): void => void this.closedWith.push(code);
  terminate = (): void => {};
  pause = (): void => void (this.isPaused = true);
  resume = (): void => void (this.isPaused = false);
}

/** A connection with as many calls without a response as it may have. */
function busyPeer(): Peer {
  const peer = new Peer();
  c.node.onBarrier = () => new Promise(() => {});
  const message = JSON.stringify({ jsonrpc: '2.0', id: 1, method: 'broker.list' });
  for (let n = 0; n < MAX_CALLS_PER_CLIENT; n++) peer.onMessage(message);
  return peer;
}

describe('an admin connection', () => {
  it('that closes leaves no watch, no timer and no unread bytes, and is not closed again', async () => {
    const peer = new Peer();
    peer.bufferedBytes = 1_000_000;
    for (let n = 0; n < 2; n++) await peer.request('watch');
    expect([c.node.activity.watches.size, c.caller.answers.bytes > 0]).toEqual([2, true]);
    peer.onClose(1006, '');
    await c.clock.advance(5);
    sockets.close();
    expect([c.node.activity.watches.size, c.clock.timers, c.caller.answers.bytes]).toEqual([0, 0, 0]);
    expect(peer.closedWith).toEqual([]);
  });

  it('that closes while its watch waits for the read barrier gets no watch', async () => {
    const peer = new Peer();
    c.node.onBarrier = async () => peer.onClose(1006, '');
    await peer.request('watch');
    expect([c.node.activity.watches.size, c.caller.answers.bytes]).toEqual([0, 0]);
  });

  it('never gives the number of an ended watch to another', async () => {
    const peer = new Peer();
    await peer.request('watch');
    await peer.request('unwatch', { watchId: 1 });
    await peer.request('watch');
    expect(peer.got).toMatchObject([{ result: { watchId: 1 } }, { result: {} }, { result: { watchId: 2 } }]);
  });

  it('gets no response to a notification, and the node keeps none', async () => {
    const peer = new Peer();
    await peer.request('broker.list', {}, {});
    expect([peer.got, c.caller.answers.bytes]).toEqual([[], 0]);
  });

  it.each([
    [0, []],
    [1, [1013]],
  ])('that sends a message with %i bytes more than 64 MiB unread is closed with %j', async (more, codes) => {
    const peer = new Peer();
    peer.bufferedBytes = MAX_UNREAD_BYTES + more;
    await peer.request('watch');
    expect([peer.closedWith, c.node.activity.watches.size]).toEqual([codes, 1 - more]);
  });

  it('that reads nothing for half a minute is closed with 1013', async () => {
    const peer = new Peer();
    peer.bufferedBytes = 1_000_000;
    await peer.request('broker.list');
    c.clock.jump(READ_WINDOW_MS);
    await c.clock.advance(0);
    expect([peer.closedWith, c.caller.answers.bytes]).toEqual([[1013], 0]);
  });

  it('is closed with 1011 after an internal error outside a method, which the node reports', async () => {
    const peer = new Peer();
    c.caller.describe = () => expect.unreachable();
    await peer.request('no.such.method');
    expect([peer.closedWith, c.faults]).toEqual([[1011], ['/rpc']]);
  });

  it('is not read for 50 ms after one call too many', async () => {
    const peer = busyPeer();
    expect(peer.isPaused).toBe(false);
    await peer.request('broker.list');
    await c.clock.advance(49);
    expect([peer.got, peer.isPaused]).toMatchObject([[{ error: { data: { code: 'overloaded' } } }], true]);
    await c.clock.advance(1);
    expect(peer.isPaused).toBe(false);
  });

  it('has a write in the audit log that was refused as one call too many, but not a read', async () => {
    c.caller.guard.waive = () => ({ ...c.client.authorization, quota: noQuota() });
    const peer = busyPeer();
    await peer.request('broker.list');
    await peer.request('broker.drain', { id: 'b1' });
    await c.clock.advance(50);
    expect(c.audited).toEqual(['broker.drain overloaded']);
  });

  it('gets no changes while the memory for answers is full, and a snapshot afterwards', async () => {
    const peer = new Peer();
    await peer.request('watch');
    const unread = c.caller.answers.keep({ pieces: [], bytes: MAX_OUTBOUND_BYTES });
    c.node.harness.register('b1');
    await c.clock.advance(100);
    expect(peer.got).toHaveLength(1);
    unread.release();
    await c.clock.advance(50);
    expect(peer.got.slice(1).map(({ method }) => method)).toEqual(['watch.resync', 'watch.snapshot']);
  });
});
