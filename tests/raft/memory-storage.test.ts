import { expect, test } from 'vitest';
import { MemoryStorage, RaftInvariantError } from '../../raft/index.ts';
import { wholeSnapshot, writeTo } from '../support/snapshot-data.ts';
import { describeStorage } from './storage-conformance.ts';

describeStorage('MemoryStorage', () => {
  const storage = new MemoryStorage();
  return Promise.resolve({ open: () => Promise.resolve(storage), cleanUp: () => Promise.resolve() });
});

test('a gap, a write before load and a write after close throw an invariant error', async () => {
  const storage = new MemoryStorage();
  const write = (index: number) =>
    storage.write({
      hardState: null,
      entries: [{ index, term: 1, kind: 'command', data: new Uint8Array(1) }],
      snapshot: null,
      pinned: [],
    });
  await expect(write(1)).rejects.toThrow(RaftInvariantError);
  await storage.load();
  await expect(write(2)).rejects.toThrow(/append at 2/);
  await storage.close();
  await expect(write(1)).rejects.toThrow(/before load or after close/);
});

test('a storage in memory refuses an older snapshot, an entry that its snapshot covers, and snapshots once it is closed', async () => {
  const storage = new MemoryStorage();
  await storage.load();
  const [older, snapshot] = [wholeSnapshot(4, 1, Uint8Array.of(1)), wholeSnapshot(5, 1, Uint8Array.of(1))];
  await writeTo(storage, { snapshot });
  await expect(writeTo(storage, { snapshot: older })).rejects.toThrow('snapshot 4 is older');
  const entries = [{ index: 5, term: 1, kind: 'noop', data: new Uint8Array() }] as const;
  await expect(writeTo(storage, { entries })).rejects.toThrow('cannot append at 5');
  await storage.close();
  const calls = [
    storage.createSnapshot(snapshot.meta),
    storage.receiveSnapshot(snapshot),
    storage.readChunk(snapshot, 0),
  ];
  expect((await Promise.allSettled(calls)).map(({ status }) => status)).toEqual(calls.map(() => 'rejected'));
});
