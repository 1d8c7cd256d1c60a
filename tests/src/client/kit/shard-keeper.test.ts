import { expect, it } from 'vitest';
import {
  brokerCodec,
  MSGPACK_SUBPROTOCOL,
  type WatchedAssignment,
  type WatchedBroker,
} from '../../../../src/protocol/messages.ts';
import { COPY_PATH, COPY_SUBPROTOCOL, type FollowMessage } from '../../../../src/client/kit/copy/protocol.ts';
import { RecordStore } from '../../../../src/broker/store/record-store.ts';
import { discardsOf, NO_CATALOG } from './discards-double.ts';
import { ShardKeeper } from '../../../../src/client/kit/shard-keeper.ts';
import { BrokerView } from '../../../../src/client/session/broker-view.ts';
import type { Connection } from '../../../../src/platform/net/net.ts';
import { BrokerWorld } from '../../../support/worlds/broker-world.ts';
import { assignment, broker } from '../../../support/rows.ts';
import { logsOf } from '../../../support/fakes/shard-logs.ts';

const ROW: WatchedAssignment = {
  ...assignment('stream:orders/0', ['b1'], { generation: 5, epoch: 5 }),
  resourceRevision: 1,
};

/** One broker's keeper with its own disk. `show` sends it a row as the watch does. */
async function keeperOf(w: BrokerWorld, brokers: readonly WatchedBroker[] = []) {
  const process = w.process('b1');
  const disk = w.disk('b1').diskOf(process);
  const records = await w.outcome(
    RecordStore.open(await w.outcome(disk.openStore('records', { createIfMissing: true }))),
  );
  const view = new BrokerView('b1');
  const state = { incarnation: 1 as number | null };
  const opened: string[] = [];
  const logs = logsOf(records);
  const keeper = new ShardKeeper({
    self: 'b1',
    clusterId: 'test',
    netTo: () => w.network.netOf(process),
    clock: process.clock,
    records: logs,
    discards: discardsOf(logs),
    catalog: NO_CATALOG,
    view,
    copyRate: 1_000,
    incarnation: () => state.incarnation,
    onChange: () => {},
    onOpened: (shard) => void opened.push(shard),
    onFailure: (error) => w.world.fail(error as Error),
  });
  let revision = 0;
  const show = (row: WatchedAssignment): void => {
    const update = view.take({
      type: 'watch.snapshot',
      watchId: 1,
      revision: ++revision,
      assignments: [row],
      brokers,
      done: true,
    });
    if (update !== null) keeper.update(update);
  };
  const change = (changed: WatchedBroker): void => {
    const changes = [{ kind: 'broker', broker: changed }] as const;
    const update = view.take({ type: 'watch.changes', watchId: 1, revision: ++revision, changes });
    if (update !== null) keeper.update(update);
  };
  return { keeper, records, show, change, state, opened };
}

/** A leader that sends what the test tells it to; `asked` has the messages of its last connection. */
async function leaderOf(w: BrokerWorld, address = 'b2:1') {
  const codec = brokerCodec(MSGPACK_SUBPROTOCOL);
  const leader = { asked: [] as FollowMessage[], send: (_message: object): void => {} };
  const onConnection = (connection: Connection): void => {
    leader.asked = [];
    leader.send = (message) => connection.send(codec.encode(message));
    connection.onMessage = (frame) => leader.asked.push(...(codec.decode(frame) as FollowMessage[]));
  };
  const route = { subprotocols: [COPY_SUBPROTOCOL], maxPayloadBytes: 1_000_000, onConnection };
  const net = w.network.netOf(w.process('b2'));
  await w.outcome(net.listen(address, { routes: { [COPY_PATH]: route } }));
  return leader;
}

it('a broker that registers again while it opens a shard does not lead it by the old row', async () => {
  const w = new BrokerWorld({});
  const { keeper, show, state } = await keeperOf(w);
  show(ROW);
  // The shard is still being opened, and the new registration is newer than the view.
  state.incarnation = null;
  keeper.startOver();
  await w.advance(100);
  expect([...keeper.led.keys()]).toEqual([]);
  state.incarnation = 2;
  show({ ...ROW, generation: 6, epoch: 6, state: 'assigning' });
  await w.advance(100);
  expect(keeper.led.get(ROW.shard)?.epoch).toBe(6);
  keeper.close();
});

it('a broker that sees another leader while it opens a shard never leads it', async () => {
  const w = new BrokerWorld({});
  const { keeper, show, opened } = await keeperOf(w);
  show({ ...ROW, state: 'assigning' });
  show({ ...ROW, generation: 6, epoch: 6, leader: 'b2', replicas: ['b2', 'b1'], inSync: ['b2'] });
  await w.advance(100);
  expect(opened).toEqual([]);
  expect([...keeper.led.keys()]).toEqual([]);
  keeper.close();
});

it('a broker that gets a newer row while it opens a shard carries that row out next', async () => {
  const w = new BrokerWorld({});
  const { keeper, show } = await keeperOf(w);
  show({ ...ROW, state: 'assigning' });
  show({ ...ROW, state: 'assigning', generation: 6, epoch: 6 });
  await w.advance(100);
  expect(keeper.led.get(ROW.shard)?.epoch).toBe(6);
  keeper.close();
});

const LEADER: WatchedBroker = {
  ...broker('b2', { weight: 100 }),
  addresses: { copy: 'b2:1' },
  labels: {},
  storeId: null,
};
const FOLLOWED: WatchedAssignment = { ...ROW, leader: 'b2', replicas: ['b2', 'b1'], inSync: ['b2', 'b1'] };
const records = (epoch: number, from: number, of: number): object => ({
  type: 'records',
  shard: ROW.shard,
  epoch,
  from,
  records: [[of, Buffer.from('x')]],
});

it('a broker deletes its copy of a resource that was created again, even while the old leader still sends', async () => {
  const w = new BrokerWorld({});
  const leader = await leaderOf(w);
  const { keeper, records: store, show } = await keeperOf(w, [LEADER]);
  show(FOLLOWED);
  await w.until('the copy is asked for', () => leader.asked.some(({ type }) => type === 'follow'));
  leader.send(records(5, 0, 5));
  await w.until('a record is copied', () => logsOf(store).get(ROW.shard)?.end === 1);

  const again = { ...FOLLOWED, resourceRevision: 2, generation: 6, epoch: 6 };
  show(again);
  // The row changes once more while the broker asks whether it may drop the old log.
  show({ ...again, resourceRevision: null });
  for (let i = 0; i < 10; i++) {
    leader.send(records(5, 1, 5));
    await w.advance(1);
  }
  expect(logsOf(store).get(ROW.shard)).toMatchObject({ resourceRevision: 1, end: 1 });
  show({ ...again, generation: 7 });
  await w.until('the new copy is asked for', () =>
    leader.asked.some((message) => message.type === 'follow' && message.epoch === 6),
  );
  expect(logsOf(store).get(ROW.shard)).toMatchObject({ resourceRevision: 2, end: 0 });
  keeper.close();
});

it('a broker stops leading a resource that was deleted and created again, even at the same epoch', async () => {
  const w = new BrokerWorld({});
  const { keeper, records: store, show } = await keeperOf(w);
  show(ROW);
  await w.until('the broker leads the shard', () => keeper.led.has(ROW.shard));
  const before = keeper.led.get(ROW.shard);
  show({ ...ROW, resourceRevision: 2 });
  await w.until(
    'the broker has a log of the new resource',
    () => logsOf(store).get(ROW.shard)?.resourceRevision === 2,
  );
  await w.until(
    'the broker leads with the new log',
    () => keeper.led.get(ROW.shard)?.log === logsOf(store).get(ROW.shard),
  );
  await expect(before?.append([Buffer.from('x')])).rejects.toMatchObject({ code: 'unavailable' });
  keeper.close();
});

it('a follower that is sent records twice tells the leader where to continue', async () => {
  const w = new BrokerWorld({});
  const leader = await leaderOf(w);
  const { keeper, show } = await keeperOf(w, [LEADER]);
  show(FOLLOWED);
  await w.until('the copy is asked for', () => leader.asked.some(({ type }) => type === 'follow'));
  for (let time = 0; time < 2; time++) leader.send(records(5, 0, 5));
  await w.until('the follower asks for the next record', () =>
    leader.asked.some((message) => message.type === 'follow' && message.end === 1),
  );
  keeper.close();
});

it('a follower goes with its leader to another address', async () => {
  const w = new BrokerWorld({});
  const [before, after] = [await leaderOf(w), await leaderOf(w, 'b2:2')];
  const { keeper, show, change } = await keeperOf(w, [LEADER]);
  show(FOLLOWED);
  await w.until('the copy is asked for', () => before.asked.some(({ type }) => type === 'follow'));
  change({ ...LEADER, addresses: { copy: 'b2:2' } });
  await w.until('it is asked for there', () => after.asked.some(({ type }) => type === 'follow'));
  keeper.close();
});

it('a follower that gets records that do not fit its log reconnects to the leader, and keeps running', async () => {
  const w = new BrokerWorld({});
  const leader = await leaderOf(w);
  const { keeper, records: store, show } = await keeperOf(w, [LEADER]);
  show(FOLLOWED);
  await w.until('the copy is asked for', () => leader.asked.some(({ type }) => type === 'follow'));
  leader.send(records(5, 0, 5));
  await w.until('a record is copied', () => logsOf(store).get(ROW.shard)?.end === 1);
  leader.send(records(5, 1, 4));
  await w.until('the follower asks again on another connection', () =>
    leader.asked.some((message) => message.type === 'follow' && message.end === 1),
  );
  expect(logsOf(store).get(ROW.shard)?.end).toBe(1);
  keeper.close();
});
