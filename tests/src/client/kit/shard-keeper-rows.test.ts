import { describe, expect, it } from 'vitest';
import { RecordStore } from '../../../../src/broker/store/record-store.ts';
import { seed } from '../../../../src/broker/seed.ts';
import { discardsOf, NO_CATALOG } from './discards-double.ts';
import { ShardKeeper } from '../../../../src/client/kit/shard-keeper.ts';
import type { ViewUpdate } from '../../../../src/client/index.ts';
import { BrokerView } from '../../../../src/client/session/broker-view.ts';
import type { WatchedAssignment, WatchedBroker, WatchedChange } from '../../../../src/protocol/index.ts';
import { ManualStore, someRecords } from '../../../support/fakes/manual-disk.ts';
import { outcomeOf, ScriptedNet } from '../../../support/fakes/scripted-net.ts';
import { VirtualClock } from '../../../support/fakes/virtual-clock.ts';
import { shownBroker, shownRow } from '../../../support/fakes/scripted-node.ts';
import { logsOf } from '../../../support/fakes/shard-logs.ts';

const LED = shownRow('s/0', ['b1', 'b2']);
const FOLLOWED = shownRow('s/0', ['b2', 'b1']);
const OTHER = shownRow('s/1', ['b2', 'b1']);
const NEXT = { generation: 6, epoch: 6 };
const BROKERS = [shownBroker('b2'), shownBroker('b3')];

/** The keeper of b1, which has seen a snapshot of these rows. */
async function keeping(rows: WatchedAssignment[], { seedRecords = 0, brokers = BROKERS } = {}) {
  const [clock, disk, view] = [new VirtualClock({ thorough: true }), new ManualStore(), new BrokerView('b1')];
  const net = new ScriptedNet(clock);
  const records = logsOf(await RecordStore.open(disk));
  const state = { incarnation: 1 as number | null };
  const events: string[] = [];
  const keeper = new ShardKeeper({
    ...{ self: 'b1', clusterId: 'test', netTo: () => net, clock, records, view, copyRate: 1_000 },
    discards: discardsOf(records),
    catalog: NO_CATALOG,
    onOpenedEmpty: (opened) => void seed(opened, seedRecords),
    incarnation: () => state.incarnation,
    onChange: (shard) => void events.push(`changed ${shard}`),
    onOpened: (shard) => void events.push(`opened ${shard}`),
    onFailure: (error) => void events.push(String(error)),
  });
  const carryOut = (update: ViewUpdate | null): Promise<void> => {
    if (update !== null) keeper.update(update);
    return clock.settle();
  };
  const snapshot = (assignments: WatchedAssignment[], all = brokers) =>
    carryOut(
      view.take({ type: 'watch.snapshot', watchId: 1, revision: 1, assignments, brokers: all, done: true }),
    );
  const change = (...changes: WatchedChange[]) =>
    carryOut(view.take({ type: 'watch.changes', watchId: 1, revision: 1, changes }));
  const show = (row: WatchedAssignment | WatchedBroker) =>
    change('shard' in row ? { kind: 'assignment', assignment: row } : { kind: 'broker', broker: row });
  const remove = (shard: string) => change({ kind: 'removed', shard });
  await snapshot(rows);
  return { clock, disk, net, records, state, events, keeper, snapshot, change, show, remove };
}

type Rig = Awaited<ReturnType<typeof keeping>>;

describe('a broker that is named leader', () => {
  it('asks to confirm each row that is assigning, and looks for something to report after every row', async () => {
    const { events, keeper, show } = await keeping([{ ...LED, state: 'assigning' }]);
    const led = keeper.led.get('s/0');
    await show({ ...LED, state: 'assigning', generation: 6 });
    await show({ ...LED, generation: 7 });
    expect(events).toEqual(['opened s/0', 'changed s/0', 'opened s/0', 'changed s/0', 'changed s/0']);
    expect(led?.row.generation).toBe(7);
  });

  it('neither leads nor copies while it is not in sync itself', async () => {
    const { net, keeper, show } = await keeping([FOLLOWED], { brokers: [shownBroker('b1'), ...BROKERS] });
    await show({ ...LED, ...NEXT, inSync: ['b2'] });
    expect([keeper.led.size, net.open]).toEqual([0, []]);
  });

  it('stops copying, and begins its epoch after the write that is under way', async () => {
    const { clock, disk, net, records, keeper, show } = await keeping([FOLLOWED]);
    disk.writing.block();
    outcomeOf(records.get('s/0')?.append(someRecords(1, 5)) ?? Promise.resolve());
    await show({ ...LED, ...NEXT, inSync: ['b1'] });
    expect([keeper.led.size, net.open]).toEqual([0, []]);
    disk.writing.release();
    await clock.settle();
    expect(keeper.led.get('s/0')?.readableFrom(0).end).toBe(1);
  });

  it('counts a lag on if its row changes again while it opens the next epoch', async () => {
    const { clock, keeper, show } = await keeping([LED]);
    outcomeOf(keeper.led.get('s/0')?.append([Uint8Array.of(1)]) ?? Promise.resolve());
    await clock.settle();
    await clock.advance(7_000);
    await Promise.all([show({ ...LED, ...NEXT }), show({ ...LED, ...NEXT, generation: 7 })]);
    await clock.advance(3_100);
    expect(keeper.led.get('s/0')?.change()).toMatchObject({ generation: 7, inSync: ['b1'] });
  });

  it.each([
    ['is closed', ({ keeper }: Rig) => keeper.close()],
    ['registers again', ({ state }: Rig) => void (state.incarnation = 2)],
  ])('does not lead if it %s while it opens the shard', async (_, happen) => {
    const rig = await keeping([]);
    const shown = rig.show(LED);
    happen(rig);
    await shown;
    expect(rig.keeper.led.size).toBe(0);
  });

  it.each([
    ['another broker leads', ({ show }: Rig) => show({ ...FOLLOWED, ...NEXT })],
    ['it leads at a new epoch', ({ show }: Rig) => show({ ...LED, ...NEXT })],
    [
      'it is out of sync at the same epoch',
      ({ show }: Rig) => show({ ...LED, generation: 6, inSync: ['b2'] }),
    ],
    ['the row is removed', ({ remove }: Rig) => remove('s/0')],
  ])('fails the appends that wait once %s', async (_, happen) => {
    const rig = await keeping([LED]);
    const led = rig.keeper.led.get('s/0');
    const append = outcomeOf(led?.append([Uint8Array.of(1)]) ?? Promise.resolve());
    await rig.clock.settle();
    await happen(rig);
    expect(append.now).toMatchObject({ code: 'outcome_unknown' });
    expect([...rig.keeper.led.values()]).not.toContain(led);
  });

  it.each([
    ['changes its labels', ({ show }: Rig) => show(shownBroker('b2', { labels: { a: 'b' } })), { b2: 0 }],
    ['registers again', ({ show }: Rig) => show(shownBroker('b2', { incarnation: 2 })), {}],
    ['stops', ({ show }: Rig) => show(shownBroker('b2', { shutdown: 'stopped' })), {}],
    ['is removed', ({ change }: Rig) => change({ kind: 'brokerRemoved', id: 'b2' }), {}],
    [
      'is newer in a snapshot',
      ({ snapshot }: Rig) => snapshot([LED], [shownBroker('b2', { incarnation: 2 })]),
      {},
    ],
  ])('keeps the offset of a copy only for the same process: its broker %s', async (_, happen, followers) => {
    const rig = await keeping([LED]);
    rig.keeper.led.get('s/0')?.follow({ broker: 'b2', incarnation: 1, end: 0, lastEpoch: 0, send: () => {} });
    await happen(rig);
    expect(rig.keeper.led.get('s/0')?.offsets().followers).toEqual(followers);
  });

  it('seeds 256 records at a time, and no more once it has lost the shard', async () => {
    const { records, show } = await keeping([LED], { seedRecords: 600 });
    await show({ ...LED, ...NEXT });
    expect(records.get('s/0')?.end).toBe(256);
  });

  it('seeds an empty shard with the exact number of records, and not again at the next epoch', async () => {
    const alone = shownRow('s/0', ['b1']);
    const { records, show } = await keeping([alone], { seedRecords: 257 });
    await show({ ...alone, ...NEXT });
    const last = await records.get('s/0')?.read(255, 9);
    expect(last?.map(({ payload }) => Buffer.from(payload).toString())).toEqual(['s/0 255', 's/0 256']);
  });
});

describe('a broker that copies', () => {
  it('has one connection to each leader, for as long as it copies something from there', async () => {
    const { net, show, remove } = await keeping([FOLLOWED, OTHER]);
    expect(net.open).toEqual(['b2:1']);
    await show(shownRow('s/0', ['b3', 'b1'], NEXT));
    expect([net.open, net.connections[0]?.sent.at(-1)]).toEqual([
      ['b2:1', 'b3:1'],
      { type: 'unfollow', shard: 's/0' },
    ]);
    await remove('s/1');
    expect(net.open).toEqual(['b3:1']);
    await show(OTHER);
    expect(net.open).toEqual(['b3:1', 'b2:1']);
  });

  it('asks at the new epoch on the same connection, also after a change of the leading broker', async () => {
    const { net, show } = await keeping([FOLLOWED]);
    net.last.take();
    await show(shownBroker('b2', { incarnation: 2 }));
    await show({ ...FOLLOWED, ...NEXT });
    expect([net.dials.length, net.last.sent]).toMatchObject([1, [{ type: 'follow', epoch: 6 }]]);
  });

  it('begins once it learns the address of the leader, and leaves an old address', async () => {
    const { net, show } = await keeping([FOLLOWED, OTHER], { brokers: [] });
    expect(net.dials).toEqual([]);
    for (const copy of ['b2:1', 'b2:2', 'b2:1']) {
      await show(shownBroker('b2', { addresses: { copy } }));
      expect([net.open, net.last.sent.length]).toEqual([[copy], 3]);
    }
  });

  it('dials again as its new incarnation after a registration, at the first update of any kind', async () => {
    const { net, state, keeper, show } = await keeping([FOLLOWED]);
    state.incarnation = 2;
    keeper.startOver();
    expect(net.open).toEqual([]);
    await show(shownBroker('b3'));
    expect(net.last.sent).toMatchObject([{ type: 'hello', incarnation: 2 }, { type: 'follow' }]);
  });
});

describe('the copies on the disk of a broker', () => {
  it('are deleted if their row is removed, or a snapshot lacks it', async () => {
    const { records, snapshot, remove } = await keeping([LED, OTHER]);
    await remove('s/0');
    expect(records.shards).toEqual(['s/1']);
    await snapshot([]);
    expect(records.shards).toEqual([]);
  });

  it('stay as they are while the row is that of a deleted resource', async () => {
    const { records, show } = await keeping([FOLLOWED]);
    await show({ ...FOLLOWED, resourceRevision: null });
    expect(records.get('s/0')?.resourceRevision).toBe(1);
  });

  it('stay while the view is too old, and the next update makes up for it, once', async () => {
    const { records, state, events, show, remove } = await keeping([LED, OTHER]);
    state.incarnation = null;
    await remove('s/1');
    expect(records.shards).toEqual(['s/0', 's/1']);
    state.incarnation = 1;
    events.length = 0;
    for (let updates = 0; updates < 2; updates++) await show(shownBroker('b3'));
    expect([records.shards, events]).toEqual([['s/0'], ['changed s/0']]);
  });

  it('are deleted for a resource that was created again before anything is copied or asked for', async () => {
    const { clock, disk, net, show } = await keeping([FOLLOWED]);
    disk.writing.block();
    for (const generation of [6, 7]) await show({ ...FOLLOWED, resourceRevision: 2, generation });
    expect(net.open).toEqual([]);
    disk.writing.release();
    await clock.settle();
    expect([net.open, net.last.sent]).toMatchObject([['b2:1'], [{ type: 'hello' }, { type: 'follow' }]]);
  });

  it('stay once the broker is closed', async () => {
    const { records, keeper, remove } = await keeping([LED]);
    keeper.close();
    await remove('s/0');
    expect(records.shards).toEqual(['s/0']);
  });

  it.each([
    ['is a failure of a running broker', ['Error: cannot write']],
    ['is ignored by a closed broker', []],
  ])('may fail to be deleted, which %s', async (_, failures) => {
    const { disk, events, keeper, remove } = await keeping([FOLLOWED]);
    disk.writing.failure = new Error('cannot write');
    const removed = remove('s/0');
    if (failures.length === 0) keeper.close();
    await removed;
    expect(events).toEqual(failures);
  });
});
