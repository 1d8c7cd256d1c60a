import { expect, it } from 'vitest';
import { RpcLink } from '../../../../src/client/admin/admin-link.ts';
import { EvenkeelError } from '../../../../src/errors.ts';
import type { Connection, Net } from '../../../../src/platform/net/net.ts';
import { VirtualClock } from '../../../support/fakes/virtual-clock.ts';
import { outcomeOf } from '../../../support/fakes/scripted-net.ts';
import { NodeForAdmins } from '../../../support/fakes/scripted-node.ts';

/** A link to a node that answers each request when the test says so. */
async function linked() {
  const clock = new VirtualClock();
  const asked: { readonly id: number }[] = [];
  const connection: Connection = {
    ...{ subprotocol: '', remoteAddress: 'n1:1', bufferedBytes: 0 },
    send: (frame) => void asked.push(JSON.parse(String(frame)) as { id: number }),
    close: () => {},
    terminate: () => {},
    onMessage: () => {},
    onClose: () => {},
  };
  const net: Net = { connect: async () => connection, listen: () => Promise.reject(new Error('no')) };
  const answer = (): void => {
    const id = asked.shift()?.id;
    connection.onMessage(JSON.stringify({ jsonrpc: '2.0', id, result: { revision: 1 } }));
  };
  return { clock, answer, link: await RpcLink.open(net, clock, 'n1:1', 1_000) };
}

it('a link stays open after the time limit of a request that was answered', async () => {
  const { clock, answer, link } = await linked();
  const first = link.request('cluster.status', {}, 1_000);
  answer();
  await first;
  const second = link.request('cluster.status', {}, 5_000);
  await clock.advance(2_000);
  expect(link.lost).toBe(false);
  answer();
  expect(await second).toEqual({ revision: 1 });
});

it('a link is lost, with every request on it, once one gets no answer in time', async () => {
  const { clock, link } = await linked();
  const requests = [1_000, 5_000].map((limitMs) => link.request('cluster.status', {}, limitMs));
  const failures = Promise.allSettled(requests);
  await clock.advance(1_000);
  expect(link.lost).toBe(true);
  for (const failure of await failures) {
    expect(failure).toMatchObject({ status: 'rejected', reason: { code: 'unreachable' } });
  }
});

async function asking() {
  const node = new NodeForAdmins();
  node.always['cluster.status'] = 'silence';
  const link = await RpcLink.open(node.net, node.clock, 'n1:1', 1_000);
  const ask = () => outcomeOf(link.request('cluster.status', {}, 1_000));
  return { link, ask, clock: node.clock, socket: node.net.last };
}

it.each(['the client', 'the node'])(
  'a link that %s closes says so once, and fails all requests',
  async (who) => {
    const { link, ask, clock, socket } = await asking();
    let losses = 0;
    link.onLost = () => void losses++;
    const before = ask();
    if (who === 'the node') socket.close(1001);
    else link.close();
    expect(link.lost).toBe(who === 'the client');
    await clock.settle();
    const after = ask();
    await clock.settle();
    expect([before.now, after.now]).toMatchObject([{ code: 'unreachable' }, { code: 'unreachable' }]);
    expect([losses, clock.timers]).toEqual([1, 0]);
  },
);

it.each([
  [
    { error: { message: 'm', data: { code: 'stale', at: 3 } } },
    { code: 'stale', message: 'm', data: { at: 3 } },
  ],
  [{ error: { message: 'm', data: { code: 'constructor' } } }, { code: 'internal' }],
  [{ error: { message: 'm' } }, { code: 'protocol_error' }],
  [{ result: {} }, { code: 'protocol_error' }],
])('a link reads the answer %j as the error %j', async (answer, error) => {
  const { ask, clock, socket } = await asking();
  const request = ask();
  socket.say({ id: 99, result: { revision: 1 } });
  socket.say({ id: 1, ...answer });
  await clock.settle();
  expect(request.now).toMatchObject(error);
});

it('a link that cannot be opened is unreachable, whatever the network throws', async () => {
  const { net, clock } = new NodeForAdmins();
  net.dialing.failure = new Error('bad address');
  await expect(RpcLink.open(net, clock, 'n1:1', 1_000)).rejects.toMatchObject({
    code: 'unreachable',
    message: 'cannot connect to n1:1: bad address',
  });
});

it('a message that is not valid JSON ends the link and fails its requests', async () => {
  const { link, ask, clock, socket } = await asking();
  const waiting = ask();
  socket.onMessage('{');
  await clock.settle();
  expect([link.lost, waiting.now]).toMatchObject([true, { code: 'unreachable' }]);
});

it('a node that refuses the size of the headers is not called unreachable, and the error names the token', async () => {
  const refuse = () => Promise.reject(new EvenkeelError('unreachable', 'refused', { status: 431 }));
  const opened = RpcLink.open(
    { connect: refuse, listen: refuse },
    new VirtualClock(),
    'n1:1',
    1_000,
    'a.b.c',
  );
  await expect(opened).rejects.toMatchObject({
    code: 'unauthenticated',
    message: expect.stringContaining('the token has 5 characters, which is too large'),
  });
});
