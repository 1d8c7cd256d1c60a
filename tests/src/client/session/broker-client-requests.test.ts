import { describe, expect, it } from 'vitest';
import { EvenkeelError } from '../../../../src/errors.ts';
import { JSON_SUBPROTOCOL, MSGPACK_SUBPROTOCOL } from '../../../../src/protocol/index.ts';
import { gapsOf, outcomeOf } from '../../../support/fakes/scripted-net.ts';
import { shownBroker } from '../../../support/fakes/scripted-node.ts';
import { clientRig } from '../client-rig.ts';

describe('a broker that looks for a node', () => {
  it('needs at least one endpoint', () => {
    expect(() => clientRig({ endpoints: [] })).toThrow(/no endpoints given/);
  });

  it('begins at a random endpoint and tries them in turn', async () => {
    const endpoints = ['n1:1', 'n2:1', 'n3:1'];
    const { net, clock, start } = clientRig({ endpoints, random: { nextUint32: () => 4 } });
    for (const endpoint of endpoints) net.down.add(endpoint);
    await start();
    await clock.advance(200);
    expect(net.dials.map(({ address }) => address)).toEqual(['n2:1', 'n3:1', 'n1:1', 'n2:1']);
  });

  it.each([
    [0, [25, 50, 100, 200, 400, 800, 1_000, 1_000]],
    [2 ** 32 - 1, [50, 100, 200, 400, 800, 1_600, 2_000, 2_000]],
  ])('doubles its wait up to 2 s, less up to half by chance (%d)', async (chance, gaps) => {
    const { net, clock, start } = clientRig({ random: { nextUint32: () => chance } });
    net.down.add('n1:1');
    await start();
    await clock.advance(8_000);
    expect(gapsOf(net.dials).slice(0, 8).map(Math.round)).toEqual(gaps);
  });

  it('gives a dial twice the time after one has run out, up to 8 s, until a node accepts it', async () => {
    const { net, clock, start } = clientRig();
    const connect = net.connect.bind(net);
    const given: number[] = [];
    net.connect = async (address, options) => {
      if (given.push(options.timeoutMs) > 4) return connect(address, options);
      await new Promise<void>((resolve) => clock.setTimeout(resolve, options.timeoutMs));
      throw new EvenkeelError('unreachable', 'timed out');
    };
    await start();
    await clock.advance(25_000);
    net.last.close(1000, '');
    await clock.advance(5_000);
    expect(given.slice(0, 6)).toEqual([2_000, 4_000, 8_000, 8_000, 8_000, 2_000]);
  });

  it('also waits longer and longer if nodes accept its connections but not its registration', async () => {
    const { node, net, clock, events, start } = clientRig();
    node.always['register'] = 'no_leader';
    await start();
    await clock.advance(200);
    expect(gapsOf(net.dials)).toEqual([25, 50, 100]);
    expect([net.open, events]).toEqual([[], []]);
  });

  it('tells of a failed handshake, but not of a node that is down', async () => {
    const { net, clock, events, start } = clientRig();
    net.down.add('n1:1');
    await start();
    expect(events).toEqual([]);
    net.dialing.failure = new EvenkeelError('unreachable', 'unknown CA', { handshake: 'untrusted' });
    await clock.advance(25);
    expect(events).toEqual(['refused unreachable']);
  });

  it.each([
    [{}, MSGPACK_SUBPROTOCOL],
    [{ encoding: 'json' }, JSON_SUBPROTOCOL],
  ] as const)('with the options %j speaks %s', async (options, subprotocol) => {
    const { net, client, start } = clientRig(options);
    await start();
    expect([net.last.subprotocol, client.isReady]).toEqual([subprotocol, true]);
  });

  it('reads its token for each connection, and sends it with the first request only', async () => {
    let reads = 0;
    const { net, start, reconnect } = clientRig({ token: () => `t${++reads}` });
    await start();
    await reconnect();
    expect(net.connections.map(({ sent }) => sent.map(({ token }) => token))).toEqual([
      ['t1', undefined, undefined],
      ['t2', undefined, undefined],
    ]);
  });

  it('tells of a token that cannot be read, and registers once it can', async () => {
    const tokens = ['', 'good'];
    const { clock, events, start } = clientRig({ token: () => tokens.shift() ?? '' });
    await start();
    await clock.advance(25);
    expect(events).toEqual(['refused unauthenticated', 'registered 1']);
  });

  it('dials again if its watch is refused, and watches only its own shards', async () => {
    const { node, net, clock, start } = clientRig();
    node.next('watch', 'unavailable');
    await start();
    await clock.advance(25);
    expect(net.connections.map(({ closedWith }) => closedWith)).toEqual([1006, null]);
    expect(node.asked('watch')).toMatchObject([{ filter: { broker: 'b1' } }, { filter: { broker: 'b1' } }]);
  });

  it('dials once if the connection breaks while it registers', async () => {
    const { node, net, clock, events, start, reconnect } = clientRig();
    node.next('register', 'silence');
    await start();
    await reconnect();
    await clock.advance(15_000);
    expect([net.dials.length, events]).toEqual([2, ['registered 1']]);
  });

  it('sends one heartbeat a second, however often it has connected', async () => {
    const { node, net, clock, start, reconnect } = clientRig();
    await start();
    for (let i = 0; i < 3; i++) await reconnect();
    node.requests.length = 0;
    await clock.advance(10_000);
    expect([node.asked('heartbeat').length, net.dials.length]).toEqual([10, 4]);
  });
});

describe('a broker that stops', () => {
  it('closes its connection, and has neither a lease nor a timer', async () => {
    const { net, clock, client, start } = clientRig();
    await start();
    client.stop();
    expect([client.isReady, client.hasLease(), net.last.closedWith]).toEqual([false, false, 1000]);
    await clock.settle();
    expect(clock.timers).toBe(0);
  });

  it('between two attempts does not dial again', async () => {
    const { net, clock, client, start } = clientRig();
    net.down.add('n1:1');
    await start();
    client.stop();
    await clock.advance(5_000);
    expect(net.dials).toHaveLength(1);
  });

  it.each(['succeeds', 'fails'])('during an attempt that %s does not register', async (how) => {
    const { node, net, clock, client, start } = clientRig();
    if (how === 'fails') net.down.add('n1:1');
    net.dialing.block();
    await start();
    client.stop();
    net.dialing.release();
    await clock.advance(5_000);
    expect([net.dials.length, net.open, node.requests]).toEqual([1, [], []]);
  });

  it('with close announces it, ends its lease and disconnects', async () => {
    const { node, net, clock, client, start } = clientRig();
    await start();
    const closed = outcomeOf(client.close());
    node.snapshot([], [shownBroker('b1', { shutdown: 'stopping' })]);
    await clock.advance(50);
    expect(closed.now).toEqual({ stillLed: [], leaseEnded: true });
    expect(node.asked('shutdown')).toMatchObject([
      { incarnation: 1, step: 'stopping' },
      { incarnation: 1, step: 'stopped' },
    ]);
    expect([net.open, clock.timers]).toEqual([[], 0]);
  });
});

describe('the requests of a broker', () => {
  const shards = (count: number) =>
    Array.from({ length: count }, (_, i) => ({
      shard: `s/${i}`,
      generation: 1,
      leaderOffset: 0,
      followers: {},
    }));

  it('fail as unreachable until it has registered, and while it has no connection', async () => {
    const { node, net, clock, client, start } = clientRig();
    const unreachable = () => expect(client.report(shards(1))).rejects.toMatchObject({ code: 'unreachable' });
    node.next('register', 'silence');
    await start();
    await unreachable();
    node.reply(node.requests[0]);
    await clock.settle();
    net.last.terminate();
    await clock.settle();
    await unreachable();
    expect(node.asked('report')).toEqual([]);
  });

  it.each([
    ['report', 1_000, [1_000]],
    ['report', 2_001, [1_000, 1_000, 1]],
    ['confirm', 1_001, [1_000, 1]],
  ] as const)(
    'a %s of %d shards goes in parts of %j, and has all results in order',
    async (type, count, parts) => {
      const { node, clock, client, start } = clientRig();
      await start();
      const results = client[type](shards(count));
      await clock.settle();
      expect((await results).map(({ shard }) => shard)).toEqual(shards(count).map(({ shard }) => shard));
      expect(node.asked(type)).toMatchObject(parts.map((length) => ({ incarnation: 1, shards: { length } })));
    },
  );

  it('have an unknown outcome after 12 s without a response', async () => {
    const { node, clock, client, start } = clientRig();
    await start();
    node.next('report', 'silence');
    const report = outcomeOf(client.report(shards(1)));
    await clock.advance(11_999);
    expect(report.now).toBe('waiting');
    await clock.advance(1);
    expect(report.now).toMatchObject({ code: 'outcome_unknown' });
  });

  it.each([
    [undefined, 'ok', 0],
    [undefined, 'slow', 1],
    ['slow', 'slow', 0],
    ['slow', 'ok', 1],
  ] as const)(
    'a disk that the cluster knows as %s and is %s is reported %d times',
    async (known, disk, times) => {
      const { node, clock, client, start } = clientRig();
      await start();
      node.snapshot([], [shownBroker('b1', known && { disk: known })]);
      await Promise.all([client.reportDisk(disk), clock.settle()]);
      expect(node.asked('report')).toMatchObject(times === 0 ? [] : [{ incarnation: 1, shards: [], disk }]);
    },
  );

  it('resolve a shard from what the node knows, unless they ask for more', async () => {
    const { node, clock, client, start } = clientRig();
    await start();
    const both = [
      client.resolve('stream:a', { shard: 2 }),
      client.resolve('stream:b', { key: 'k' }, 'linearizable'),
    ];
    await Promise.all([...both, clock.settle()]);
    expect(node.asked('resolve')).toMatchObject([
      { resource: 'stream:a', shard: 2, consistency: 'local' },
      { resource: 'stream:b', key: 'k', consistency: 'linearizable' },
    ]);
  });

  it('show it the lifecycle of its registration, and then that of each heartbeat', async () => {
    const { node, clock, client, start } = clientRig();
    node.next('register', { lifecycle: 'draining', heartbeatMs: 700 });
    node.next('heartbeat', 'silence');
    await start();
    expect([client.lifecycle, client.heartbeatMs]).toEqual(['draining', 700]);
    await clock.advance(700);
    expect(client.lifecycle).toBe('live');
  });
});

describe('a broker that leaves', () => {
  it('with a drain keeps its lease while it drains', async () => {
    const { node, clock, client, start } = clientRig();
    await start();
    node.next('leave', { lifecycle: 'draining' });
    const left = outcomeOf(client.leave(true));
    await clock.settle();
    expect([left.now, client.hasLease()]).toEqual(['draining', true]);
    expect(node.asked('leave')).toMatchObject([{ incarnation: 1, drain: true }]);
    expect(node.asked('shutdown')).toEqual([]);
  });

  it('without a drain says that its lease has ended', async () => {
    const { node, clock, client, start } = clientRig();
    await start();
    const left = outcomeOf(client.leave(false, { timeoutMs: 0 }));
    await clock.advance(50);
    expect([left.now, client.lifecycle, client.hasLease()]).toEqual(['left', 'left', false]);
    expect(node.asked('leave')).toMatchObject([{ incarnation: 1, leaseEnded: true }]);
  });

  it('does not claim to have left if the cluster does not confirm it', async () => {
    const { node, clock, client, start } = clientRig();
    await start();
    node.always['leave'] = 'no_leader';
    const left = outcomeOf(client.leave(false, { timeoutMs: 0 }));
    await clock.advance(3_000);
    expect([left.now, client.lifecycle]).toMatchObject([{ code: 'outcome_unknown' }, 'live']);
  });
});
