import { expect, test } from 'vitest';
import { inspectDataDirectory } from '../../../src/log/index.ts';
import { chunkKey } from '../../../src/log/keys.ts';
import { encodeChunk } from '../../../src/log/records.ts';
import { diskOf } from '../../raft/support/core-cluster.ts';
import { SeededRandom } from '../../raft/support/random.ts';
import { openTestDirectory } from '../../support/data-directories.ts';
import { MemoryDisk } from '../../support/fakes/memory-disk.ts';
import { wholeSnapshot, writeTo } from '../../support/snapshot-data.ts';

const inspect = (disk: MemoryDisk) =>
  inspectDataDirectory({ disk, directory: 'data', random: new SeededRandom(1) });

async function member(): Promise<MemoryDisk> {
  const disk = new MemoryDisk();
  const { storage } = await openTestDirectory('data', disk);
  await storage.load();
  await writeTo(storage, {
    hardState: { term: 4, votedFor: 'n2', commit: 2 },
    entries: diskOf([1, 1, 1, 1, 1]).entries,
  });
  await writeTo(storage, { snapshot: wholeSnapshot(2, 1, new Uint8Array(7)) }, 4);
  await storage.close();
  return disk;
}

test('an inspection tells what a directory has, without counting itself as a start', async () => {
  const content = await (await inspect(await member()))?.check();
  expect(content).toEqual({
    starts: 1,
    term: 4,
    votedFor: 'n2',
    snapshot: { index: 2, bytes: 7 },
    entries: 3,
    lastIndex: 5,
  });
});

test('an inspection does not make an empty directory that of a member', async () => {
  const disk = new MemoryDisk();
  expect([await inspect(disk), disk.calls]).toEqual([null, []]);
});

test('an inspection finds a sound chunk of another snapshot, and unlocks the directory', async () => {
  const disk = await member();
  await disk.store.write([
    { type: 'put', key: chunkKey(1, 4), value: encodeChunk(1, 4, Uint8Array.of(1, 2, 3)) },
  ]);
  disk.calls.length = 0;
  await expect((await inspect(disk))?.check()).rejects.toThrow('the checksum of the snapshot at 2 is wrong');
  expect(disk.calls.at(-1)).toBe('unlock');
});

test('an inspection of a member that has stored nothing finds an empty log', async () => {
  const disk = new MemoryDisk();
  await openTestDirectory('data', disk);
  expect(await (await inspect(disk))?.check()).toMatchObject({ snapshot: null, entries: 0, lastIndex: 0 });
});
