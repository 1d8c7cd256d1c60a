import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { WebSocket } from 'ws';
import { EvenkeelError } from '../../../../src/errors.ts';
import { MAX_BATCH_BYTES } from '../../../../src/wire/rpc/limits/answer-memory.ts';
import { AdminNode } from '../../../support/fakes/admin-node.ts';

let admin: AdminNode;
beforeEach(async () => {
  admin = await AdminNode.start();
});
afterEach(() => admin.stop());

async function answer(body: string): Promise<unknown> {
  const response = await admin.post(body);
  const text = await response.text();
  return text === '' ? response.status : JSON.parse(text);
}

const request = (extra: object): string => JSON.stringify({ jsonrpc: '2.0', ...extra });

describe('JSON-RPC 2.0', () => {
  it.each([
    ['text that is not valid JSON', '{"jsonrpc": "2.0", "method": "a", "params": "b', -32700, null],
    [
      'a batch that is not valid JSON',
      '[{"jsonrpc": "2.0", "method": "a", "id": 1}, {"jsonrpc"',
      -32700,
      null,
    ],
    ['a repeated key', '{"jsonrpc": "2.0", "method": "raft.status", "id": 1, "id": 2}', -32700, null],
    ['a label named __proto__', '{"jsonrpc": "2.0", "params": {"labels": {"__proto__": "x"}}}', -32700, null],
    ['an empty batch', '[]', -32600, null],
    ['a number', '1', -32600, null],
    ['null', 'null', -32600, null],
    ['a request without a version', '{"method": "raft.status", "id": 4}', -32600, 4],
    ['a request of another version', '{"jsonrpc": "1.0", "method": "raft.status", "id": 4}', -32600, 4],
    ['a method that is a number', request({ method: 1, id: 'x' }), -32600, 'x'],
    ['an id that is an object', request({ method: 'raft.status', id: {} }), -32600, null],
    ['an id that is true', request({ method: 'raft.status', id: true }), -32600, null],
    ['params that are a list', request({ method: 'raft.status', params: [1], id: 1 }), -32602, 1],
    ['a param of the wrong type', request({ method: 'broker.show', params: { id: 7 }, id: 1 }), -32602, 1],
    ['params that are text', request({ method: 'raft.status', params: 'x', id: 1 }), -32602, 1],
    ['an unknown method', request({ method: 'foobar', id: '1' }), -32601, '1'],
    ['a method that every JavaScript object has', request({ method: 'toString', id: 1 }), -32601, 1],
  ])('refuses %s', async (_what, body, code, id) => {
    const refusal = (await answer(body)) as { error: { data: { retriable: boolean } } };
    expect(refusal).toMatchObject({ jsonrpc: '2.0', id, error: { code } });
    expect(refusal).not.toHaveProperty('result');
    expect(refusal.error.data.retriable).toBe(false);
  });

  it('takes `params: null` for no params', async () => {
    expect(await answer(request({ method: 'broker.list', params: null, id: 1 }))).toHaveProperty('result');
  });

  it('returns ids of 64 bits digit for digit, in results, errors and batches', async () => {
    const idsIn = async (body: string) =>
      [...(await (await admin.post(body)).text()).matchAll(/"2\.0","id":([^,]+),/g)].map(([, id]) => id);
    const one = (id: string, method: string) =>
      `{"jsonrpc": "2.0", "params": {"id": 5, "x": [1, "id", 2]}, "id" : ${id}, "method": "${method}", "n": 3}`;
    const list = '{"id": 18446744073709551615, "jsonrpc": "2.0", "method": "broker.list"}';
    expect(await idsIn(list)).toEqual(['18446744073709551615']);
    expect(await idsIn(one('-9007199254740993', 'none'))).toEqual(['-9007199254740993']);
    expect(await idsIn(`[${one('"id"', 'none')}, 7, ${list}, ${one('9007199254740993', 'none')}]`)).toEqual([
      '"id"',
      'null',
      '18446744073709551615',
      '9007199254740993',
    ]);
    expect(await idsIn(one('9'.repeat(257), 'none'))).toEqual(['null']);
  });

  it.each([1, 0, -1, 'a', '', null, 1.5])('returns the id %j unchanged', async (id) => {
    const got = (await answer(request({ method: 'raft.status', id }))) as Record<string, unknown>;
    expect(got['id']).toBe(id);
    expect(got['jsonrpc']).toBe('2.0');
    expect(got).not.toHaveProperty('error');
  });

  it('returns the responses of a batch, but none for its notifications', async () => {
    const batch = [
      { jsonrpc: '2.0', method: 'raft.status', id: 1 },
      { jsonrpc: '2.0', method: 'resource.create', params: { name: 'quiet', shards: 1 } },
      { foo: 'boo' },
      1,
      { jsonrpc: '2.0', method: 'nope', id: 5 },
    ];
    const got = (await answer(JSON.stringify(batch))) as { id: unknown; error?: { code: number } }[];
    expect(got.map(({ id, error }) => [id, error?.code])).toEqual([
      [1, undefined],
      [null, -32600],
      [null, -32600],
      [5, -32601],
    ]);
    expect(admin.node.state.resources.has('stream:quiet')).toBe(true);
  });

  it('runs a batch of notifications and returns nothing', async () => {
    const create = (name: string): object => ({
      jsonrpc: '2.0',
      method: 'resource.create',
      params: { name, shards: 1 },
    });
    expect(await answer(JSON.stringify(create('one')))).toBe(204);
    expect(await answer(JSON.stringify([create('two'), create('three')]))).toBe(204);
    expect([...admin.node.state.resources.keys()].sort()).toEqual([
      'stream:one',
      'stream:three',
      'stream:two',
    ]);
  });

  it('refuses a whole batch that is over its limit', async () => {
    const batch = Array.from({ length: 101 }, (_, id) => ({ jsonrpc: '2.0', method: 'session.open', id }));
    expect(await answer(JSON.stringify(batch))).toMatchObject({
      id: null,
      error: { code: -32006, data: { code: 'limit_exceeded' } },
    });
    expect(admin.node.proposed).toEqual([]);
    expect(await answer(JSON.stringify(batch.slice(1)))).toHaveLength(100);
  });
});

describe('a batch with large results', () => {
  it('returns results up to its size limit and an error for each further one', async () => {
    for (let i = 0; i < 500; i += 1) {
      admin.node.harness.create(`r${i}`, { labels: { text: 'x'.repeat(4_000) } });
    }
    const batch = Array.from({ length: 99 }, (_, id) => ({ jsonrpc: '2.0', method: 'resource.list', id }));
    const create = { jsonrpc: '2.0', method: 'resource.create', params: { name: 'last', shards: 1 }, id: 99 };
    const response = await admin.post(JSON.stringify([...batch, create]));
    const text = await response.text();
    expect(text.length).toBeLessThan(2 * MAX_BATCH_BYTES);
    const answers = JSON.parse(text) as {
      id: number;
      result?: unknown;
      error?: { data: { code: string } };
    }[];
    expect(answers.map(({ id }) => id)).toEqual(Array.from({ length: 100 }, (_, id) => id));
    const given = answers.filter(({ result }) => result !== undefined);
    expect(given.length).toBeGreaterThan(4);
    expect(given.length).toBeLessThan(20);
    // The result of a write is always returned.
    expect(given.at(-1)?.id).toBe(99);
    for (const { error } of answers.filter(({ result }) => result === undefined)) {
      expect(error?.data.code).toBe('limit_exceeded');
    }
    expect((await admin.call('resource.list')).result?.['items']).toHaveLength(501);
  });
});

describe('an error response', () => {
  it('has the code, whether to retry, the leader and the revision', async () => {
    admin.node.leaderId = 'n2';
    const { error } = await admin.call('broker.show', { id: 'b1' });
    expect(error).toEqual({
      code: -32001,
      message: 'no broker named b1',
      data: { code: 'not_found', thing: 'broker', name: 'b1', retriable: false, leader: 'n2', revision: 0 },
    });
  });

  it('for an internal error hides its text, which the node reports', async () => {
    admin.node.onBarrier = async () => {
      throw new TypeError('secret');
    };
    const { error } = await admin.call('broker.list');
    expect(error?.code).toBe(-32603);
    expect(error?.data['code']).toBe('internal');
    expect(error?.message).not.toContain('secret');
    expect(admin.faults).toHaveLength(1);
  });

  it('says that the outcome of a write is unknown after its deadline', async () => {
    admin.node.onPropose = () => new Promise(() => undefined);
    const params = { name: 'slow', shards: 1, deadlineMs: 20 };
    const { error } = await admin.call('resource.create', params);
    expect(error?.data).toMatchObject({ code: 'deadline_exceeded', retriable: true, outcome: 'unknown' });
    admin.node.onPropose = async () => {
      throw new EvenkeelError('outcome_unknown', 'the leader went');
    };
    expect((await admin.call('resource.create', params)).error?.data).toMatchObject({ outcome: 'unknown' });
  });

  it('does not say so of a dry run', async () => {
    admin.node.askLeader = () => new Promise(() => undefined);
    const { error } = await admin.call('move.start', {
      shard: 's/0',
      to: 'b1',
      dryRun: true,
      deadlineMs: 20,
    });
    expect([error?.data['code'], error?.data['outcome']]).toEqual(['deadline_exceeded', undefined]);
  });

  it('leaves other nodes the time to return an error of their own before the deadline', async () => {
    await admin.call('resource.create', { name: 's', shards: 1, deadlineMs: 500 });
    expect(admin.node.proposed[0]?.options.deadlineMs).toBeLessThanOrEqual(490);
  });

  it('has no outcome for a read', async () => {
    admin.node.onBarrier = () => new Promise(() => undefined);
    const { error } = await admin.call('broker.list', { deadlineMs: 20 });
    expect(error?.data['code']).toBe('deadline_exceeded');
    expect(error?.data).not.toHaveProperty('outcome');
  });
});

describe('a read', () => {
  it('waits for the read barrier unless a local one is requested', async () => {
    let barriers = 0;
    admin.node.onBarrier = async () => {
      barriers += 1;
    };
    await admin.call('broker.list', { consistency: 'local' });
    expect(barriers).toBe(0);
    await admin.call('broker.list');
    await admin.call('broker.list', { consistency: 'linearizable' });
    expect(barriers).toBe(2);
  });
});

describe('a write', () => {
  it('has one effect and the same result if it is sent again with its request id', async () => {
    const session = (await admin.call('session.open')).result?.['session'];
    const params = { name: 'once', shards: 1, requestId: `${String(session)}:1` };
    const first = await admin.call('resource.create', params);
    const again = await admin.call('resource.create', params);
    expect(first.error).toBeUndefined();
    expect(again.result?.['revision']).toBe(first.result?.['revision']);
    const { error } = await admin.call('resource.create', { ...params, requestId: `${String(session)}:2` });
    expect(error?.data['code']).toBe('already_exists');
    const unknown = await admin.call('resource.create', { ...params, name: 'never', requestId: '999:1' });
    expect(unknown.error?.data['code']).toBe('session_expired');
    expect(admin.node.state.resources.has('stream:never')).toBe(false);
  });

  it('is refused if the resource has changed from the expected revision', async () => {
    await admin.call('resource.create', { name: 's', shards: 1 });
    const shown = (await admin.call('resource.show', { name: 's' })).result?.['resource'] as {
      resourceRevision: number;
    };
    const alter = { name: 's', labels: { a: '1' }, expectedRevision: shown.resourceRevision };
    expect((await admin.call('resource.alter', alter)).error).toBeUndefined();
    expect((await admin.call('resource.alter', alter)).error?.data['code']).toBe('conflict');
  });
});

describe('load', () => {
  it('runs at most 2,048 calls at once and refuses further ones', async () => {
    const waiters: (() => void)[] = [];
    admin.node.onBarrier = () => new Promise((resolve) => void waiters.push(resolve));
    const batch = Array.from({ length: 100 }, (_, id) => ({ jsonrpc: '2.0', method: 'broker.list', id }));
    const waiting = Array.from({ length: 20 }, () => answer(JSON.stringify(batch)));
    while (waiters.length < 2_000) await new Promise((resolve) => setImmediate(resolve));
    // It accepts 48 more.
    waiting.push(answer(JSON.stringify(batch)));
    while (waiters.length < 2_048) await new Promise((resolve) => setImmediate(resolve));
    for (const release of waiters) release();
    const answers = (await Promise.all(waiting)).flat() as {
      error?: { data: { code: string; retriable: boolean } };
    }[];
    const refused = answers.filter(({ error }) => error !== undefined);
    expect(refused).toHaveLength(52);
    for (const { error } of refused)
      expect(error?.data).toMatchObject({ code: 'overloaded', retriable: true });
    expect((await admin.call('broker.list', { consistency: 'local' })).error).toBeUndefined();
  });
});

describe('over WebSocket', () => {
  async function open(): Promise<{
    socket: WebSocket;
    messages: unknown[];
    readonly next: (count: number) => Promise<unknown[]>;
  }> {
    const socket = new WebSocket(`ws://${admin.address}/rpc`);
    const messages: unknown[] = [];
    let wake = (): void => undefined;
    socket.on('message', (data: Buffer) => {
      messages.push(JSON.parse(data.toString()));
      wake();
    });
    await new Promise((resolve, reject) => socket.once('open', resolve).once('error', reject));
    return {
      socket,
      messages,
      async next(count) {
        while (messages.length < count) await new Promise<void>((resolve) => (wake = resolve));
        return messages;
      },
    };
  }
  const closed = (socket: WebSocket): Promise<number> =>
    new Promise((resolve) => socket.once('close', (code) => resolve(code)));

  it('returns responses to requests and batches, and errors for malformed messages', async () => {
    const { socket, next } = await open();
    socket.send(request({ method: 'raft.status', id: 1 }));
    await next(1);
    socket.send('nonsense');
    const messages = await next(2);
    expect(messages).toMatchObject([
      { id: 1, result: { nodeId: 'n1' } },
      { id: null, error: { code: -32700 } },
    ]);
    socket.close();
  });

  it('closes on a binary frame with 4002 and on a frame over 1 MiB with 1009', async () => {
    const binary = await open();
    binary.socket.send(Buffer.from(request({ method: 'raft.status', id: 1 })));
    expect(await closed(binary.socket)).toBe(4002);
    const large = await open();
    large.socket.send(request({ method: 'raft.status', id: 'x'.repeat(1024 * 1024) }));
    expect(await closed(large.socket)).toBe(1009);
  });

  it('closes with 1001 when the node stops', async () => {
    const { socket } = await open();
    const code = closed(socket);
    admin.surface.close();
    expect(await code).toBe(1001);
  });

  it('refuses messages past 1,024 without a response, and works again afterwards', async () => {
    const waiters: (() => void)[] = [];
    admin.node.onBarrier = () => new Promise((resolve) => void waiters.push(resolve));
    const { socket, next } = await open();
    for (let id = 0; id < 1_024; id += 1) socket.send(request({ method: 'broker.list', id }));
    for (const id of [1_024, 1_025]) {
      socket.send(request({ method: 'resource.create', params: { name: `late-${id}`, shards: 1 }, id }));
    }
    expect(await next(2)).toMatchObject(
      [1_024, 1_025].map((id) => ({ id, error: { data: { code: 'overloaded', retriable: true } } })),
    );
    expect(waiters).toHaveLength(1_024);
    expect(admin.node.proposed).toEqual([]);
    for (const release of waiters) release();
    expect(await next(1_026)).toHaveLength(1_026);
    socket.send(request({ method: 'resource.create', params: { name: 'again', shards: 1 }, id: 'again' }));
    expect((await next(1_027)).at(-1)).toMatchObject({ id: 'again', result: {} });
    socket.close();
  });

  it('sends a watcher one notification for each revision, in order, after the response', async () => {
    const { socket, next } = await open();
    socket.send(request({ method: 'watch', id: 1 }));
    await next(1);
    admin.node.harness.create('a');
    admin.node.harness.register('b1');
    const [answered, ...pushed] = await next(3);
    expect(answered).toMatchObject({ id: 1, result: { watchId: 1, revision: 0 } });
    expect(pushed).toMatchObject([
      {
        method: 'watch.changes',
        params: { watchId: 1, revision: 1, changes: [{ kind: 'resource', resource: { name: 'a' } }] },
      },
      {
        method: 'watch.changes',
        params: { watchId: 1, revision: 2, changes: [{ kind: 'broker', broker: { id: 'b1' } }] },
      },
    ]);
    socket.send(request({ method: 'unwatch', params: { watchId: 1 }, id: 2 }));
    await next(4);
    admin.node.harness.create('b');
    socket.send(request({ method: 'raft.status', id: 3 }));
    expect((await next(5))[4]).toMatchObject({ id: 3 });
    socket.close();
  });

  it('sends a watcher no snapshot if its revision is still in the ring', async () => {
    for (const name of ['a', 'b', 'c']) admin.node.harness.create(name);
    const { socket, next } = await open();
    socket.send(request({ method: 'watch', params: { fromRevision: 1 }, id: 1 }));
    const [, ...pushed] = await next(3);
    expect(pushed).toMatchObject([{ params: { revision: 2 } }, { params: { revision: 3 } }]);
    socket.close();
  });

  it('sends a watcher that falls out of the ring a snapshot, and then the later changes', async () => {
    admin.node.harness.create('a');
    admin.node.harness.machine.restore(admin.node.harness.machine.snapshot(), 1);
    const { socket, next } = await open();
    socket.send(request({ method: 'watch', params: { fromRevision: 0 }, id: 1 }));
    const [, resync, snapshot] = await next(3);
    expect(resync).toMatchObject({ method: 'watch.resync', params: { watchId: 1 } });
    expect(snapshot).toMatchObject({ method: 'watch.snapshot', params: { revision: 1, done: true } });
    const { rows } = (snapshot as { params: { rows: { kind: string }[] } }).params;
    expect(rows.map(({ kind }) => kind)).toEqual(['policy', 'resource']);
    admin.node.harness.create('b');
    expect((await next(4))[3]).toMatchObject({ method: 'watch.changes', params: { revision: 2 } });
    socket.close();
  });

  it('limits the watches of a connection, and refuses one over POST', async () => {
    expect((await admin.call('watch')).error?.data['code']).toBe('refused');
    const { socket, next } = await open();
    for (let id = 1; id <= 17; id += 1) socket.send(request({ method: 'watch', id }));
    expect(await next(17)).toContainEqual(
      expect.objectContaining({ id: 17, error: expect.objectContaining({ code: -32006 }) }),
    );
    socket.send(request({ method: 'unwatch', params: { watchId: 99 }, id: 18 }));
    expect((await next(18))[17]).toMatchObject({ error: { data: { code: 'not_found' } } });
    socket.send(request({ method: 'watch', params: { fromRevision: 50 }, id: 19 }));
    socket.close();
  });

  it('tells a watcher that is ahead of the whole cluster not to retry', async () => {
    const { socket, next } = await open();
    socket.send(request({ method: 'watch', params: { fromRevision: 50 }, id: 1 }));
    expect((await next(1))[0]).toMatchObject({
      error: { data: { code: 'wrong_cluster', retriable: false } },
    });
    socket.close();
  });
});
