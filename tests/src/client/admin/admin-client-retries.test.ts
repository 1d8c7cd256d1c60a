import { describe, expect, it } from 'vitest';
import { AdminClient, type AdminClientOptions } from '../../../../src/client/index.ts';
import type { EvenkeelError } from '../../../../src/errors.ts';
import { gapsOf, outcomeOf } from '../../../support/fakes/scripted-net.ts';
import { NodeForAdmins } from '../../../support/fakes/scripted-node.ts';

const [READ, WRITE] = ['resource.list', 'broker.drain'] as const;

function admin(options: Partial<AdminClientOptions> = {}) {
  const node = new NodeForAdmins();
  const { net, clock } = node;
  const client = new AdminClient({ net, clock, endpoints: ['n1:1', 'n2:1'], ...options });
  /** Returns the answer or the error, once all time limits have passed. */
  const ended = async (call: Promise<unknown>): Promise<unknown> => {
    const outcome = outcomeOf(call);
    await clock.advance(20_000);
    return outcome.now;
  };
  const read = () => ended(client.call(READ));
  const write = () => ended(client.call(WRITE, { id: 'b1' }));
  const param = (method: string, key: string) =>
    node.asked(method).map(({ params }) => (params as Record<string, unknown>)[key]);
  return { node, net, clock, client, ended, read, write, param };
}

describe('an admin client', () => {
  it('asks for no longer a deadline than a node accepts', async () => {
    const { read, param } = admin({ timeoutMs: 120_000 });
    await read();
    expect(param(READ, 'deadlineMs')).toEqual([60_000]);
  });

  it('moves on by one node, however many calls fail there', async () => {
    const { node, net, client, ended } = admin();
    node.next(READ, 'no_leader', 'no_leader');
    await ended(Promise.all([client.call(READ), client.call(READ)]));
    expect(net.open).toEqual(['n2:1']);
  });

  it('lets its other calls finish at a node that it leaves', async () => {
    const { node, net, clock, client } = admin();
    node.next(READ, 'silence', 'no_leader');
    const slow = outcomeOf(client.call(READ));
    void client.call(READ);
    await clock.advance(1_000);
    expect(net.open).toEqual(['n1:1', 'n2:1']);
    net.connections[0]!.say({ id: 1, result: { revision: 3 } });
    await clock.settle();
    expect([slow.now, net.open]).toEqual([{ revision: 3 }, ['n2:1']]);
  });

  it('waits out an election during which its endpoints refuse connections', async () => {
    const { node, net, clock, read } = admin();
    await read();
    node.next(READ, 'no_leader');
    for (const endpoint of ['n1:1', 'n2:1']) net.down.add(endpoint);
    clock.setTimeout(() => net.down.clear(), 4_000);
    expect(await read()).toEqual({ revision: 7 });
  });

  it('tries each node for a method that one lacks, and then names the release that it needs', async () => {
    const { node, read } = admin();
    node.next(READ, 'unknown_method');
    expect(await read()).toHaveProperty('revision');
    node.always[READ] = 'unknown_method';
    expect(await read()).toMatchObject({
      code: 'unknown_method',
      message: expect.stringMatching(/needs nodes of release \d/),
    });
  });

  it('opens one connection for calls at the same time, and leaves none open', async () => {
    const { net, client, ended } = admin();
    await ended(Promise.all([client.call(READ), client.call(READ)]));
    expect([net.dials.length, net.open]).toEqual([1, ['n1:1']]);
    client.close();
    expect(net.open).toEqual([]);
  });

  it('leaves no connection open if it is closed while it dials', async () => {
    const { net, clock, client, ended } = admin();
    net.dialing.block();
    const call = client.call(READ);
    await clock.settle();
    client.close();
    net.dialing.release();
    expect([await ended(call), net.open]).toEqual([{ revision: 7 }, []]);
  });

  it('waits for its token longer than for a node', async () => {
    const token = (): Promise<string> =>
      new Promise((resolve) => clock.setTimeout(() => resolve('t'), 5_000));
    const { clock, read } = admin({ token });
    expect(await read()).toEqual({ revision: 7 });
  });

  it('gives up on a token that does not come, and reads it again for the next call', async () => {
    const tokens = [new Promise<string>(() => {}), 't2'];
    const { write } = admin({ endpoints: ['n1:1'], token: () => tokens.shift() ?? '' });
    expect(await write()).toMatchObject({
      code: 'unreachable',
      message: expect.stringContaining('token') as string,
    });
    expect(await write()).toEqual({ revision: 7 });
  });

  it('needs at least one endpoint', () => {
    expect(() => admin({ endpoints: [] })).toThrow(/no endpoints given/);
  });

  it('keeps one connection for its calls, and opens another after close', async () => {
    const { net, client, read } = admin();
    await read();
    await read();
    client.close();
    expect(net.connections.map(({ closedWith }) => closedWith)).toEqual([1000]);
    expect(await read()).toEqual({ revision: 7 });
  });

  it('doubles its wait up to 500 ms, tells the node the time left, and ends before its limit', async () => {
    const { node, read, param } = admin({ timeoutMs: 2_250 });
    node.always[READ] = 'no_leader';
    expect(await read()).toMatchObject({ code: 'no_leader', data: { tries: 7 } });
    expect(gapsOf(node.asked(READ))).toEqual([50, 100, 200, 400, 500, 500]);
    expect(param(READ, 'deadlineMs')).toEqual([2_250, 2_200, 2_100, 1_900, 1_500, 1_000, 500]);
  });

  it('waits for a silent node 10 s and half a second, and then drops the connection', async () => {
    const { node, net, clock, client } = admin();
    node.next(READ, 'silence');
    const call = outcomeOf(client.call(READ));
    await clock.advance(10_499);
    expect(call.now).toBe('waiting');
    await clock.advance(1);
    expect([call.now, net.last.closedWith]).toMatchObject([{ code: 'unreachable' }, 1006]);
  });

  it.each([
    ['unreachable', 'n2:1'],
    ['unavailable', 'n2:1'],
    ['no_leader', 'n2:1'],
    ['overloaded', 'n2:1'],
    ['outcome_unknown', 'n1:1'],
    ['deadline_exceeded', 'n1:1'],
  ] as const)('that gets %s from n1:1 asks %s next', async (code, next) => {
    const { node, net, read } = admin();
    node.next(READ, code);
    await read();
    expect([node.asked(READ).map(({ via }) => via), net.open]).toEqual([['n1:1', next], [next]]);
  });

  it('keeps its connection to its only endpoint while that is overloaded, although it knows other nodes', async () => {
    const { node, net, read } = admin({ endpoints: ['n1:1'] });
    await read();
    const params = { group: 'g', own: 'n1:1', addresses: ['n1:1', 'n2:1'] };
    net.last.say({ jsonrpc: '2.0', method: 'nodes', params });
    node.next(READ, 'overloaded', 'overloaded');
    expect([await read(), net.dials.length]).toEqual([{ revision: 7 }, 1]);
  });

  it('keeps its connection to its only node while that has no leader', async () => {
    const { node, net, read } = admin({ endpoints: ['n1:1'] });
    node.next(READ, 'no_leader', 'no_leader');
    expect([await read(), net.dials.length]).toEqual([{ revision: 7 }, 1]);
  });

  it('dials each endpoint once, and names all of them if none can be reached', async () => {
    const { net, read } = admin();
    net.down.add('n1:1').add('n2:1');
    expect(await read()).toMatchObject({ code: 'unreachable', message: 'n1:1 is down; n2:1 is down' });
    expect(net.dials.map(({ options }) => options.timeoutMs)).toEqual([2_000, 2_000]);
  });

  it('dials no longer than its time limit', async () => {
    const { net, clock, client } = admin({ timeoutMs: 300 });
    net.down.add('n1:1');
    net.dialing.block();
    const call = outcomeOf(client.call(READ));
    await clock.advance(300);
    net.dialing.release();
    await clock.settle();
    expect([call.now, net.dials]).toMatchObject([{ code: 'unreachable' }, [{ options: { timeoutMs: 300 } }]]);
  });

  it('reads its token again once if a node refuses it', async () => {
    let reads = 0;
    const { node, net, read } = admin({ token: () => `t${++reads}` });
    node.always[READ] = 'unauthenticated';
    expect(await read()).toMatchObject({ code: 'unauthenticated' });
    const logins = net.dials.map(({ options }) => options.headers?.['authorization']);
    expect([logins, net.open]).toEqual([['Bearer t1', 'Bearer t2'], []]);
  });

  it('connects again without a pause if its connection broke between two calls', async () => {
    const { node, net, clock, client, read } = admin();
    await read();
    net.last.terminate();
    await clock.settle();
    await Promise.all([client.call(READ), clock.settle()]);
    expect(node.asked(READ).map(({ via }) => via)).toEqual(['n1:1', 'n1:1']);
  });

  it('without any time says that it has reached no node', async () => {
    expect(await admin({ timeoutMs: 0 }).read()).toMatchObject({
      code: 'unreachable',
      message: expect.stringContaining('time limit') as string,
    });
  });

  it('does not try a fixed token twice', async () => {
    const { node, read } = admin({ token: 'fixed' });
    node.next(READ, 'unauthenticated');
    expect(await read()).toMatchObject({ code: 'unauthenticated', data: { tries: 1 } });
  });
});

describe('a write of an admin client', () => {
  it('shares one session with the writes that begin at the same time', async () => {
    const { client, ended, param } = admin();
    await ended(Promise.all(['b1', 'b2'].map((id) => client.call(WRITE, { id }))));
    expect(param(WRITE, 'requestId')).toEqual(['1:1', '1:2']);
  });

  it('has its whole time although it began while older writes waited for a session', async () => {
    const { node, clock, client, ended } = admin();
    node.always['session.open'] = 'no_leader';
    const older = outcomeOf(client.call(WRITE, { id: 'b1' }));
    await clock.advance(100);
    outcomeOf(client.call(WRITE, { id: 'b3' }));
    await clock.advance(8_900);
    const newer = client.call(WRITE, { id: 'b2' });
    outcomeOf(newer);
    await clock.advance(3_000);
    delete node.always['session.open'];
    expect([older.now, await ended(newer)]).toMatchObject([{ code: 'no_leader' }, { revision: 7 }]);
  });

  it('counts from 1 in each new session, each time that one has expired', async () => {
    const { node, write, param } = admin();
    node.next(WRITE, 'session_expired', {}, 'session_expired');
    await write();
    await write();
    expect(param(WRITE, 'requestId')).toEqual(['1:1', '2:1', '2:2', '3:1']);
  });

  it('that is refused is not sent again in another session', async () => {
    const { node, write, param } = admin();
    node.next(WRITE, 'conflict');
    expect([await write(), param(WRITE, 'requestId')]).toMatchObject([{ code: 'conflict' }, ['1:1']]);
  });

  it('gives up if its second session has expired too', async () => {
    const { node, write, param } = admin();
    node.next(WRITE, 'session_expired', 'session_expired');
    expect(await write()).toMatchObject({ code: 'session_expired' });
    expect(param(WRITE, 'requestId')).toEqual(['1:1', '2:1']);
  });

  it('is sent without a session if none is allowed, so that its own denial names the missing role', async () => {
    const { node, write, param } = admin();
    node.next('session.open', 'permission_denied');
    node.next(WRITE, 'permission_denied');
    expect(await write()).toMatchObject({ code: 'permission_denied' });
    expect(param(WRITE, 'requestId')).toEqual([undefined]);
  });

  it.each([
    ['limit_exceeded', 'limit_exceeded'],
    [{ session: 'x' }, 'protocol_error'],
  ] as const)('is not sent if session.open gets %j', async (reply, code) => {
    const { node, write } = admin();
    node.next('session.open', reply);
    expect([await write(), node.asked(WRITE)]).toMatchObject([{ code }, []]);
  });

  it.each([
    ['unreachable', 'no_leader', 'deadline_exceeded', 'unknown'],
    ['outcome_unknown', 'no_leader', 'deadline_exceeded', 'unknown'],
    ['deadline_exceeded', 'no_leader', 'deadline_exceeded', 'unknown'],
    ['unavailable', 'no_leader', 'deadline_exceeded', 'unknown'],
    ['outcome_unknown', 'unauthenticated', 'unauthenticated', 'unknown'],
    ['outcome_unknown', 'not_found', 'not_found', undefined],
    ['overloaded', 'no_leader', 'no_leader', undefined],
    ['no_leader', 'unauthenticated', 'unauthenticated', undefined],
  ] as const)(
    'that gets %s and then %s ends with %s and the outcome %s',
    async (first, then, code, outcome) => {
      const { node, write } = admin({ timeoutMs: 300 });
      node.next(WRITE, first);
      node.always[WRITE] = then;
      const error = (await write()) as EvenkeelError;
      expect([error.code, error.data['outcome']]).toEqual([code, outcome]);
    },
  );

  it('that reached no node has certainly not taken effect', async () => {
    const { net, client, write } = admin();
    await write();
    client.close();
    net.down.add('n1:1').add('n2:1');
    const { code, data } = (await write()) as EvenkeelError;
    expect([code, data]).toEqual(['unreachable', { tries: 1 }]);
  });
});

it('a read of an admin client opens no session, and never has an unknown outcome', async () => {
  const { node, read } = admin({ timeoutMs: 100 });
  node.always[READ] = 'unavailable';
  const { code, data } = (await read()) as EvenkeelError;
  expect([code, data, node.asked('session.open')]).toEqual(['unavailable', { tries: 2 }, []]);
});
