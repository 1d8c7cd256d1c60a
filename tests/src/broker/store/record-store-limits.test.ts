import { describe, expect, it } from 'vitest';
import { decodeMeta, encodeRecord, metaKey, recordKey } from '../../../../src/broker/store/record-codec.ts';
import { RecordStore } from '../../../../src/broker/store/record-store.ts';
import { ManualStore, someRecords } from '../../../support/fakes/manual-disk.ts';
import { outcomeOf } from '../../../support/fakes/scripted-net.ts';
import { VirtualClock } from '../../../support/fakes/virtual-clock.ts';
import { logsOf } from '../../../support/fakes/shard-logs.ts';

async function stored(records: number) {
  const disk = new ManualStore();
  const store = await RecordStore.open(disk);
  const failures: Error[] = [];
  store.onFailure = (error) => void failures.push(error);
  const log = await logsOf(store).openShard('s/0', 1);
  await log.append(someRecords(records, 1));
  return { disk, store, log, failures, settle: () => new VirtualClock({ thorough: true }).settle() };
}

describe('a record store that is opened again', () => {
  it('has all of 1,001 shards, and gives a new shard a place of its own', async () => {
    const { disk, store } = await stored(1);
    const logs = await Promise.all(
      Array.from({ length: 1_000 }, (_, i) => logsOf(store).openShard(`t/${i}`, 1)),
    );
    await Promise.all(logs.map((log) => log.append([])));
    await (await logsOf(await RecordStore.open(disk)).openShard('u/0', 1)).append(someRecords(1, 2));
    expect(logsOf(await RecordStore.open(disk)).shards).toHaveLength(1_002);
  });

  it.each([63, 64, 128])('notices that record %d of 129 is damaged', async (offset) => {
    const { disk } = await stored(129);
    await disk.write([{ type: 'put', key: recordKey(1, offset), value: new Uint8Array(30) }]);
    await expect(RecordStore.open(disk)).rejects.toMatchObject({ code: 'corrupt' });
  });

  it('notices a sound record of another epoch than its log describes', async () => {
    const { disk } = await stored(2);
    const value = encodeRecord(1, { epoch: 2, payload: Uint8Array.of(1) });
    await disk.write([{ type: 'put', key: recordKey(1, 1), value }]);
    await expect(RecordStore.open(disk)).rejects.toThrow(/record 1 has epoch 2, not 1/);
  });

  it('is sound after a crash at any write of a truncation', async () => {
    const { disk, log } = await stored(3);
    const write = disk.write.bind(disk);
    const ends: unknown[] = [];
    disk.write = async (operations) => {
      await write(operations);
      ends.push(logsOf(await RecordStore.open(disk)).get('s/0')?.end);
    };
    await log.truncate(1);
    expect(ends).toEqual([1, 1]);
  });
});

describe('a record store', () => {
  it('deletes truncated records from disk, 4,000 in a write, and all rows of a replaced shard once it is purged', async () => {
    const { disk, store, log } = await stored(4_003);
    const before = disk.writes.length;
    await log.truncate(2);
    // Each write also has the seal, which is a row like the description.
    expect([disk.writes.slice(before), disk.rows.size]).toEqual([[2, 4_001, 2], 4]);
    await logsOf(store).openShard('s/0', 2);
    expect(disk.rows.size).toBe(4);
    await store.purge(0);
    expect(disk.rows.size).toBe(1);
  });

  it('sets a log aside that is cut to nothing, and keeps it apart from the records that follow', async () => {
    const { disk, log } = await stored(3);
    await log.truncate(0);
    await log.append([{ epoch: 9, payload: Uint8Array.of(1) }]);
    const reopened = await RecordStore.open(disk);
    expect([logsOf(reopened).get('s/0')?.end, reopened.dropped]).toMatchObject([
      1,
      [{ shard: 's/0', end: 3 }],
    ]);
    expect(await logsOf(reopened).undrop('s/0')).toBe(false);
  });

  it('begins another write once 4,096 operations wait', async () => {
    const sizes = [1_000, 1_000, 1_000, 1_000, 91, 1];
    const { disk, store } = await stored(0);
    const logs = await Promise.all(sizes.map((_, i) => logsOf(store).openShard(`s/${i + 1}`, 1)));
    await Promise.all(logs.map((log, i) => log.append(someRecords(sizes[i]!, 1))));
    expect(disk.writes.slice(1)).toEqual([4_097, 3]);
  });

  it('gives one log to all who open a shard while its old log is deleted', async () => {
    const { store } = await stored(1);
    const [first, second] = await Promise.all([
      logsOf(store).openShard('s/0', 2),
      logsOf(store).openShard('s/0', 2),
    ]);
    expect([first === second, logsOf(store).get('s/0') === first]).toEqual([true, true]);
  });

  it('counts a write only once it is synced, and closes only after that', async () => {
    const { disk, store, log, settle } = await stored(1);
    const counted: number[] = [];
    store.onWritten = (writes) => void counted.push(writes);
    disk.writing.block();
    outcomeOf(log.append(someRecords(1, 1)));
    await settle();
    outcomeOf(store.close());
    await settle();
    expect([counted, log.end, disk.isOpen]).toEqual([[], 1, true]);
    disk.writing.release();
    await settle();
    expect([counted, log.end, disk.isOpen]).toEqual([[2], 2, false]);
  });

  it('ends at a failed read, tells of the first failure only, and rejects with that one', async () => {
    const { disk, store, log, failures } = await stored(1);
    const first = (disk.reading.failure = new Error('cannot read'));
    await expect(log.read(0, 1)).rejects.toBe(first);
    store.fail(new Error('later'));
    await expect(log.append(someRecords(1, 1))).rejects.toBe(first);
    expect(failures).toEqual([first]);
  });
});

describe('the log of a shard', () => {
  it.each([
    [0, 2, 2],
    [2, 5, 1],
    [3, 1, 0],
    [9, 1, 0],
    [1, 0, 0],
  ])('with 3 records, read from %d with a limit of %d, returns %d', async (from, limit, count) => {
    expect(await (await stored(3)).log.read(from, limit)).toHaveLength(count);
  });

  it('returns nothing from a read that a truncation overtakes, each time, and is not damaged', async () => {
    const { disk, log, failures } = await stored(3);
    for (const end of [2, 1]) {
      disk.reading.block();
      const read = log.read(0, 3);
      await log.truncate(end);
      disk.reading.release();
      expect([await read, failures]).toEqual([[], []]);
    }
  });

  it.each([3, 4])('with 3 records is left alone by a truncation to %d', async (end) => {
    const { disk, log } = await stored(3);
    await log.truncate(end);
    expect([log.end, disk.writes.length]).toEqual([3, 1]);
  });

  it('refuses a whole append in which an epoch decreases, and takes the next', async () => {
    const { log, failures } = await stored(1);
    await expect(log.append([...someRecords(1, 3), ...someRecords(1, 2)])).rejects.toThrow(
      /epoch 2 after epoch 3/,
    );
    expect([await log.append(someRecords(1, 2)), log.epochBefore(2), failures]).toEqual([2, 2, []]);
  });

  it('describes each epoch once, however many records it has', async () => {
    const { disk, log } = await stored(3);
    await log.append(someRecords(2, 1));
    expect(decodeMeta((await disk.get(metaKey(1))) ?? new Uint8Array()).epochs).toEqual([[1, 0]]);
  });

  it('knows where each epoch ends, also within one append', async () => {
    const { log } = await stored(1);
    await log.append([...someRecords(2, 3), ...someRecords(1, 6)]);
    expect([0, 1, 2, 3, 4].map((offset) => log.epochBefore(offset))).toEqual([0, 1, 3, 3, 6]);
    expect([0, 1, 2, 3, 6, 7].map((epoch) => log.endOfEpoch(epoch))).toEqual([0, 1, 1, 3, 4, 4]);
  });
});
