import { join } from 'node:path';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { type Entry, type StorageWrite } from '../../../raft/index.ts';
import { createLevelDisk } from '../../../src/platform/disk/leveldb-disk.ts';
import type { Disk } from '../../../src/platform/disk/disk.ts';
import { describeStorage } from '../../raft/storage-conformance.ts';
import { chunkKey } from '../../../src/log/keys.ts';
import { openTestDirectory, temporaryDirectory } from '../../support/data-directories.ts';
import { readData, wholeSnapshot, writeTo, type TestWrite } from '../../support/snapshot-data.ts';

describeStorage('LogStorage on LevelDB', async () => {
  const directory = await temporaryDirectory();
  return {
    open: async () => (await openTestDirectory(directory.path)).storage,
    cleanUp: directory.remove,
  };
});

let directory: { path: string; remove: () => Promise<void> };
beforeEach(async () => {
  directory = await temporaryDirectory();
});
afterEach(() => directory.remove());

function batch(part: Partial<Omit<StorageWrite, 'snapshot'>>): StorageWrite & { snapshot: null } {
  return { hardState: null, entries: [], snapshot: null, pinned: [], ...part };
}

function run(from: number, to: number, term: number): Entry[] {
  return Array.from({ length: to - from + 1 }, (_, at) => ({
    index: from + at,
    term,
    kind: 'command',
    data: new TextEncoder().encode(`entry ${from + at} of term ${term}`),
  }));
}

/** Opens the store of the closed directory directly, without the storage. */
async function tamper(
  change: (store: Awaited<ReturnType<Disk['openStore']>>) => Promise<void>,
): Promise<void> {
  const store = await createLevelDisk().openStore(join(directory.path, 'store'), { createIfMissing: false });
  await change(store);
  await store.close();
}

/** The keys of all chunks of snapshots. */
async function chunks(): Promise<Buffer[]> {
  const keys: Buffer[] = [];
  await tamper(async (store) => {
    const rows = await store.range({ gte: key('s'), lt: key('t'), limit: 100 });
    keys.push(...rows.map(([at]) => Buffer.from(at)));
  });
  return keys;
}

async function chunkAt(offset: number): Promise<Uint8Array | null> {
  let found: Uint8Array | null = null;
  await tamper(async (store) => void (found = await store.get(chunkKey(1, offset))));
  return found;
}

function key(letter: string, index?: number): Uint8Array {
  const bytes = Buffer.alloc(index === undefined ? 1 : 9);
  bytes.write(letter);
  if (index !== undefined) bytes.writeBigUInt64BE(BigInt(index), 1);
  return bytes;
}

async function written(...writes: TestWrite[]): Promise<void> {
  const { storage } = await openTestDirectory(directory.path);
  await storage.load();
  for (const each of writes) await writeTo(storage, each, 4);
  await storage.close();
}

async function loading(): Promise<unknown> {
  const { storage } = await openTestDirectory(directory.path);
  try {
    return await storage.load();
  } finally {
    await storage.close();
  }
}

const state = {
  hardState: { term: 3, votedFor: 'n2', commit: 2 },
  entries: run(1, 9, 3),
};

test.each([2_000, 2_001])('a log of %i entries is loaded whole, a page at a time', async (count) => {
  await written(batch({ entries: run(1, count, 3) }));
  const { entries } = (await loading()) as { entries: readonly Entry[] };
  expect(entries.map(({ index }) => index)).toEqual(Array.from({ length: count }, (_, at) => at + 1));
});

test('load notices a missing entry in the middle', async () => {
  await written(state);
  await tamper((store) => store.write([{ type: 'delete', key: key('e', 5) }]));
  await expect(loading()).rejects.toMatchObject({
    code: 'corrupt',
    message: expect.stringMatching(/entry 5 is missing.*must not run on it/s),
  });
});

test('load notices an entry of another log at any index, although its own checksum is right', async () => {
  const other = batch({
    hardState: { term: 3, votedFor: 'n2', commit: 2 },
    entries: run(1, 9, 3).map((entry) => ({
      ...entry,
      data: new TextEncoder().encode(`other ${entry.index}`),
    })),
  });
  await written(other);
  const theirs: (Uint8Array | null)[] = [];
  await tamper(async (store) => {
    for (let index = 1; index <= 9; index++) theirs.push(await store.get(key('e', index)));
  });
  for (let index = 1; index <= 9; index++) {
    await directory.remove();
    directory = await temporaryDirectory();
    await written(state);
    const value = theirs[index - 1];
    if (value === null || value === undefined) throw new Error(`entry ${index} was written`);
    await tamper((store) => store.write([{ type: 'put', key: key('e', index), value }]));
    await expect(loading(), `entry ${index}`).rejects.toMatchObject({ code: 'corrupt' });
  }
});

test('a new snapshot deletes the chunks of the previous one', async () => {
  const snapshots = [2, 4, 6].map((index) => ({
    snapshot: wholeSnapshot(index, 3, new Uint8Array(5).fill(index)),
  }));
  await written({ entries: run(1, 9, 3) }, ...snapshots);
  expect(await chunks()).toHaveLength(2);
});

test('the next start deletes the chunks of snapshots that a crash left unfinished, and keeps a transfer', async () => {
  const { storage } = await openTestDirectory(directory.path);
  await storage.load();
  await writeTo(storage, { snapshot: wholeSnapshot(2, 3, Uint8Array.of(2)) });
  const sent = wholeSnapshot(30, 3, Uint8Array.of(1, 2, 3));
  for (const writer of [
    await storage.createSnapshot({ ...sent.meta, index: 5 }),
    await storage.receiveSnapshot(sent),
    await storage.createSnapshot({ ...sent.meta, index: 7 }),
  ]) {
    await writer.append(sent.data.subarray(0, 2));
  }
  await storage.close();
  expect(await chunks()).toEqual([1, 2, 3, 4].map((id) => chunkKey(id, 0)));
  await loading();
  expect(await chunks()).toEqual([1, 3].map((id) => chunkKey(id, 0)));
});

test.each([
  ['the next write', 0],
  ['the next start, if a chunk came after that write,', 1],
])('%s deletes a transfer that the log has passed', async (_, late) => {
  const { storage } = await openTestDirectory(directory.path);
  await storage.load();
  const writer = await storage.receiveSnapshot(wholeSnapshot(5, 3, Uint8Array.of(1, 2)));
  await writer.append(Uint8Array.of(1));
  await writeTo(storage, { snapshot: wholeSnapshot(5, 3, Uint8Array.of(9)) });
  if (late > 0) await writer.append(Uint8Array.of(2));
  await storage.close();
  if (late > 0) await loading();
  expect(await chunks()).toEqual([chunkKey(2, 0)]);
});

test('hazard 24: a chunk that is missing or damaged is never returned', async () => {
  const snapshot = wholeSnapshot(2, 3, Uint8Array.of(1, 2, 3, 4, 5, 6));
  await written({ snapshot });
  const flipped = Buffer.from((await chunkAt(4)) ?? []);
  flipped[flipped.length - 1] = 0;
  for (const change of [
    { type: 'put', key: chunkKey(1, 4), value: flipped },
    { type: 'delete', key: chunkKey(1, 4) },
  ] as const) {
    await tamper((store) => store.write([change]));
    const { storage } = await openTestDirectory(directory.path);
    await storage.load();
    await expect(readData(storage, snapshot)).rejects.toMatchObject({
      code: 'corrupt',
      message: expect.stringMatching(/snapshot at 2 is damaged at byte 4/),
    });
    await storage.close();
  }
});

test('the mark reveals entries missing from the end', async () => {
  await written(state);
  await tamper((store) => store.write([{ type: 'delete', key: key('e', 9) }]));
  await expect(loading()).rejects.toMatchObject({
    code: 'corrupt',
    message: expect.stringMatching(/log ends at 8, but it had reached 9/),
  });
});

test('the mark reveals a missing vote', async () => {
  await written(state);
  await tamper((store) => store.write([{ type: 'delete', key: key('h') }]));
  await expect(loading()).rejects.toMatchObject({
    code: 'corrupt',
    message: expect.stringMatching(/had reached 3/),
  });
});

test('the mark reveals that an older vote of the same term reappeared', async () => {
  await written(batch({ hardState: { term: 3, votedFor: null, commit: 0 } }));
  const before: Uint8Array[] = [];
  await tamper(async (store) => {
    const value = await store.get(key('h'));
    if (value !== null) before.push(value);
  });
  await written(batch({ hardState: { term: 3, votedFor: 'n3', commit: 0 } }));
  await tamper((store) => store.write(before.map((value) => ({ type: 'put', key: key('h'), value }))));
  await expect(loading()).rejects.toMatchObject({
    message: expect.stringMatching(/vote for n3 in term 3 is missing/),
  });
});

test('load notices an overwritten entry that reappeared', async () => {
  await written(batch({ entries: run(1, 9, 1) }));
  const old: { index: number; value: Uint8Array }[] = [];
  await tamper(async (store) => {
    for (const index of [5, 8, 9]) {
      const value = await store.get(key('e', index));
      if (value !== null) old.push({ index, value });
    }
  });
  await written(batch({ hardState: { term: 2, votedFor: null, commit: 0 }, entries: run(4, 7, 2) }));
  const putBack = (...indexes: number[]) =>
    tamper((store) =>
      store.write(
        old
          .filter(({ index }) => indexes.includes(index))
          .map(({ index, value }) => ({ type: 'put', key: key('e', index), value })),
      ),
    );
  await putBack(8, 9);
  await expect(loading()).rejects.toMatchObject({
    message: expect.stringMatching(/entry 8 does not follow/),
  });
  await tamper((store) => store.write([8, 9].map((index) => ({ type: 'delete', key: key('e', index) }))));
  await loading();
  await putBack(5);
  await expect(loading()).rejects.toMatchObject({
    message: expect.stringMatching(/entry 5 does not follow/),
  });
});

test('the mark reveals that the last entry is an older one', async () => {
  await written(batch({ entries: run(1, 9, 1) }));
  let old: Uint8Array | null = null;
  await tamper(async (store) => {
    old = await store.get(key('e', 9));
  });
  await written(batch({ entries: run(9, 9, 2) }));
  await tamper((store) => store.write([{ type: 'put', key: key('e', 9), value: old ?? new Uint8Array() }]));
  await expect(loading()).rejects.toMatchObject({ message: expect.stringMatching(/entry 9 differs/) });
});

test('the only entry of a log, which links to none, replaced by another of its term is noticed', async () => {
  const only = (text: string): TestWrite => {
    const data = new TextEncoder().encode(text);
    return batch({ entries: run(1, 1, 1).map((entry) => ({ ...entry, data })) });
  };
  await written(only('of another life'));
  const found: Uint8Array[] = [];
  await tamper(async (store) => void found.push((await store.get(key('e', 1))) ?? new Uint8Array()));
  await directory.remove();
  directory = await temporaryDirectory();
  await written(only('of this life'));
  await tamper((store) => store.write(found.map((value) => ({ type: 'put', key: key('e', 1), value }))));
  await expect(loading()).rejects.toMatchObject({ message: expect.stringMatching(/entry 1 differs/) });
});

test('load refuses a damaged mark but accepts one torn slot', async () => {
  await written(state);
  const disk = createLevelDisk();
  const path = join(directory.path, 'mark');
  const mark = Buffer.from((await disk.readFile(path)) ?? []);
  mark.fill(0xff, 0, 200);
  await disk.replaceFile(path, mark);
  await loading();
  await disk.replaceFile(path, new Uint8Array(8192));
  await expect(openTestDirectory(directory.path)).rejects.toMatchObject({ code: 'corrupt' });
  await expect(openTestDirectory(directory.path)).rejects.toMatchObject({ code: 'corrupt' });
});

test('a truncation lowers the mark first', async () => {
  await written(batch({ entries: run(1, 9, 1) }), batch({ entries: run(4, 5, 2) }));
  await loading();
  await written(batch({ entries: run(6, 7, 2) }));
  await loading();
});

test('hazard 31: after its first failed write the storage refuses every other', async () => {
  const real = createLevelDisk();
  let failNext = false;
  const disk: Disk = {
    ...real,
    openStore: async (...args) => {
      const store = await real.openStore(...args);
      return {
        get: (at) => store.get(at),
        range: (options) => store.range(options),
        close: () => store.close(),
        write: (operations) => {
          if (!failNext) return store.write(operations);
          failNext = false;
          return Promise.reject(new Error('input/output error'));
        },
      };
    },
  };
  const { storage } = await openTestDirectory(directory.path, disk);
  await storage.load();
  await storage.write(batch({ entries: run(1, 2, 1) }));
  failNext = true;
  await expect(storage.write(batch({ entries: run(3, 3, 1) }))).rejects.toThrow('input/output error');
  await expect(storage.write(batch({ entries: run(3, 3, 1) }))).rejects.toThrow('input/output error');
  await storage.close();
  const again = await openTestDirectory(directory.path, disk);
  expect((await again.storage.load()).entries).toHaveLength(2);
  const writer = await again.storage.createSnapshot(wholeSnapshot(2, 1, Uint8Array.of(1)).meta);
  failNext = true;
  const chunk = writer.append(Uint8Array.of(1));
  const beside = again.storage.write(batch({ entries: run(3, 3, 1) }));
  await Promise.all([
    expect(chunk, 'a chunk counts as any other write').rejects.toThrow('input/output error'),
    expect(beside, 'LevelDB may lose it').rejects.toThrow('input/output error'),
  ]);
  await again.storage.close();
});

test('the mark is synced with a vote, also with one in a term that is known', async () => {
  const real = createLevelDisk();
  let isSynced = false;
  const disk: Disk = {
    ...real,
    openFixedFile: async (...args) => {
      const file = await real.openFixedFile(...args);
      return {
        read: () => file.read(),
        close: () => file.close(),
        writeAt: (offset, data, options) => {
          isSynced = options.sync;
          return file.writeAt(offset, data, options);
        },
      };
    },
  };
  const { storage } = await openTestDirectory(directory.path, disk);
  await storage.load();
  for (const votedFor of [null, 'n2']) {
    await storage.write(batch({ entries: run(1, 1, 1) }));
    isSynced = false;
    await storage.write(batch({ hardState: { term: 3, votedFor, commit: 0 } }));
    expect(isSynced).toBe(true);
  }
  await storage.close();
});

test('a storage whose mark cannot be written refuses further writes', async () => {
  const real = createLevelDisk();
  let broken = false;
  const disk: Disk = {
    ...real,
    openFixedFile: async (...args) => {
      const file = await real.openFixedFile(...args);
      return {
        read: () => file.read(),
        close: () => file.close(),
        writeAt: (offset, data, options) =>
          broken ? Promise.reject(new Error('input/output error')) : file.writeAt(offset, data, options),
      };
    },
  };
  const { storage } = await openTestDirectory(directory.path, disk);
  await storage.load();
  broken = true;
  await storage.write(batch({ entries: run(1, 1, 1) }));
  // A write does not wait for its mark.
  await new Promise(setImmediate);
  await expect(storage.write(batch({ entries: run(2, 2, 1) }))).rejects.toThrow('input/output error');
  await storage.close();
});

test('a storage that cannot be closed says so, and unlocks its directory', async () => {
  const real = createLevelDisk();
  const disk: Disk = {
    ...real,
    openFixedFile: async (...args) => {
      const file = await real.openFixedFile(...args);
      const close = async (): Promise<void> => {
        await file.close();
        throw new Error('input/output error');
      };
      return { read: () => file.read(), writeAt: (...write) => file.writeAt(...write), close };
    },
  };
  const { storage } = await openTestDirectory(directory.path, disk);
  await storage.load();
  await expect(storage.close()).rejects.toThrow('input/output error');
  await written(state);
});

test('the storage throws on a gap, a snapshot without data and overlapping writes', async () => {
  const misuses: StorageWrite[] = [
    batch({ entries: run(3, 3, 1) }),
    batch({ entries: [...run(1, 1, 1), ...run(3, 3, 1)] }),
    { ...batch({}), snapshot: wholeSnapshot(1, 1, Uint8Array.of(1)) },
  ];
  for (const misuse of misuses) {
    const { storage } = await openTestDirectory(directory.path);
    await storage.load();
    await expect(storage.write(misuse)).rejects.toThrow();
    await storage.close();
  }
  const { storage } = await openTestDirectory(directory.path);
  await expect(storage.write(batch(state))).rejects.toThrow(/before load/);
  await storage.load();
  const first = storage.write(batch(state));
  await expect(storage.write(batch(state))).rejects.toThrow(/overlap/);
  await first;
  await storage.close();
});
