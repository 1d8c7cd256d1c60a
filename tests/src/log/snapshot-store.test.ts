import { expect, test } from 'vitest';
import type { Snapshot } from '../../../raft/index.ts';
import { SnapshotStore } from '../../../src/log/snapshot-store.ts';
import { Gate } from '../../raft/support/outcome.ts';
import { MemoryDisk } from '../../support/fakes/memory-disk.ts';
import { wholeSnapshot, type WholeSnapshot } from '../../support/snapshot-data.ts';

/** Three chunks, of which the last is shorter. */
const at = (index: number, bytes = 5): WholeSnapshot =>
  wholeSnapshot(index, 1, new Uint8Array(bytes).fill(index));

/** In `disk.letters`, p is the current snapshot, r the one being received, and s a chunk. */
async function started(disk = new MemoryDisk()) {
  const store = new SnapshotStore({ store: disk.store, damaged: (what) => new Error(what) });
  const current = await store.load();
  const fill = async (how: 'create' | 'receive', snapshot: WholeSnapshot, bytes = snapshot.bytes) => {
    const writer = how === 'create' ? store.create(snapshot.meta) : await store.receive(snapshot);
    while (writer.offset < bytes)
      await writer.append(snapshot.data.subarray(writer.offset, writer.offset + 2));
    if (bytes === snapshot.bytes) await writer.finish();
    return writer;
  };
  const replace = (snapshot: Snapshot | null, ...pinned: Snapshot[]) =>
    disk.store.write(store.replace(snapshot, pinned));
  return { disk, store, current, fill, replace };
}

test('only offsets at which a chunk begins can be read', async () => {
  const { store, fill } = await started();
  await fill('create', at(3, 4));
  const chunks = await Promise.all([0, 1, 2, 4, 6].map((offset) => store.readChunk(at(3, 4), offset)));
  expect(chunks.map((chunk) => chunk?.length ?? null)).toEqual([2, null, 2, null, null]);
});

test('a chunk that is deleted while it is read is missing, not damaged', async () => {
  const { disk, store, fill, replace } = await started();
  for (const index of [3, 4]) await fill('create', at(index));
  const reads = new Gate();
  reads.close();
  disk.before = (call) => (call === 'get' ? reads.pass() : undefined);
  const chunk = store.readChunk(at(3), 0);
  await replace(at(4));
  await reads.open();
  expect(await chunk).toBeNull();
});

test('an earlier snapshot is deleted once, by the first write that does not pin it, and a newer one stays', async () => {
  const { disk, store, fill, replace } = await started();
  for (const index of [3, 4, 5]) await fill('create', at(index));
  await replace(at(4), at(3));
  expect(disk.letters).toBe('psssssssss');
  await replace(null);
  expect([disk.letters, store.replace(null, [])]).toEqual(['pssssss', []]);
});

test('a second copy of the current snapshot is deleted', async () => {
  const { disk, fill, replace } = await started();
  for (const how of ['create', 'receive'] as const) await fill(how, at(3));
  await replace(at(3));
  expect(disk.letters).toBe('psss');
});

test('a received snapshot that becomes current leaves no transfer behind', async () => {
  const { disk, store, fill, replace } = await started();
  await fill('receive', at(3));
  await replace(at(3));
  expect([disk.letters, store.replace(null, [])]).toEqual(['psss', []]);
});

test('a transfer that another one replaces, or that is given up, leaves no row behind', async () => {
  const { disk, store, fill } = await started();
  await fill('receive', at(3), 4);
  const writer = await fill('receive', at(4), 2);
  expect(disk.letters).toBe('rs');
  await writer.discard();
  expect([disk.letters, (await store.receive(at(4))).offset]).toEqual(['', 0]);
});

test("giving up a member's own snapshot does not touch a transfer", async () => {
  const { disk, store, fill } = await started();
  await fill('receive', at(9), 2);
  await (await fill('create', at(3))).discard();
  expect([disk.letters, (await store.receive(at(9))).offset]).toEqual(['rs', 2]);
});

test('a start deletes all chunks that nothing names, however many, and keeps a transfer that began before the current snapshot', async () => {
  const { disk, fill, replace } = await started();
  await fill('create', at(1, 20));
  await fill('receive', at(9), 2);
  await fill('create', at(2, 20), 18);
  await fill('create', at(3));
  await replace(at(3), at(1, 20));
  const again = await started(disk);
  expect([disk.letters, again.current?.meta.index]).toEqual(['prssss', 3]);
  for (const index of [4, 5]) await again.fill('create', at(index));
  expect(disk.letters, 'new snapshots overwrite neither').toBe('prssssssssss');
});

test.each(['p', 'r'])('a start refuses a damaged record of a snapshot (%s)', async (letter) => {
  const disk = new MemoryDisk();
  await disk.store.write([{ type: 'put', key: Buffer.from(letter), value: new Uint8Array(100) }]);
  await expect(started(disk)).rejects.toThrow("the checksum of a snapshot's record is wrong");
});

test('after a start, the current snapshot still ends a transfer that it has passed', async () => {
  const first = await started();
  await first.fill('create', at(5));
  await first.replace(at(5));
  const { disk, fill, replace } = await started(first.disk);
  await fill('receive', at(4), 2);
  await replace(null);
  expect(disk.letters).toBe('psss');
});
