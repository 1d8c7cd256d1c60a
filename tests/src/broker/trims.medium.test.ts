import { expect, it } from 'vitest';
import { recordKey } from '../../../src/broker/store/record-codec.ts';
import { RecordStore } from '../../../src/broker/store/record-store.ts';
import { ManualStore, someRecords } from '../../support/fakes/manual-disk.ts';
import { logsOf } from '../../support/fakes/shard-logs.ts';
import { LoadedWorld } from '../../support/worlds/loaded-world.ts';

const SHARD = 'stream:s/0';

/** A shard with two copies and 101 records, on three brokers. */
async function oneShard() {
  const w = await LoadedWorld.start(3, { replicationFactor: 2 }, { settleMs: 0 });
  const row = () => w.rows[0]!;
  const { leader, replicas } = row();
  const follower = replicas.find((id) => id !== leader)!;
  const append = (count: number) =>
    w.outcome(w.request('append', SHARD, { records: Array(count).fill('a') }));
  const read = (fields = {}) => w.outcome(w.request('read', SHARD, fields));
  const trim = (id: string, before: number) => w.outcome(w.of(id).broker.trim(SHARD, before));
  const leaveBehind = async () => {
    w.of(follower).process.kill();
    await w.until('the follower is out of sync', () => row().inSync.length === 1);
  };
  await append(100);
  await append(1);
  return { w, row, leader, follower, append, read, trim, leaveBehind };
}

it('a trim leaves the last 16 acknowledged records, and a read below them names the start', async () => {
  const { leader, follower, read, trim } = await oneShard();
  expect([await trim(leader, 10), await trim(leader, 5), await trim(leader, 1e6)]).toEqual([10, 10, 85]);
  // It has not heard yet that the last record is acknowledged.
  expect(await trim(follower, 1e6)).toBe(84);
  expect(await read({ limit: 1 })).toMatchObject({ start: 85, end: 101, records: [{ offset: 85 }] });
  expect(await read({ from: 84 })).toMatchObject({
    error: { code: 'not_found', data: { reason: 'trimmed', start: 85 } },
  });
});

it('a follower of a quiet shard can trim its last batch, and as leader serves no trimmed record', async () => {
  const { w, row, leader, follower, append, read, trim } = await oneShard();
  await append(900);
  await trim(leader, 1e6);
  await w.advance(3_000);
  expect(await trim(follower, 1e6)).toBe(985);
  await w.write({ type: 'setDrain', broker: leader, drain: true });
  await w.until('the drain', () => !row().replicas.includes(leader));
  await w.calm();
  expect(await read({ limit: 1 })).toMatchObject({ start: 985, end: 1_001 });
});

it('a read returns the first 8 MiB of large records', async () => {
  const { w, leader } = await oneShard();
  const { broker } = w.of(leader);
  await w.outcome(
    broker.append(
      SHARD,
      Array.from({ length: 12 }, () => new Uint8Array(900 * 1024)),
    ),
  );
  const { records, end } = await w.outcome(broker.read(SHARD, 101));
  expect({ records: records.length, end }).toEqual({ records: 9, end: 113 });
});

it('a trimmed shard is drained off its leader, and keeps its offsets', async () => {
  const { w, row, leader, follower, append, trim } = await oneShard();
  for (const id of [leader, follower]) await trim(id, 50);
  await w.write({ type: 'setDrain', broker: leader, drain: true });
  await w.until('the drain', () => !row().replicas.includes(leader));
  await w.calm();
  expect(await append(1)).toMatchObject({ offset: 101 });
  for (const id of row().replicas) expect(w.of(id).broker.copies()).toMatchObject([{ start: 50, end: 102 }]);
});

it.each([
  ['goes on if it can still be compared', 85, 0],
  ['begins again if it cannot', 86, 86],
  ['begins again after its own end', 150, 150],
])('a copy that returns to a trimmed leader %s', async (_, before, start) => {
  const { w, leader, follower, append, trim, leaveBehind } = await oneShard();
  await leaveBehind();
  await append(100);
  await trim(leader, before);
  w.add(follower);
  await w.calm();
  await w.advance(3_000);
  expect(w.of(follower).broker.copies()).toMatchObject([{ start, end: 201 }]);
  expect(w.row(follower).kept).toBeUndefined();
});

it('a copy that is out of sync is not trimmed before the leader has compared it', async () => {
  const { w, leader, follower, trim, leaveBehind } = await oneShard();
  await w.advance(5_000);
  await leaveBehind();
  w.network.setCut(follower, leader, true);
  w.add(follower);
  await w.advance(5_000);
  expect(await trim(follower, 50)).toBe(0);
  w.network.setCut(follower, leader, false);
  await w.calm();
  await w.advance(1_000);
  expect(await trim(follower, 50)).toBe(50);
});

it('a broker without a lease trims nothing', async () => {
  const { w, leader, trim } = await oneShard();
  for (const node of w.nodes.keys()) w.network.setCut(leader, node, true);
  await w.until('the end of the lease', () => !w.of(leader).broker.hasLease);
  expect(await trim(leader, 50)).toBe(0);
});

it('a copy that begins again and again leaves one dropped log, beside those that are kept', async () => {
  const store = await RecordStore.open(new ManualStore());
  const logs = logsOf(store);
  for (const start of [0, 10, 20, 30]) {
    const log = await logs.openShard('s/0', 1);
    await log.trim(() => start);
    await log.append(someRecords(5, 1));
    await logs.removeShard('s/0', start === 10);
  }
  await store.purge(-1);
  expect(store.dropped).toMatchObject([{ start: 10, kept: true }, { start: 30 }]);
  expect(await store.readDropped(store.dropped[0]!, 10, 100)).toHaveLength(5);
});

it.each([
  ['is deleted at once if a later log of its shard begins after its end', 10, 0],
  ['stays while the shard still has some of its records', 9, 1],
])('a log that is set aside %s', async (_, start, left) => {
  const store = await RecordStore.open(new ManualStore());
  const id = { shard: SHARD, resourceRevision: 1 };
  const old = store.create(id);
  await old.append(Array.from({ length: 10 }, () => ({ epoch: 1, payload: Uint8Array.of(1) })));
  await old.drop(false);
  expect(store.logs.size).toBe(0);
  await store.create(id).trim?.(start);
  await store.purge(-1);
  expect(store.dropped).toHaveLength(left);
});

it('records whose deletion a crash has interrupted are deleted at the next start, and no others', async () => {
  const disk = new ManualStore();
  const before = await RecordStore.open(disk);
  const logs = [0, 1, 2, 3].map((n) => before.create({ shard: `stream:s/${n}`, resourceRevision: 1 }));
  for (const log of logs)
    await log.append(Array.from({ length: 3 }, () => ({ epoch: 1, payload: Uint8Array.of(1) })));
  for (const log of logs.slice(1)) await log.drop(false);
  const write = disk.write.bind(disk);
  const isOfRecord = ({ key }: { key: Uint8Array }) => key[0] === recordKey(0, 0)[0];
  disk.write = (operations) => write(operations.filter((operation) => !isOfRecord(operation)));
  await before.deleteDropped(before.dropped.filter(({ id }) => id !== 3));
  disk.write = write;
  await (await RecordStore.open(disk)).reclaimLeftovers();
  const rows = await disk.range({ gte: recordKey(0, 0), lt: recordKey(9, 0), limit: 100 });
  expect(rows.map(([key]) => Buffer.from(key).readUInt32BE(1))).toEqual([1, 1, 1, 3, 3, 3]);
});
