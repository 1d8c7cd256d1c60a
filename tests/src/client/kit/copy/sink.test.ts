import { describe, expect, it } from 'vitest';
import { CopySink } from '../../../../../src/client/kit/copy/sink.ts';
import { RecordStore } from '../../../../../src/broker/store/record-store.ts';
import { ManualStore, someRecords } from '../../../../support/fakes/manual-disk.ts';
import { gapsOf, ScriptedNet } from '../../../../support/fakes/scripted-net.ts';
import { VirtualClock } from '../../../../support/fakes/virtual-clock.ts';
import { logsOf } from '../../../../support/fakes/shard-logs.ts';

const shard = 's/0';
const HELLO = {
  type: 'hello',
  clusterId: 'test',
  broker: 'b1',
  incarnation: 3,
  probes: true,
};
const follow = (end: number, lastEpoch: number, epoch = 5) => ({
  type: 'follow',
  shard,
  epoch,
  end,
  lastEpoch,
  start: 0,
  ...(end > 0 && { digest: expect.any(String), tail: expect.any(String) }),
});
const RECORDS = { type: 'records', shard, epoch: 5, from: 2, records: [[5, Uint8Array.of(1)]] };
const REFUSED = { type: 'refused', shard, epoch: 5 };

/** A follower with two records of epoch 4, which follows at epoch 5. */
async function following(prepare = (_net: ScriptedNet): void => {}, more = {}) {
  const [clock, disk] = [new VirtualClock({ thorough: true }), new ManualStore()];
  const net = new ScriptedNet(clock);
  const store = await RecordStore.open(disk);
  const log = await logsOf(store).openShard(shard, 1);
  await log.append(someRecords(2, 4));
  prepare(net);
  const sink = new CopySink({
    net,
    clock,
    clusterId: 'test',
    self: 'b1',
    address: 'b2:1',
    incarnation: 3,
    cut: (own, { to }) => own.truncate(to),
    ...more,
  });
  sink.follow(log, 5);
  await clock.settle();
  const first = net.connections[0]?.take();
  /** Returns what the follower has sent by the time it has taken this message. */
  const tell = async (message: object) => {
    net.last.say(message);
    await clock.settle();
    return net.last.take();
  };
  return { clock, disk, net, store, log, sink, first, tell };
}

describe('a follower', () => {
  it('greets its leader and asks from the end of its log, on each new connection', async () => {
    const { clock, net, first } = await following();
    expect(first).toEqual([HELLO, follow(2, 4)]);
    for (let breaks = 0; breaks < 2; breaks++) {
      net.last.terminate();
      await clock.advance(200);
      expect(net.last.take()).toEqual([HELLO, follow(2, 4)]);
    }
  });

  it.each([
    [false, ['ack']],
    [true, []],
  ])('waits for space to be freed only if it lacks room (%s)', async (lacksSpace, types) => {
    const space = { lacksSpace: () => lacksSpace, freeing: () => new Promise(() => {}) };
    const { tell } = await following(undefined, space);
    expect(await tell(RECORDS)).toMatchObject(types.map((type) => ({ type })));
  });

  it('dials every 200 ms while its leader is down', async () => {
    const { clock, net } = await following(({ down }) => void down.add('b2:1'));
    await clock.advance(600);
    expect(gapsOf(net.dials)).toEqual([200, 200, 200]);
  });

  it('acknowledges records only once they are on its disk, with the epochs they came with', async () => {
    const { clock, disk, net, log, tell } = await following();
    disk.writing.block();
    const records = [4, 5].map((epoch) => [epoch, Uint8Array.of(1)]);
    expect(await tell({ ...RECORDS, records })).toEqual([]);
    disk.writing.release();
    await clock.settle();
    expect(net.last.take()).toEqual([{ type: 'ack', shard, epoch: 5, end: 4 }]);
    expect([log.epochBefore(3), log.epochBefore(4)]).toEqual([4, 5]);
  });

  it.each(['its epoch', 'its connection'])(
    'acknowledges nothing if %s changed during the write',
    async (what) => {
      const { clock, disk, net, log, sink, tell } = await following();
      disk.writing.block();
      await tell(RECORDS);
      if (what === 'its epoch') sink.follow(log, 6);
      else net.last.terminate();
      await clock.advance(200);
      disk.writing.release();
      await clock.settle();
      expect(net.last.sent.map(({ type }) => type)).not.toContain('ack');
    },
  );

  it('writes no records that leave a gap, and says where its log ends', async () => {
    const { tell } = await following();
    expect(await tell({ ...RECORDS, from: 3 })).toEqual([follow(2, 4)]);
  });

  it('cuts nothing if the records that would remain are not those of the leader, and lets the leader compare them', async () => {
    const { tell, log } = await following();
    const cut = { type: 'truncate', shard, epoch: 5, to: 1, lastEpoch: 4 };
    expect(await tell({ ...cut, digest: 'of other records' })).toEqual([follow(1, 4)]);
    expect(log.end).toBe(2);
    await tell({ ...cut, ...(await log.digestsBefore(1)) });
    expect(log.end).toBe(1);
  });

  it('asks again from where it was told to truncate', async () => {
    const { tell } = await following();
    expect(await tell({ type: 'truncate', shard, epoch: 5, to: 1 })).toEqual([follow(1, 4)]);
    expect(await tell({ type: 'truncate', shard, epoch: 5, to: 0 })).toEqual([follow(0, 0)]);
  });

  it.each([{ epoch: 4 }, { epoch: 6 }, { shard: 's/1' }])('ignores a leader that names %j', async (other) => {
    const { net, log, tell } = await following();
    expect(await tell({ ...RECORDS, ...other })).toEqual([]);
    expect(await tell({ type: 'truncate', shard, epoch: 5, to: 0, ...other })).toEqual([]);
    expect([log.end, net.open]).toEqual([2, ['b2:1']]);
  });

  it('waits twice as long after each refusal up to 200 ms, and 10 ms again at a new epoch', async () => {
    const { clock, net, log, sink, tell } = await following();
    for (const waitMs of [10, 20, 40, 80, 160, 200, 200]) {
      await tell(REFUSED);
      await clock.advance(waitMs - 1);
      expect(net.last.take()).toEqual([]);
      await clock.advance(1);
      expect(net.last.take()).toEqual([follow(2, 4)]);
    }
    await tell(REFUSED);
    sink.follow(log, 6);
    await tell({ ...REFUSED, epoch: 6 });
    await clock.advance(10);
    expect(net.last.take()).toEqual([follow(2, 4, 6)]);
    await clock.advance(200);
    expect(net.last.take()).toEqual([]);
  });

  it('asks again for a new epoch or a new log, but not for the same', async () => {
    const { clock, net, store, log, sink } = await following();
    sink.follow(log, 5);
    sink.follow(log, 6);
    await clock.settle();
    sink.follow(await logsOf(store).openShard(shard, 2), 6);
    await clock.settle();
    expect(net.last.take()).toEqual([follow(2, 4, 6), follow(0, 0, 6)]);
  });

  it('says once that it no longer follows a shard, and takes no more of its records', async () => {
    const { log, sink, tell } = await following();
    expect(sink.isIdle).toBe(false);
    for (let times = 0; times < 2; times++) sink.unfollow(shard);
    expect([await tell(RECORDS), log.end, sink.isIdle]).toEqual([[{ type: 'unfollow', shard }], 2, true]);
  });

  it('keeps its connection if records come too late for a copy that it has deleted', async () => {
    const { clock, net, store, sink } = await following();
    const removed = logsOf(store).removeShard(shard);
    net.last.say(RECORDS);
    sink.unfollow(shard);
    await Promise.all([removed, clock.settle()]);
    expect(net.open).toEqual(['b2:1']);
  });

  it.each([
    { type: 'dance', to: 0 },
    { shard: 7 },
    { epoch: -1 },
    { from: 1.5 },
    { records: 'x' },
    { records: [[5, 'text']] },
    { records: [[5.5, Uint8Array.of(1)]] },
    { type: 'truncate', to: -1 },
  ])('drops a connection whose message has %j', async (fields) => {
    const { net, log, tell } = await following();
    await tell({ ...RECORDS, ...fields });
    expect([net.last.closedWith, log.end]).toEqual([1006, 2]);
  });
});

describe('a follower that is closed', () => {
  it('ends its connection and its retries', async () => {
    const { clock, net, sink, tell } = await following();
    await tell(REFUSED);
    sink.close();
    await clock.settle();
    expect([net.last.closedWith, clock.timers]).toEqual([1000, 0]);
  });

  it('between two attempts does not dial again', async () => {
    const { clock, sink } = await following(({ down }) => void down.add('b2:1'));
    sink.close();
    expect(clock.timers).toBe(0);
  });

  it.each(['succeeds', 'fails'])('during an attempt that %s stays closed', async (how) => {
    const { clock, net, sink } = await following(({ dialing }) => dialing.block());
    if (how === 'fails') net.down.add('b2:1');
    sink.close();
    net.dialing.release();
    await clock.settle();
    expect([net.open, clock.timers]).toEqual([[], 0]);
  });
});
