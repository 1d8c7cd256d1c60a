import { describe, expect, it } from 'vitest';
import { openBrokerDirectory } from '../../../../src/broker/store/data-directory.ts';
import { inspectBrokerDirectory } from '../../../../src/broker/store/inspect.ts';
import { recordKey } from '../../../../src/broker/store/record-codec.ts';
import { EvenkeelError } from '../../../../src/errors.ts';
import { ManualDisk, someRecords } from '../../../support/fakes/manual-disk.ts';
import { outcomeOf } from '../../../support/fakes/scripted-net.ts';
import { VirtualClock } from '../../../support/fakes/virtual-clock.ts';
import { logsOf } from '../../../support/fakes/shard-logs.ts';
import { identityIn } from './identity-in.ts';

const random = { nextUint32: () => 10 };
const open = (disk: ManualDisk) => openBrokerDirectory(disk, 'data', { random, clusterId: 'test', id: 'b1' });
const settle = () => new VirtualClock({ thorough: true }).settle();

async function opened() {
  const disk = new ManualDisk();
  const directory = await open(disk);
  return {
    disk,
    directory,
    identity: await identityIn(directory.identity, random),
    log: await logsOf(directory.records).openShard('s/0', 3),
  };
}

describe('the data directory of a broker', () => {
  it.each([
    [
      'a record is missing',
      (disk: ManualDisk) => disk.store.write([{ type: 'delete', key: recordKey(1, 0) }]),
    ],
    ['its store is empty', async (disk: ManualDisk) => disk.store.rows.clear()],
    [
      'its identity is not valid JSON',
      (disk: ManualDisk) => disk.replaceFile('data/broker.json', Buffer.from('{')),
    ],
  ])('is refused as corrupt, and nothing stays open, if %s', async (_, damage) => {
    const { disk, directory, log } = await opened();
    await log.append(someRecords(1, 1));
    await directory.close();
    await damage(disk);
    await expect(open(disk)).rejects.toMatchObject({ code: 'corrupt' });
    expect(disk.inUse).toEqual([]);
  });

  it('is not called damaged if the disk cannot be read for another reason', async () => {
    const disk = new ManualDisk();
    disk.store.reading.failure = new EvenkeelError('disk_failed', 'too many open files');
    await expect(open(disk)).rejects.toBe(disk.store.reading.failure);
  });

  it('opens if its mark is behind its store, as after a power cut', async () => {
    const { disk, directory, log } = await opened();
    await log.append(someRecords(1, 1));
    await directory.close();
    disk.files.delete('data/mark');
    expect(logsOf((await open(disk)).records).get('s/0')?.end).toBe(1);
  });

  it('stays locked until its mark counts the last write', async () => {
    const { disk, directory, log } = await opened();
    disk.overwriting.block();
    for (let writes = 0; writes < 3; writes++) await log.append(someRecords(1, 1));
    outcomeOf(directory.close());
    await settle();
    expect(disk.inUse).toEqual(['data/lock', 'data/mark']);
    disk.overwriting.release();
    await settle();
    disk.store.rows.clear();
    await expect(open(disk)).rejects.toThrow(/its mark file counts 3/);
  });

  it('takes no more records once its mark cannot be written', async () => {
    const { disk, log } = await opened();
    disk.overwriting.failure = new Error('cannot write');
    await log.append(someRecords(1, 1));
    await settle();
    await expect(log.append(someRecords(1, 1))).rejects.toBe(disk.overwriting.failure);
  });

  it('shows an inspection its identity and where each log with records ends, and is closed again', async () => {
    const { disk, directory, identity, log } = await opened();
    await log.append([...someRecords(2, 1), ...someRecords(1, 4)]);
    await (await logsOf(directory.records).openShard('s/1', 3)).append(someRecords(2, 2));
    await (await logsOf(directory.records).openShard('s/2', 3)).append([]);
    await Promise.all([identity.count(0), identity.join(7)]);
    await directory.close();
    expect(await (await inspectBrokerDirectory(disk, 'data', random))?.check()).toEqual({
      ...{ shards: 3, records: 5, storeId: '0000000a'.repeat(4), starts: 1, lineage: 7 },
      dropped: [],
      logs: [
        { shard: 's/0', resourceRevision: 3, lastEpoch: 4, end: 3 },
        { shard: 's/1', resourceRevision: 3, lastEpoch: 2, end: 2 },
      ],
    });
    expect([disk.inUse, await inspectBrokerDirectory(disk, 'else', random)]).toEqual([[], null]);
  });

  it.each(['join', 'count', 'takeBack', 'renew'] as const)(
    'resolves %s only once its identity is on disk',
    async (change) => {
      const { disk, identity } = await opened();
      disk.replacing.block();
      const done = outcomeOf(identity[change](0));
      await settle();
      expect(done.now).toBe('waiting');
    },
  );

  it('is not opened before the id of a new store is on disk', async () => {
    const disk = new ManualDisk();
    disk.replacing.failure = new Error('no space');
    await expect(open(disk)).rejects.toThrow('no space');
  });

  it('keeps its count if that cannot be written, and counts on afterwards', async () => {
    const { disk, identity } = await opened();
    disk.replacing.failure = new Error('no space');
    await expect(identity.count(0)).rejects.toThrow('no space');
    disk.replacing.failure = null;
    expect(await identity.count(0)).toMatchObject({ starts: 1 });
  });
});
