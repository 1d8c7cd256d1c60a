import { afterEach, beforeEach, expect, test } from 'vitest';
import { join } from 'node:path';
import type { Entry } from '../../../raft/index.ts';
import { createLevelDisk } from '../../../src/platform/disk/leveldb-disk.ts';
import { CoveredEntries } from '../../../src/log/covered-entries.ts';
import { ENTRIES_END, entryKey, readEntryIndex } from '../../../src/log/keys.ts';
import { openTestDirectory, temporaryDirectory } from '../../support/data-directories.ts';
import { MemoryDisk } from '../../support/fakes/memory-disk.ts';
import { wholeSnapshot, writeTo, type TestWrite } from '../../support/snapshot-data.ts';

let directory: { path: string; remove: () => Promise<void> };
beforeEach(async () => {
  directory = await temporaryDirectory();
});
afterEach(() => directory.remove());

function run(from: number, to: number, term = 1): Entry[] {
  return Array.from({ length: to - from + 1 }, (_, at) => ({
    index: from + at,
    term,
    kind: 'command',
    data: Uint8Array.of(at & 255),
  }));
}

function snapshotAt(index: number, term = 1): TestWrite {
  return { snapshot: wholeSnapshot(index, term, Uint8Array.of(1)) };
}

/** The lowest and highest stored entry and their number, read after the storage is closed. */
async function stored(): Promise<{ first: number; last: number; count: number }> {
  const store = await createLevelDisk().openStore(join(directory.path, 'store'), { createIfMissing: false });
  const rows = await store.range({ gte: entryKey(0), lt: ENTRIES_END, limit: 100_000 });
  await store.close();
  const indexes = rows.map(([key]) => readEntryIndex(key));
  return { first: indexes[0] ?? 0, last: indexes.at(-1) ?? 0, count: indexes.length };
}

async function session(...writes: TestWrite[]): Promise<readonly Entry[]> {
  const { storage } = await openTestDirectory(directory.path);
  const { entries } = await storage.load();
  for (const each of writes) await writeTo(storage, each);
  await storage.close();
  return entries;
}

test('each write deletes a thousand entries that a snapshot covers, also after a restart', async () => {
  await session({ entries: run(1, 3_000) }, snapshotAt(2_500));
  expect(await stored()).toEqual({ first: 1_001, last: 3_000, count: 2_000 });
  const entries = await session({ entries: run(3_001, 3_001) });
  expect(entries.map(({ index }) => index)).toEqual(run(2_501, 3_000).map(({ index }) => index));
  expect(await stored()).toEqual({ first: 2_001, last: 3_001, count: 1_001 });
  await session({ entries: run(3_002, 3_002) });
  expect(await stored()).toEqual({ first: 2_501, last: 3_002, count: 502 });
});

test('covered entries are deleted twice as fast as new ones arrive', async () => {
  await session({ entries: run(1, 5_000) }, snapshotAt(5_000));
  expect((await stored()).first).toBe(1_001);
  await session({ entries: run(5_001, 6_500) });
  expect((await stored()).first).toBe(4_001);
});

test('a snapshot deletes later entries of another log at once, and the entries it covers gradually', async () => {
  await session({ entries: run(1, 3_000) }, snapshotAt(2_500, 2));
  expect(await stored()).toEqual({ first: 1_001, last: 2_500, count: 1_500 });
  expect(await session({ entries: run(2_501, 2_502, 2) })).toEqual([]);
  expect(await session()).toEqual(run(2_501, 2_502, 2));
});

test.each([
  [[5], [5]],
  [[], []],
])(
  'after a start with the covered entries %j, exactly those are deleted, and later ones once a snapshot covers them',
  async (left, deleted) => {
    const { store } = new MemoryDisk();
    await store.write(
      [...left, 6].map((index) => ({ type: 'put', key: entryKey(index), value: new Uint8Array() })),
    );
    const covered = new CoveredEntries();
    await covered.load(store, 5);
    const take = (base: number): number[] =>
      covered.takeDeletions(base, 0).map(({ key }) => readEntryIndex(key));
    expect([take(5), take(5), take(6)]).toEqual([deleted, [], [6]]);
  },
);
