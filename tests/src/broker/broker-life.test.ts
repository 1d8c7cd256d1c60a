import { describe, expect, it } from 'vitest';
import { EvenkeelError } from '../../../src/errors.ts';
import { gapsOf, outcomeOf } from '../../support/fakes/scripted-net.ts';
import { shownBroker, shownRow } from '../../support/fakes/scripted-node.ts';
import { CLOSE } from '../../../src/platform/net/close-codes.ts';
import { brokerRig, SHARD } from './broker-rig.ts';

const WITH_COPY = shownRow(SHARD, ['b1', 'b2']);
const STOPPING = shownBroker('b1', { shutdown: 'stopping' });

describe('a broker that starts', () => {
  it('registers the address that it was given, its labels and its settings', async () => {
    const { node, start } = brokerRig({ labels: { rack: 'r1' }, zone: 'a', weight: 3 });
    await start();
    const addresses = { copy: 'b1:77', data: 'b1:77' };
    expect(node.asked('register')).toMatchObject([
      { broker: { id: 'b1', addresses, labels: { rack: 'r1' }, zone: 'a', weight: 3, starts: 1 } },
    ]);
  });

  it('releases its data directory if it cannot listen', async () => {
    const { net, disk, broker } = brokerRig();
    net.listening.failure = new EvenkeelError('address_in_use', 'taken');
    await expect(broker.start()).rejects.toMatchObject({ code: 'address_in_use' });
    expect(disk.inUse).toEqual([]);
  });

  it.each(['invalid_argument', 'limit_exceeded', 'wrong_cluster'] as const)(
    'stops for good if its registration gets %s',
    async (code) => {
      const { node, clock, disk, stops, start } = brokerRig();
      node.next('register', code);
      await start();
      expect([stops, disk.inUse, clock.timers]).toMatchObject([[{ code }], [], 0]);
    },
  );

  it.each(['evicted', 'broker_connected', 'unauthenticated'] as const)(
    'warns and tries again if its registration gets %s',
    async (code) => {
      const { node, clock, broker, warnings, stops, start } = brokerRig();
      node.next('register', code);
      await start();
      await clock.advance(30);
      expect([warnings, stops, broker.incarnation]).toEqual([[`the node says ${code}`], [], 1]);
    },
  );
});

describe('a broker that stops', () => {
  it('leaves no connection, timer, file or waiting append, and does not call that a failure', async () => {
    const { node, net, clock, disk, broker, stops, start, ask, follow } = brokerRig();
    await start(WITH_COPY, shownRow('stream:orders/1', ['b2', 'b1']));
    const copy = follow();
    const answer = await ask('append');
    expect(net.open).toEqual(['b2:1']);
    await broker.stop();
    await clock.settle();
    expect(answer).toMatchObject([{ error: { code: 'outcome_unknown' } }]);
    expect([net.open, node.net.open, disk.inUse, stops]).toEqual([[], [], [], []]);
    expect([copy.closedWith, net.routes, clock.timers, broker.incarnation]).toEqual([1001, null, 0, null]);
  });

  it.each(['stop', 'close', 'leave'] as const)(
    'with %s is done only once its last write has ended',
    async (how) => {
      const { node, clock, disk, broker, start, ask } = brokerRig();
      await start(WITH_COPY);
      node.snapshot([WITH_COPY], [STOPPING]);
      disk.store.writing.block();
      await ask('append');
      const done = outcomeOf(how === 'leave' ? broker.leave({ drain: false }) : broker[how]());
      await clock.advance(1_100);
      expect([done.now, node.net.open, disk.inUse]).toEqual([
        'waiting',
        [],
        ['data/lock', 'data/mark', 'store'],
      ]);
      disk.store.writing.release();
      await clock.settle();
      expect([done.now, disk.inUse]).toEqual([undefined, []]);
    },
  );

  it('can be stopped and closed again, and may acknowledge nothing', async () => {
    const { broker, start } = brokerRig();
    await start(WITH_COPY);
    await Promise.all([broker.stop(), broker.stop(), broker.close()]);
    expect([broker.mayAcknowledge(SHARD), broker.serving]).toEqual([false, []]);
  });

  it('because a write fails says so, and leaves the outcome of that append open', async () => {
    const { disk, stops, start, ask } = brokerRig();
    await start(WITH_COPY);
    disk.store.writing.failure = new Error('cannot write');
    expect(await ask('append')).toMatchObject([{ error: { code: 'outcome_unknown' } }]);
    expect([stops, disk.inUse]).toEqual([[disk.store.writing.failure], []]);
  });

  it('because another process has registered says so', async () => {
    const { node, clock, disk, stops, start } = brokerRig();
    await start(WITH_COPY);
    node.net.last.close(CLOSE.replaced);
    await clock.settle();
    expect([stops, disk.inUse]).toMatchObject([[{ code: 'stale_incarnation' }], []]);
  });

  it('because its disk fails says so once, although the store and the shard both notice', async () => {
    const { clock, disk, broker, stops, start, ask, follow } = brokerRig();
    await start(WITH_COPY);
    await ask('append');
    disk.store.reading.failure = new Error('cannot read');
    follow({ end: 1, lastEpoch: 5, digest: 'of that record' });
    await clock.settle();
    expect([stops, broker.hasLease]).toEqual([[disk.store.reading.failure], false]);
  });

  it('with close takes no more requests, and keeps its lease until the last append has its answer', async () => {
    const { node, clock, disk, broker, warnings, start, ask, follow } = brokerRig();
    await start(WITH_COPY, shownRow('stream:orders/1', ['b1']));
    const copy = follow();
    const last = await ask('append');
    const closed = outcomeOf(broker.close({ timeoutMs: 0 }));
    await clock.advance(500);
    expect(await ask('append')).toMatchObject([{ error: { code: 'unavailable' } }]);
    copy.say({ type: 'ack', shard: SHARD, epoch: 5, end: 1 });
    await clock.advance(20);
    expect(last).toMatchObject([{ type: 'append.ok' }]);
    expect(node.asked('shutdown')).toMatchObject([{ step: 'stopped' }]);
    // It still led its shards at the end.
    expect(broker.gaveUp).toMatchObject([
      { code: 'deadline_exceeded', data: { undone: `b1 is still needed by ${SHARD}` } },
    ]);
    expect([closed.now, disk.inUse, warnings]).toEqual([
      undefined,
      [],
      [broker.gaveUp[0].message, 'shut down'],
    ]);
  });

  it.each([
    [{}, []],
    ['no_leader', [expect.stringContaining('gave up waiting until the cluster confirms'), 'shut down']],
  ] as const)('with close, leading nothing, and gets the reply %j, warns of %j', async (reply, warned) => {
    const { node, clock, broker, warnings, start } = brokerRig();
    await start();
    node.snapshot([], [STOPPING]);
    node.always['shutdown'] = reply;
    await Promise.all([broker.close(), clock.advance(3_100)]);
    expect(warnings).toEqual(warned);
  });
});

describe('a broker that leaves', () => {
  it('with a drain asks every 500 ms, also after an error, and stops once it has left', async () => {
    const { node, clock, disk, broker, start } = brokerRig();
    await start();
    node.next('leave', { lifecycle: 'draining' }, 'no_leader', { lifecycle: 'left' });
    const left = outcomeOf(broker.leave({ drain: true }));
    await clock.advance(2_000);
    expect([gapsOf(node.asked('leave')), left.now, disk.inUse]).toEqual([[500, 500], undefined, []]);
  });

  it.each([
    [false, undefined],
    [true, 'waiting'],
  ])('before it has registered, with drain %s, is %s', async (drain, outcome) => {
    const { node, clock, broker, start } = brokerRig();
    node.net.down.add('n1:1');
    await start();
    const left = outcomeOf(broker.leave({ drain }));
    await clock.advance(600);
    expect(left.now).toBe(outcome);
    await Promise.all([broker.stop(), clock.advance(500)]);
    expect(left.now).toBeUndefined();
  });

  it('without a drain waits for its appends, and asks again until the cluster confirms', async () => {
    const { node, clock, broker, start, ask } = brokerRig();
    await start(WITH_COPY);
    node.snapshot([WITH_COPY], [STOPPING]);
    await ask('append');
    node.always['leave'] = 'no_leader';
    const left = outcomeOf(broker.leave({ drain: false }));
    await clock.advance(999);
    expect(node.asked('leave')).toEqual([]);
    await clock.advance(3_200);
    expect(left.now).toBe('waiting');
    node.always['leave'] = {};
    await clock.advance(500);
    expect(left.now).toBeUndefined();
  });
});

describe('a broker whose registration shows no store id', () => {
  const withoutStore = (incarnation: number) => shownBroker('b1', { incarnation, storeId: null });
  const storeIds = ({ node }: ReturnType<typeof brokerRig>) =>
    node.asked('register').map(({ broker }) => (broker as { storeId: string }).storeId);

  it('takes one new id each time, however many changes arrive meanwhile, and registers with it', async () => {
    const rig = brokerRig();
    await rig.start();
    for (const incarnation of [1, 2]) {
      for (let changes = 0; changes < 3; changes++) rig.node.change(withoutStore(incarnation));
      await rig.clock.advance(30);
      expect(rig.warnings).toHaveLength(incarnation);
      expect([rig.broker.incarnation, new Set(storeIds(rig)).size]).toEqual([
        incarnation + 1,
        incarnation + 1,
      ]);
    }
  });

  it('keeps its id if that row is of an earlier incarnation', async () => {
    const rig = brokerRig();
    rig.node.incarnation = 1;
    await rig.start();
    rig.node.change(withoutStore(1));
    await rig.clock.advance(30);
    expect([rig.warnings, rig.broker.incarnation]).toEqual([[], 2]);
  });

  it('stops if it cannot write the new id', async () => {
    const { node, clock, disk, stops, start } = brokerRig();
    await start();
    disk.replacing.failure = new Error('no space');
    node.change(withoutStore(1));
    await clock.settle();
    expect(stops).toEqual([disk.replacing.failure]);
  });
});

it('a broker whose sync hangs warns once, and reports its disk until its row shows that', async () => {
  const { node, clock, disk, warnings, start, ask } = brokerRig();
  await start(WITH_COPY);
  disk.store.writing.block();
  await ask('append');
  node.next('report', 'no_leader');
  await clock.advance(4_000);
  node.change(shownBroker('b1', { disk: 'slow' }));
  await clock.advance(2_000);
  expect(node.asked('report')).toMatchObject([{ disk: 'slow' }, { disk: 'slow' }]);
  expect(warnings).toEqual(['the health of the disk has changed']);
});
