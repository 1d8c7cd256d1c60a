import { describe, expect, it } from 'vitest';
import { DirectoryStorage } from '../../../../../src/broker/store/directory-storage.ts';
import { storageChecks, type LogStorage, type StorageCheckOptions } from '../../../../../src/client/index.ts';
import { ManualDisk } from '../../../../support/fakes/manual-disk.ts';
import { MemoryStorage } from '../../../../support/fakes/memory-storage.ts';
import { VirtualClock } from '../../../../support/fakes/virtual-clock.ts';
import { QUIET } from '../../../../support/worlds/broker-world.ts';

function reference() {
  const owner = { id: 'b1', clusterId: 'test', random: { nextUint32: () => 1 } };
  const options = {
    ...owner,
    disk: new ManualDisk(),
    dataDir: 'data',
    clock: new VirtualClock(),
    log: QUIET,
  };
  return () => new DirectoryStorage(options);
}

function inMemory(change: (log: LogStorage) => Partial<LogStorage> = () => ({})) {
  const storage = new MemoryStorage();
  const create = storage.create.bind(storage);
  storage.create = async (id) => {
    const log = await create(id);
    return { ...log, ...change(log) };
  };
  return () => storage;
}

async function failed(options: StorageCheckOptions): Promise<string[]> {
  const names: string[] = [];
  for (const { name, run } of storageChecks(options)) await run().catch(() => names.push(name));
  return names;
}

describe('the storage of the reference broker', () => {
  it.each(storageChecks({ prepare: reference }))('$name', ({ run }) =>
    expect(run()).resolves.toBeUndefined(),
  );
});

describe('the checks of a storage', () => {
  it('pass a storage with only the required methods, and one that keeps nothing', async () => {
    expect(await failed({ prepare: () => inMemory() })).toEqual([]);
    expect(await failed({ prepare: () => () => new MemoryStorage(), durable: false })).toEqual([]);
  });

  it('fail a storage that can be opened twice', async () => {
    const prepare = () => {
      const storage = Object.assign(new MemoryStorage(), { close() {} });
      return () => storage;
    };
    expect(await failed({ prepare })).toEqual(['a storage that is open cannot be opened a second time']);
  });

  it('pass a storage that lists dropped logs, but cannot restore them', async () => {
    const prepare = () => {
      const storage = Object.assign(new MemoryStorage(), {
        dropped: [{ shard: 's/0', resourceRevision: 1 }],
      });
      return () => storage;
    };
    expect(await failed({ prepare })).toEqual([]);
  });

  it.each<[string, (log: LogStorage) => Partial<LogStorage>]>([
    ['a restart finds every log', () => ({ sync() {} })],
    ['dropped logs do not return', () => ({ drop() {} })],
    ['an append continues where a truncation', (log) => ({ truncate: (end) => log.truncate(end + 1) })],
    [
      'a read returns the records of a range',
      (log) => ({ read: (from, count) => log.read(from, count + 1) }),
    ],
  ])('fail a wrong storage at "%s"', async (name, change) => {
    expect((await failed({ prepare: () => inMemory(change) })).join()).toContain(name);
  });
});
