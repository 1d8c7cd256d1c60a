import { beforeEach, describe, expect, it } from 'vitest';
import { openBrokerDirectory } from '../../../../src/broker/store/data-directory.ts';
import { metaKey, recordKey } from '../../../../src/broker/store/record-codec.ts';
import { RecordStore } from '../../../../src/broker/store/record-store.ts';
import type { SimProcess } from '../../../../sim/index.ts';
import { BrokerWorld } from '../../../support/worlds/broker-world.ts';
import { logsOf } from '../../../support/fakes/shard-logs.ts';

const SHARD = 'stream:orders/0';
const records = (epoch: number, ...texts: string[]) =>
  texts.map((text) => ({ epoch, payload: Buffer.from(text) }));

describe('the record store of a broker', () => {
  let w: BrokerWorld;
  let process: SimProcess;
  beforeEach(() => {
    w = new BrokerWorld({});
    process = w.process('b1');
  });

  const directory = (id = 'b1', clusterId = 'test') =>
    w.outcome(
      openBrokerDirectory(w.disk('b1').diskOf(process), 'data', { random: process.random, clusterId, id }),
    );

  /** Kills the process and opens its disk in another. */
  async function restart(): Promise<Awaited<ReturnType<typeof directory>>> {
    process.kill();
    w.disk('b1').settle(true);
    process = w.process('b1');
    return directory();
  }

  it('a power cut loses no acknowledged record, and the store keeps its id', async () => {
    const first = await directory();
    const log = await w.outcome(logsOf(first.records).openShard(SHARD, 7));
    await w.outcome(log.append(records(1, 'a', 'b')));
    await w.outcome(log.append(records(4, 'c')));
    const again = await restart();
    expect(again.identity.current.storeId).toBe(first.identity.current.storeId);
    const kept = logsOf(again.records).get(SHARD);
    expect(kept?.end).toBe(3);
    expect(kept?.epochBefore(3)).toBe(4);
    expect(kept?.endOfEpoch(1)).toBe(2);
    const read = await w.outcome(kept?.read(0, 10) ?? Promise.resolve([]));
    expect(read.map(({ epoch, payload }) => [epoch, Buffer.from(payload).toString()])).toEqual([
      [1, 'a'],
      [1, 'b'],
      [4, 'c'],
    ]);
  });

  it('records that no longer fit the end of the log when their turn comes are not written', async () => {
    const log = await w.outcome(logsOf((await directory()).records).openShard(SHARD, 7));
    // The leader sends the same record at two epochs, the second while the first is still being written.
    const [first, again] = await w.outcome(
      Promise.all([log.appendAt(0, records(1, 'a')), log.appendAt(0, records(1, 'a'))]),
    );
    expect([first, again]).toEqual([1, null]);
    expect(await w.outcome(log.appendAt(1, records(2, 'b')))).toBe(2);
    expect((await w.outcome(log.read(0, 10))).length).toBe(2);
  });

  it('truncated records and removed shards do not come back', async () => {
    const first = await directory();
    const log = await w.outcome(logsOf(first.records).openShard(SHARD, 7));
    const other = await w.outcome(logsOf(first.records).openShard('stream:orders/1', 7));
    await w.outcome(log.append(records(1, 'a', 'b', 'c')));
    await w.outcome(other.append(records(1, 'x')));
    await w.outcome(log.truncate(1));
    await w.outcome(log.append(records(2, 'd')));
    await w.outcome(logsOf(first.records).removeShard('stream:orders/1'));
    await expect(w.outcome(other.append(records(1, 'y')))).rejects.toThrow(/has deleted its copy/);
    const again = await restart();
    expect(logsOf(again.records).shards).toEqual([SHARD]);
    const read = await w.outcome(logsOf(again.records).get(SHARD)?.read(0, 10) ?? Promise.resolve([]));
    expect(read.map(({ payload }) => Buffer.from(payload).toString())).toEqual(['a', 'd']);
  });

  it('a log truncated to the start of an epoch takes records of a lower epoch next', async () => {
    const log = await w.outcome(logsOf((await directory()).records).openShard(SHARD, 7));
    await w.outcome(log.append(records(1, 'a')));
    await w.outcome(log.append(records(3, 'unacknowledged')));
    await w.outcome(log.truncate(1));
    expect(await w.outcome(log.append(records(2, 'b')))).toBe(2);
    const kept = logsOf((await restart()).records).get(SHARD);
    expect([kept?.epochBefore(1), kept?.epochBefore(2), kept?.endOfEpoch(1)]).toEqual([1, 2, 1]);
    const read = await w.outcome(kept?.read(0, 10) ?? Promise.resolve([]));
    expect(read.map(({ epoch, payload }) => [epoch, Buffer.from(payload).toString()])).toEqual([
      [1, 'a'],
      [2, 'b'],
    ]);
  });

  it('the first failed write is the last: the store rejects everything that waits or comes later', async () => {
    const { records: store } = await directory();
    const failures: string[] = [];
    store.onFailure = (error) => failures.push(error.message);
    const log = await w.outcome(logsOf(store).openShard(SHARD, 7));
    const other = await w.outcome(logsOf(store).openShard('stream:orders/1', 7));
    await w.outcome(log.append(records(1, 'a')));
    w.disk('b1').failNextWrite();
    const failing = log.append(records(1, 'b'));
    failing.catch(() => {});
    await w.advance(0.01);
    const waiting = other.append(records(1, 'x'));
    waiting.catch(() => {});
    await expect(w.outcome(failing)).rejects.toThrow(/input\/output error/);
    await expect(w.outcome(waiting)).rejects.toThrow(/input\/output error/);
    await expect(w.outcome(log.append(records(1, 'c')))).rejects.toThrow(/input\/output error/);
    await expect(w.outcome(log.truncate(0))).rejects.toThrow(/input\/output error/);
    expect(failures).toEqual(['input/output error (simulated)']);
    const again = (await restart()).records;
    expect(logsOf(again).get('stream:orders/1')).toBeUndefined();
    // The failed write may still be on disk.
    expect(logsOf(again).get(SHARD)?.end).toBeLessThanOrEqual(2);
  });

  it.each(['in the middle', 'at the end'])('a read notices a record that is missing %s', async (where) => {
    const disk = w.disk('b1').diskOf(process);
    const rows = await w.outcome(disk.openStore('records', { createIfMissing: true }));
    const store = await w.outcome(RecordStore.open(rows));
    const failures: string[] = [];
    store.onFailure = (error) => failures.push(error.message);
    const log = await w.outcome(logsOf(store).openShard(SHARD, 7));
    await w.outcome(log.append(records(1, 'a', 'b', 'c')));
    const key = recordKey(1, where === 'at the end' ? 2 : 1);
    await w.outcome(rows.write([{ type: 'delete', key }]));
    await expect(w.outcome(log.read(0, 10))).rejects.toMatchObject({ code: 'corrupt' });
    expect(failures).toHaveLength(1);
    await expect(w.outcome(log.append(records(1, 'd')))).rejects.toMatchObject({ code: 'corrupt' });
  });

  it('records of an earlier creation of the resource are deleted', async () => {
    const { records: store } = await directory();
    await w.outcome((await w.outcome(logsOf(store).openShard(SHARD, 7))).append(records(1, 'old')));
    expect((await w.outcome(logsOf(store).openShard(SHARD, 9))).end).toBe(0);
  });

  it('a flipped bit is found at start or by the read, and never returned', async () => {
    const first = await directory();
    const log = await w.outcome(logsOf(first.records).openShard(SHARD, 7));
    await w.outcome(log.append(records(1, 'a', 'b', 'c')));
    process.kill();
    w.disk('b1').settle(false);
    expect(w.disk('b1').flipBit()).toBe(true);
    process = w.process('b1');
    const look = async (): Promise<void> => {
      const { records: store } = await directory();
      await w.outcome(logsOf(store).get(SHARD)?.read(0, 10) ?? Promise.resolve([]));
    };
    await expect(look()).rejects.toMatchObject({ code: 'corrupt' });
  });

  it("the store refuses a directory in use, another broker's, and another cluster's", async () => {
    const first = await directory();
    await expect(directory()).rejects.toMatchObject({ code: 'directory_in_use' });
    await w.outcome(first.close());
    await expect(directory('b2')).rejects.toMatchObject({
      code: 'wrong_directory',
      message: expect.stringContaining('belongs to broker b1 of cluster test'),
    });
    await expect(directory('b1', 'else')).rejects.toMatchObject({ code: 'wrong_directory' });
    expect((await directory()).identity.current.storeId).toBe(first.identity.current.storeId);
  });

  it('appends of one turn share a synced write', async () => {
    const store = await w.outcome(
      w.disk('b1').diskOf(process).openStore('records', { createIfMissing: true }),
    );
    let writes = 0;
    const counted = {
      ...store,
      range: store.range.bind(store),
      get: store.get.bind(store),
      close: store.close.bind(store),
    };
    const opened = await w.outcome(
      RecordStore.open({
        ...counted,
        write(operations) {
          writes++;
          return store.write(operations);
        },
      }),
    );
    const logs = await Promise.all(
      [0, 1, 2, 3].map((i) => logsOf(opened).openShard(`stream:orders/${i}`, 1)),
    );
    await w.outcome(Promise.all(logs.map((log) => log.append(records(1, 'a')))));
    expect(writes).toBeLessThanOrEqual(2);
  });

  describe('a broker refuses a damaged store at start', () => {
    const rows = () =>
      w.outcome(w.disk('b1').diskOf(process).openStore('data/records', { createIfMissing: true }));

    /** Makes two shards with two writes each, then kills the process. */
    async function fill(): Promise<void> {
      const { records: store } = await directory();
      for (const shard of [SHARD, 'stream:orders/1']) {
        const log = await w.outcome(logsOf(store).openShard(shard, 7));
        await w.outcome(log.append(records(1, 'a', 'b')));
        await w.outcome(log.append(records(1, 'c')));
      }
      await w.advance(10);
      process.kill();
      w.disk('b1').settle(false);
      process = w.process('b1');
    }

    it('whose last write is missing, which LevelDB does not report', async () => {
      await fill();
      const old = w.disk('b1').copy();
      const log = logsOf((await directory()).records).get(SHARD);
      await w.outcome(log?.append(records(1, 'lost')) ?? Promise.resolve(0));
      await w.advance(10);
      const mark = await w.outcome(w.disk('b1').diskOf(process).readFile('data/mark'));
      process.kill();
      w.disk('b1').restore(old);
      process = w.process('b1');
      await w.outcome(
        w
          .disk('b1')
          .diskOf(process)
          .replaceFile('data/mark', mark ?? new Uint8Array()),
      );
      await expect(directory()).rejects.toMatchObject({
        code: 'corrupt',
        message: expect.stringMatching(/has 4 writes, and its mark file counts 5/),
      });
    });

    it('that lacks a write in the middle, but has later ones', async () => {
      const { records: store } = await directory();
      const log = await w.outcome(logsOf(store).openShard(SHARD, 7));
      const other = await w.outcome(logsOf(store).openShard('stream:orders/1', 7));
      await w.outcome(log.append(records(1, 'a')));
      const raw = await rows();
      const before = await w.outcome(raw.get(metaKey(1)));
      await w.outcome(log.append(records(1, 'lost')));
      await w.outcome(other.append(records(1, 'x')));
      process.kill();
      w.disk('b1').settle(false);
      process = w.process('b1');
      const damage = await rows();
      await w.outcome(
        damage.write([
          { type: 'put', key: metaKey(1), value: before ?? new Uint8Array() },
          { type: 'delete', key: recordKey(1, 1) },
        ]),
      );
      await expect(directory()).rejects.toMatchObject({ code: 'corrupt' });
    });

    it.each([0, 1, 2])('that lacks record %j', async (offset) => {
      await fill();
      await w.outcome((await rows()).write([{ type: 'delete', key: recordKey(1, offset) }]));
      await expect(directory()).rejects.toMatchObject({
        code: 'corrupt',
        message: expect.stringMatching(/data directory data is damaged/),
      });
    });

    it('and leaves its records as they are', async () => {
      await fill();
      const raw = await rows();
      const key = recordKey(1, 1);
      const value = (await w.outcome(raw.get(key)))!;
      await w.outcome(raw.write([{ type: 'delete', key }]));
      await expect(directory()).rejects.toMatchObject({ code: 'corrupt' });
      await w.outcome((await rows()).write([{ type: 'put', key, value }]));
      const logs = logsOf((await directory()).records);
      for (const shard of [SHARD, 'stream:orders/1'])
        expect(await w.outcome(logs.get(shard)!.read(0, 10))).toHaveLength(3);
    });

    it('whose mark file cannot be read', async () => {
      await fill();
      const disk = w.disk('b1').diskOf(process);
      await w.outcome(disk.replaceFile('data/mark', new Uint8Array(8192).fill(1)));
      await expect(directory()).rejects.toMatchObject({ code: 'corrupt' });
    });

    it('that is gone altogether', async () => {
      await fill();
      const disk = w.disk('b1').diskOf(process);
      const [identity, mark] = await w.outcome(
        Promise.all([disk.readFile('data/broker.json'), disk.readFile('data/mark')]),
      );
      w.disk('b1').wipe();
      await w.outcome(disk.replaceFile('data/broker.json', identity ?? new Uint8Array()));
      await w.outcome(disk.replaceFile('data/mark', mark ?? new Uint8Array()));
      await expect(directory()).rejects.toMatchObject({ code: 'corrupt' });
    });
  });
});
