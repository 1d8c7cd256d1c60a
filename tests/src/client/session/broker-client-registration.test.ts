import { describe, expect, it } from 'vitest';
import { outcomeOf } from '../../../support/fakes/scripted-net.ts';
import { CLOSE } from '../../../../src/platform/net/close-codes.ts';
import { clientRig, CountedStore } from '../client-rig.ts';

function withStore() {
  const store = new CountedStore();
  return { store, ...clientRig({ store }) };
}

describe('the registration of a broker', () => {
  it('has the count of its store, raised on disk after the cluster has told the last one', async () => {
    const { store, node, clock, start } = withStore();
    node.next('lastStart', { starts: 4 });
    store.writing.block();
    await start();
    expect(node.requests).toMatchObject([{ type: 'lastStart', broker: 'b1', storeId: 'store-1' }]);
    expect(store.registered).toEqual([4]);
    store.writing.release();
    await clock.settle();
    expect(node.asked('register')).toMatchObject([
      { clusterId: 'test', lineage: null, broker: { id: 'b1', storeId: 'store-1', starts: 1 } },
    ]);
    expect(node.asked('register')[0]).not.toHaveProperty('incarnation');
  });

  it('is resumed after a break with its lease, and without a new count', async () => {
    const { store, node, client, events, start, reconnect } = withStore();
    await start();
    node.always['heartbeat'] = 'silence';
    await reconnect();
    expect([events, store.starts, client.hasLease()]).toEqual([['registered 1', 'resumed 1'], 1, true]);
  });

  it('is kept if a node cannot resume it for the moment', async () => {
    const { node, clock, client, events, start, reconnect } = clientRig();
    await start();
    node.next('register', 'no_leader');
    await reconnect();
    expect(client.hasLease()).toBe(true);
    await clock.advance(50);
    expect(events).toEqual(['registered 1', 'resumed 1']);
  });

  it('is made again on the same connection, without the old lease, once the cluster has ended it', async () => {
    const { store, node, net, clock, client, events, start, reconnect } = withStore();
    await start();
    node.next('register', 'must_register', 'silence');
    await reconnect();
    expect([client.incarnation, client.hasLease(), store.starts]).toEqual([null, false, 2]);
    node.reply(node.requests.at(-1));
    await clock.settle();
    expect([events, net.dials.length]).toEqual([['registered 1', 'registered 2'], 2]);
  });

  it('gives no lease before its first heartbeat is answered', async () => {
    const { node, client, start } = clientRig();
    node.next('heartbeat', 'silence');
    await start();
    expect([client.isReady, client.hasLease()]).toEqual([true, false]);
  });

  it('is made again on a new connection after its store has a new id', async () => {
    const { net, clock, client, events, start } = withStore();
    await start();
    client.registerAgain();
    expect([client.isReady, client.incarnation, net.open]).toEqual([false, null, []]);
    await clock.advance(25);
    expect(events).toEqual(['registered 1', 'registered 2']);
  });

  it('is not sent on a connection that broke while the count was written', async () => {
    const { store, net, clock, events, start, reconnect } = withStore();
    store.writing.block();
    await start();
    await reconnect();
    store.writing.release();
    await clock.settle();
    // Nothing was sent that could explain a newer incarnation.
    net.last.close(CLOSE.replaced);
    await clock.settle();
    expect(events).toEqual(['registered 1', 'replaced']);
  });

  it('is resumed by a closing broker, so that it can say that its lease has ended', async () => {
    const { node, clock, client, start, reconnect } = clientRig();
    await start();
    node.next('shutdown', 'silence');
    const closed = outcomeOf(client.close({ timeoutMs: 0 }));
    await clock.settle();
    await reconnect();
    await clock.advance(200);
    expect(closed.now).toMatchObject({ leaseEnded: true });
  });

  it('is not taken from an answer that arrives just as the broker stops', async () => {
    const { node, clock, client, events, start } = clientRig();
    node.next('register', 'silence');
    await start();
    node.reply(node.requests[0]);
    client.stop();
    await clock.settle();
    expect([events, client.isReady, clock.timers]).toEqual([[], false, 0]);
  });

  it('is not repeated without a pause if a new one gets must_register', async () => {
    const { node, events, start } = clientRig();
    node.next('register', 'must_register');
    await start();
    expect(events).toEqual(['refused must_register']);
  });

  it('is not made again by a broker that has given its lease up', async () => {
    const { node, clock, client, start, reconnect } = clientRig();
    await start();
    node.always['leave'] = 'no_leader';
    outcomeOf(client.leave(false, { timeoutMs: 0 }));
    node.next('register', 'must_register');
    await reconnect();
    await clock.advance(1_000);
    expect(node.incarnation).toBe(1);
  });

  it.each([
    ['evicted', 0],
    ['wrong_cluster', 0],
    ['broker_connected', 0],
    ['outcome_unknown', 1],
    ['no_leader', 1],
  ] as const)('that gets %s leaves the count of the store at %d', async (code, starts) => {
    const { store, node, start } = withStore();
    node.next('register', code);
    await start();
    expect(store.starts).toBe(starts);
  });

  it.each(['evicted', 'wrong_cluster', 'broker_connected'] as const)(
    'keeps its count if a resumption gets %s',
    async (code) => {
      const { store, node, events, start, reconnect } = withStore();
      await start();
      node.next('register', code);
      await reconnect();
      expect([store.starts, events]).toEqual([1, ['registered 1', `refused ${code}`]]);
    },
  );
});

describe('the lineage of the cluster', () => {
  it('is on disk before the broker watches, and is written once', async () => {
    const { store, node, clock, start, reconnect } = withStore();
    node.next('register', 'silence');
    await start();
    store.writing.block();
    node.reply(node.requests.at(-1));
    await clock.settle();
    expect([node.asked('heartbeat').length, node.asked('watch').length]).toEqual([1, 0]);
    store.writing.release();
    await clock.settle();
    await reconnect();
    expect([store.lineage, store.joins, node.asked('watch').length]).toEqual([7, 1, 2]);
  });

  it('is sent from the store at the first registration, and stays there if the cluster has none', async () => {
    const { store, node, start } = withStore();
    store.lineage = 3;
    node.next('register', { lineage: null });
    await start();
    expect([node.asked('register')[0]?.['lineage'], store.lineage]).toEqual([3, 3]);
  });

  it('is remembered by a broker without a store', async () => {
    const { node, start, reconnect } = clientRig();
    await start();
    await reconnect();
    expect(node.asked('register').map(({ lineage }) => lineage)).toEqual([null, 7]);
  });
});

type Rig = ReturnType<typeof clientRig>;

describe.each([
  ['its connection is closed with 4003', ({ reconnect }: Rig) => reconnect(CLOSE.replaced)],
  [
    'its resumption gets stale_incarnation',
    ({ node, reconnect }: Rig) => {
      node.next('register', 'stale_incarnation');
      return reconnect();
    },
  ],
])('a broker that learns of a newer incarnation because %s', (_, supersede) => {
  it('stops for good', async () => {
    const rig = clientRig();
    const { net, clock, client, events } = rig;
    await rig.start();
    await supersede(rig);
    expect([client.hasLease(), client.isReady, net.open, clock.timers]).toEqual([false, false, [], 0]);
    expect(events).toEqual(['registered 1', 'replaced']);
  });

  it('registers again if a registration of its own had no answer, but only once', async () => {
    const rig = clientRig();
    rig.node.next('register', 'outcome_unknown');
    await rig.start();
    await rig.clock.advance(25);
    rig.node.always['heartbeat'] = 'silence';
    await supersede(rig);
    expect([rig.events, rig.client.hasLease()]).toEqual([['registered 1', 'registered 2'], false]);
    await supersede(rig);
    expect(rig.events.slice(2)).toEqual(['replaced']);
  });

  it('stops if its earlier registration was refused, and so cannot be the cause', async () => {
    const rig = clientRig();
    rig.node.next('register', 'evicted');
    await rig.start();
    await rig.clock.advance(25);
    await supersede(rig);
    expect(rig.events).toEqual(['refused evicted', 'registered 1', 'replaced']);
  });
});

it('a broker that is closed with 4003 for a registration of its own has no lease while it dials again', async () => {
  const { node, net, clock, client, start } = clientRig();
  node.next('register', 'outcome_unknown');
  await start();
  await clock.advance(25);
  net.last.close(CLOSE.replaced);
  await clock.settle();
  expect([client.hasLease(), client.incarnation]).toEqual([false, null]);
});

describe('a broker whose id belongs to a connected process', () => {
  it('waits for the id if it has never registered', async () => {
    const { node, clock, events, start } = withStore();
    node.next('register', 'broker_connected');
    await start();
    await clock.advance(25);
    expect(events).toEqual(['refused broker_connected', 'registered 1']);
  });

  it('stops if it had the id before', async () => {
    const { node, clock, events, start, reconnect } = withStore();
    await start();
    node.next('register', 'must_register', 'broker_connected');
    await reconnect();
    expect([events, clock.timers]).toEqual([['registered 1', 'replaced'], 0]);
  });

  it('waits if it has no store, because that process may be itself', async () => {
    const { node, clock, events, start, reconnect } = clientRig();
    await start();
    node.next('register', 'must_register', 'broker_connected');
    await reconnect();
    await clock.advance(50);
    expect(events).toEqual(['registered 1', 'refused broker_connected', 'registered 2']);
  });

  it('waits after its store has taken a new id, because its old session may still count', async () => {
    const { node, clock, client, events, start } = withStore();
    await start();
    node.next('register', 'broker_connected');
    client.registerAgain();
    await clock.advance(75);
    expect(events).toEqual(['registered 1', 'refused broker_connected', 'registered 2']);
  });
});
