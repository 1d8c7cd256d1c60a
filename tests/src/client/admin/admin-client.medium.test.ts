import { afterEach, beforeEach, describe, expect, expectTypeOf, it } from 'vitest';
import type { Assignment } from '../../../../placement/index.ts';
import { AdminClient, type AdminParams, type AdminResult } from '../../../../src/client/index.ts';
import { AdminWatch, type Notification } from '../../../../src/client/admin/admin-watch.ts';
import { createSystemClock } from '../../../../src/platform/clock.ts';
import { EvenkeelError } from '../../../../src/errors.ts';
import { createWebSocketNet } from '../../../../src/platform/net/websocket-net.ts';
import type { Connection, Net } from '../../../../src/platform/net/net.ts';
import { AdminNode, HarnessNode } from '../../../support/fakes/admin-node.ts';
import { createHeldClock } from '../../../support/fakes/held-clock.ts';

const net = createWebSocketNet();
const clock = createSystemClock();

let node: HarnessNode;
/** Two nodes with the same state: what the first applies, the second knows. */
let first: AdminNode;
let second: AdminNode;
const clients: AdminClient[] = [];

beforeEach(async () => {
  node = new HarnessNode();
  first = await AdminNode.start(node);
  second = await AdminNode.start(node);
});
afterEach(async () => {
  for (const client of clients.splice(0)) client.close();
  await first.stop();
  await second.stop();
});

function clientOf(endpoints: readonly string[], timeoutMs = 5_000, ownClock = clock): AdminClient {
  const client = new AdminClient({ net, clock: ownClock, endpoints, timeoutMs });
  clients.push(client);
  return client;
}

const both = (): string[] => [first.address, second.address];
const codeOf = async (call: Promise<unknown>): Promise<unknown> =>
  call.then(
    () => 'no error',
    (error: unknown) => (error instanceof EvenkeelError ? { code: error.code, data: error.data } : error),
  );

describe('a call', () => {
  it('is typed by the name of its method', () => {
    expectTypeOf<AdminParams<'broker.drain'>>().toEqualTypeOf<{ id: string }>();
    expectTypeOf<AdminParams<'shard.list'>['limit']>().toEqualTypeOf<number | undefined>();
    expectTypeOf<AdminResult<'shard.list'>['items'][number]>().toExtend<Assignment>();
    expectTypeOf<AdminResult<'session.open'>['session' | 'revision']>().toEqualTypeOf<number>();
  });
});

describe('reads', () => {
  it('continue on another node when the first stops', async () => {
    const client = clientOf(both());
    expect(await client.call('resource.list')).toMatchObject({
      revision: 0,
      term: 3,
      leaderId: 'n1',
      items: [],
    });
    await first.stop();
    expect(await client.call('resource.list')).toMatchObject({ items: [] });
  });

  it('are retried while the error is retriable', async () => {
    let refusals = 3;
    node.onBarrier = async () => {
      if (refusals-- > 0) throw new EvenkeelError('no_leader', 'an election');
    };
    expect(await clientOf(both()).call('resource.list')).toMatchObject({ items: [] });
    expect(refusals).toBe(-1);
  });

  it('are retried on another node if the first knows no leader', async () => {
    const cut = new HarnessNode();
    cut.onBarrier = async () => {
      throw new EvenkeelError('no_leader', 'this one is cut off');
    };
    const alone = await AdminNode.start(cut);
    const answer = await clientOf([alone.address, second.address]).call('resource.list');
    expect(answer).toMatchObject({ items: [] });
    await alone.stop();
  });

  it('are not retried after an error that cannot change', async () => {
    let asked = 0;
    node.onBarrier = async () => void (asked += 1);
    expect(await codeOf(clientOf(both()).call('broker.show', { id: 'b1' }))).toMatchObject({
      code: 'not_found',
    });
    expect(asked).toBe(1);
  });

  it('end with the last error at their time limit', async () => {
    const held = createHeldClock();
    node.onBarrier = async () => {
      held.advance(5_000);
      throw new EvenkeelError('no_leader', 'an election');
    };
    expect(await codeOf(clientOf(both(), 10_000, held).call('resource.list'))).toMatchObject({
      code: 'no_leader',
    });
  });

  it('fail at once if no node can be reached', async () => {
    const addresses = both();
    await first.stop();
    await second.stop();
    expect(await codeOf(clientOf(addresses, 60_000).call('resource.list'))).toMatchObject({
      code: 'unreachable',
    });
  });
});

describe('writes', () => {
  const creates = (): unknown[] =>
    node.proposed.flatMap(({ command, options }) =>
      command.type === 'createResource' ? [options.request] : [],
    );

  it('take effect once if the connection is lost before the response', async () => {
    const client = clientOf(both());
    let dropped = false;
    node.onPropose = async (command) => {
      if (command.type !== 'createResource' || dropped) return;
      dropped = true;
      // The entry is applied, but the node that would respond is gone.
      void first.stop();
      await new Promise((resolve) => setImmediate(resolve));
    };
    const answer = await client.call('resource.create', { name: 'once', shards: 1 });
    const requests = creates();
    expect(requests).toHaveLength(2);
    expect(requests[0]).toEqual(requests[1]);
    // The log has the session's entry and then the resource's: the retry got the result of the first try.
    expect(answer.revision).toBe(node.state.resources.get('stream:once')?.revision);
  });

  it('learn their outcome if the only node is away for a moment', async () => {
    const { address } = first;
    let away: Promise<void> | null = null;
    node.onPropose = async (command) => {
      if (command.type !== 'createResource' || away !== null) return;
      away = first.stop();
      await new Promise((resolve) => setImmediate(resolve));
    };
    const comesBack = async (): Promise<void> => {
      await away;
      first = await AdminNode.start(node, address);
    };
    let back: Promise<void> | null = null;
    const watched: Net = {
      listen: (...args) => net.listen(...args),
      connect: (...args) =>
        net.connect(...args).catch(async (error: unknown) => {
          await (back ??= comesBack());
          throw error;
        }),
    };
    const client = new AdminClient({ net: watched, clock, endpoints: [address] });
    clients.push(client);
    expect(await client.call('resource.create', { name: 'once', shards: 1 })).toMatchObject({ term: 3 });
    expect(back).not.toBeNull();
    expect(creates()).toHaveLength(2);
  });

  it('have increasing request numbers in one session', async () => {
    const client = clientOf(both());
    for (const name of ['a', 'b', 'c']) await client.call('resource.create', { name, shards: 1 });
    expect(node.proposed.filter(({ command }) => command.type === 'openSession')).toHaveLength(1);
    expect(creates()).toMatchObject([{ n: 1 }, { n: 2 }, { n: 3 }]);
  });

  it('have an unknown outcome if no node reports one in time', async () => {
    const held = createHeldClock();
    const client = clientOf(both(), 10_000, held);
    node.onPropose = async (command) => {
      if (command.type !== 'createResource') return;
      held.advance(5_000);
      throw new EvenkeelError('outcome_unknown', 'the leader went');
    };
    const error = await codeOf(client.call('resource.create', { name: 'lost', shards: 1 }));
    expect(error).toMatchObject({ code: 'deadline_exceeded', data: { outcome: 'unknown' } });
    expect(creates().length).toBeGreaterThan(1);
  });

  it('succeed once a node can be reached again, although no session could be opened before', async () => {
    let isUp = false;
    const flaky: Net = {
      ...net,
      connect: (...options) =>
        isUp
          ? net.connect(...options)
          : Promise.reject(new EvenkeelError('unreachable', 'the network is down')),
    };
    const client = new AdminClient({ net: flaky, clock, endpoints: both() });
    clients.push(client);
    const create = () => client.call('resource.create', { name: 's', shards: 1 });
    expect(await codeOf(create())).toMatchObject({ code: 'unreachable' });
    isUp = true;
    expect(await create()).toMatchObject({ revision: 2 });
  });

  it('open another session if theirs has expired, and run once', async () => {
    const client = clientOf(both());
    await client.call('resource.create', { name: 'a', shards: 1 });
    const fresh = new HarnessNode();
    Object.assign(node, { harness: fresh.harness });
    await client.call('resource.create', { name: 'b', shards: 1 });
    expect([...node.state.resources.keys()]).toEqual(['stream:b']);
  });

  it('are not repeated in another session if a lost try may have run', async () => {
    const client = clientOf(both());
    let ran = 0;
    node.onPropose = async (command) => {
      if (command.type !== 'createResource') return;
      ran += 1;
      if (ran > 1) return;
      node.harness.do(command);
      // The write has run, but the node that would respond is gone, and so is the session.
      Object.assign(node, { harness: new HarnessNode().harness });
      void first.stop();
      await new Promise((resolve) => setImmediate(resolve));
    };
    const error = await codeOf(client.call('resource.create', { name: 'once', shards: 1 }));
    expect(error).toMatchObject({ code: 'session_expired', data: { tries: 2 } });
    expect(node.proposed.filter(({ command }) => command.type === 'openSession')).toHaveLength(1);
    expect(node.state.resources.size).toBe(0);
  });

  it('return the refusal of the state machine', async () => {
    const client = clientOf(both());
    await client.call('resource.create', { name: 'a', shards: 1 });
    const error = await codeOf(client.call('resource.create', { name: 'a', shards: 1 }));
    expect(error).toMatchObject({ code: 'already_exists', data: { leader: 'n1' } });
  });
});

describe('watch', () => {
  it('resumes on another node after the last revision seen, without repeats or gaps', async () => {
    const seen: unknown[] = [];
    let wake = (): void => undefined;
    const watch = new AdminWatch({
      net,
      clock,
      endpoints: both(),
      fromRevision: 0,
      onNotification: ({ method, params }: Notification) => {
        if (method === 'watch.changes') seen.push(params['revision']);
        wake();
      },
    });
    const until = async (count: number): Promise<void> => {
      while (seen.length < count) await new Promise<void>((resolve) => (wake = resolve));
    };
    const running = watch.run();
    node.harness.create('a');
    await until(1);
    await first.stop();
    node.harness.create('b');
    node.harness.create('c');
    await until(3);
    expect(seen).toEqual([1, 2, 3]);
    watch.stop();
    await running;
  });

  it('restarts a revision that a lost connection delivered only in part', async () => {
    const asked: unknown[] = [];
    let wake = (): void => undefined;
    const scripted: Net = {
      listen: () => Promise.reject(new Error('nobody listens')),
      connect: async () => {
        const connection: Connection = {
          subprotocol: '',
          remoteAddress: 'n1:1',
          bufferedBytes: 0,
          send(text) {
            const { id, params } = JSON.parse(String(text)) as {
              id: number;
              params: { fromRevision?: number };
            };
            asked.push(params.fromRevision);
            const say = (message: object): void =>
              connection.onMessage(JSON.stringify({ jsonrpc: '2.0', ...message }));
            queueMicrotask(() => {
              say({ id, result: { revision: 5, term: 1, leaderId: 'n1', watchId: 1 } });
              if (asked.length > 1) return wake();
              say({ method: 'watch.changes', params: { watchId: 1, revision: 6, changes: [] } });
              say({ method: 'watch.changes', params: { watchId: 1, revision: 7, changes: [], more: true } });
              connection.onClose(1006, '');
            });
          },
          close: () => undefined,
          terminate: () => undefined,
          onMessage: () => undefined,
          onClose: () => undefined,
        };
        return connection;
      },
    };
    const second = new Promise<void>((resolve) => (wake = resolve));
    const watch = new AdminWatch({
      net: scripted,
      clock,
      endpoints: ['n1:1'],
      onNotification: () => undefined,
    });
    const running = watch.run();
    await second;
    expect(asked).toEqual([undefined, 6]);
    watch.stop();
    await running;
  });

  it('ends with errors that every node would return, or if no node can be reached', async () => {
    const addresses = both();
    const options = { net, clock, onNotification: () => undefined };
    node.onBarrier = async () => {
      throw new EvenkeelError('refused', 'no');
    };
    expect(await codeOf(new AdminWatch({ ...options, endpoints: addresses }).run())).toMatchObject({
      code: 'refused',
    });
    await first.stop();
    await second.stop();
    expect(await codeOf(new AdminWatch({ ...options, endpoints: addresses }).run())).toMatchObject({
      code: 'unreachable',
    });
  });
});
