import { expect, it } from 'vitest';
import { AdminWatch } from '../../../../src/client/admin/admin-watch.ts';
import type { Connection, Net } from '../../../../src/platform/net/net.ts';
import { VirtualClock } from '../../../support/fakes/virtual-clock.ts';
import { gapsOf, outcomeOf } from '../../../support/fakes/scripted-net.ts';
import { NodeForAdmins } from '../../../support/fakes/scripted-node.ts';

it('a watch whose connection breaks before the first change continues from where it began', async () => {
  const clock = new VirtualClock();
  const asked: object[] = [];
  const connections: Connection[] = [];
  const connect = async (): Promise<Connection> => {
    const connection: Connection = {
      ...{ subprotocol: '', remoteAddress: 'n1:1', bufferedBytes: 0 },
      send: (frame) => {
        const { id, params } = JSON.parse(String(frame)) as { id: number; params: object };
        asked.push(params);
        const answer = JSON.stringify({ jsonrpc: '2.0', id, result: { revision: 7, watchId: 1 } });
        clock.defer(() => connection.onMessage(answer));
      },
      close: () => {},
      terminate: () => {},
      onMessage: () => {},
      onClose: () => {},
    };
    connections.push(connection);
    return connection;
  };
  const net: Net = { connect, listen: () => Promise.reject(new Error('no')) };
  const watch = new AdminWatch({ net, clock, endpoints: ['n1:1'], onNotification: () => {} });
  const running = watch.run();
  await clock.settle();
  connections[0]?.onClose(1006, '');
  await clock.advance(1_000);
  expect(asked).toEqual([{}, { fromRevision: 7 }]);
  watch.stop();
  await clock.advance(1_000);
  await running;
});

function watching(options: { fromRevision?: number; history?: boolean; token?: string } = {}) {
  const node = new NodeForAdmins();
  const { net, clock } = node;
  const seen: string[] = [];
  const watch = new AdminWatch({
    ...{ net, clock, endpoints: ['n1:1', 'n2:1'], ...options },
    onNotification: ({ method }) => void seen.push(method),
  });
  return { node, net, clock, seen, watch, run: () => outcomeOf(watch.run()) };
}

it.each([
  ['watch.changes', { revision: 9 }, 9],
  ['watch.progress', { revision: 9 }, 9],
  ['watch.snapshot', { revision: 9, done: true }, 9],
  ['watch.snapshot', { revision: 9, done: false }, 3],
  ['watch.resync', {}, 3],
])(
  'a watch from revision 3 that breaks after %s %j continues from %d',
  async (method, params, fromRevision) => {
    const { node, net, clock, seen, run } = watching({ fromRevision: 3, history: true, token: 't' });
    run();
    await clock.settle();
    node.notify(method, params);
    net.last.terminate();
    await clock.advance(250);
    expect(seen).toEqual([method]);
    expect(node.requests[1]).toMatchObject({ via: 'n2:1', params: { fromRevision, history: true } });
    expect(net.dials[1]?.options.headers).toEqual({ authorization: 'Bearer t', 'evenkeel-follow': 'nodes' });
  },
);

it('a watch that has begun tries the nodes in turn every 250 ms for as long as all are down', async () => {
  const { net, clock, run } = watching();
  const running = run();
  await clock.settle();
  net.down.add('n1:1').add('n2:1');
  net.last.terminate();
  await clock.advance(1_000);
  expect([running.now, gapsOf(net.dials)]).toEqual(['waiting', [250, 250, 250, 250]]);
});

it('a watch that cannot begin tries each node once, and leaves no connection open', async () => {
  const { node, net, clock, run } = watching();
  node.next('watch', 'unavailable');
  net.down.add('n2:1');
  const running = run();
  await clock.advance(250);
  expect(running.now).toMatchObject({
    code: 'unreachable',
    message: 'the node says unavailable; n2:1 is down',
  });
  expect(net.open).toEqual([]);
});

it('a watch that has begun ends with an error that no retry changes', async () => {
  const { node, net, clock, run } = watching();
  node.next('watch', {}, 'unauthenticated');
  const running = run();
  await clock.settle();
  net.last.terminate();
  await clock.advance(250);
  expect(running.now).toMatchObject({ code: 'unauthenticated' });
});

it.each(['connects', 'watches'])('a watch that is stopped while it %s ends at once', async (when) => {
  const { net, clock, watch, run } = watching();
  if (when === 'connects') net.dialing.block();
  const running = run();
  await clock.settle();
  watch.stop();
  net.dialing.release();
  await clock.settle();
  expect([running.now, net.open, clock.timers]).toEqual([undefined, [], 0]);
});

it('a watch goes to the next node if one does not answer within 10 s', async () => {
  const { node, net, clock, run } = watching();
  node.next('watch', 'silence');
  run();
  await clock.advance(11_000);
  expect([gapsOf(node.requests), net.open]).toEqual([[10_250], ['n2:1']]);
});

it('a watch waits 10 s for its token function, and then gives up', async () => {
  const { net, clock } = new NodeForAdmins();
  const token = (): Promise<string> => new Promise(() => {});
  const run = outcomeOf(
    new AdminWatch({ net, clock, endpoints: ['n1:1'], token, onNotification: () => {} }).run(),
  );
  await clock.advance(9_999);
  const waiting = run.now;
  await clock.advance(1);
  expect(waiting).not.toBeInstanceOf(Error);
  expect(run.now).toMatchObject({ code: 'unreachable' });
});

it('a watch continues with the stamp of its last notification', async () => {
  const { node, net, clock, run } = watching();
  run();
  await clock.settle();
  node.notify('watch.changes', { revision: 9, stamp: '1-2-3' });
  net.last.terminate();
  await clock.advance(250);
  expect(node.requests[1]).toMatchObject({ params: { fromRevision: 9, stamp: '1-2-3' } });
});

it.each([
  [5_000, 'waiting'],
  [20_000, expect.objectContaining({ code: 'no_leader' })],
])('a watch that begins %i ms before the nodes have a leader', async (afterMs, outcome) => {
  const { node, clock, watch, run } = watching();
  node.always['watch'] = 'no_leader';
  const running = run();
  await clock.advance(afterMs);
  delete node.always['watch'];
  await clock.advance(1_000);
  expect(running.now).toEqual(outcome);
  watch.stop();
});
