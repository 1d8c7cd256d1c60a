import { expect, test } from 'vitest';
import { entryKey } from '../../../src/log/keys.ts';
import { diskOf } from '../../raft/support/core-cluster.ts';
import { flush, Gate, outcomeOf } from '../../raft/support/outcome.ts';
import { openTestDirectory } from '../../support/data-directories.ts';
import { MemoryDisk } from '../../support/fakes/memory-disk.ts';
import { storeData, wholeSnapshot, writeTo, type TestWrite } from '../../support/snapshot-data.ts';

const entriesOf = (from: number, ...terms: number[]) =>
  diskOf(terms).entries.map((entry, at) => ({ ...entry, index: from + at }));
const snapshotAt = (index: number, term = 1) => wholeSnapshot(index, term, new Uint8Array());
const stateOf = (term: number, votedFor: string | null, commit = 0) => ({
  hardState: { term, votedFor, commit },
});

async function loaded(disk: MemoryDisk) {
  const { storage } = await openTestDirectory('data', disk);
  return { storage, ...(await storage.load()) };
}

/** A storage in term 1 with a snapshot at 2, and the entries 3 to 5. */
async function written() {
  const disk = new MemoryDisk();
  const { storage } = await loaded(disk);
  await writeTo(storage, { ...stateOf(1, 'n1'), entries: entriesOf(1, 1, 1, 1, 1, 1) });
  await writeTo(storage, { snapshot: snapshotAt(2) });
  await flush();
  disk.calls.length = 0;
  return { disk, storage };
}

test.each<[string, TestWrite, string[]]>([
  ['nothing', {}, []],
  ['an append', { entries: entriesOf(6, 1) }, ['write store', 'write mark']],
  ['a commit index', stateOf(1, 'n1', 4), ['write store', 'write mark']],
  ['a term with the same vote', stateOf(2, 'n1'), ['write store', 'sync mark']],
  ['a new last entry', { entries: entriesOf(5, 2) }, ['sync mark', 'write store', 'write mark']],
  ['a snapshot of its log', { snapshot: snapshotAt(5) }, ['write store', 'write mark']],
  ['the same snapshot', { snapshot: snapshotAt(2) }, ['write store', 'write mark']],
  ['a snapshot of another log', { snapshot: snapshotAt(4, 2) }, ['sync mark', 'write store', 'write mark']],
])('a write of %s syncs the mark only if it must, and in the right order', async (_, write, calls) => {
  const { disk, storage } = await written();
  await writeTo(storage, write);
  expect(disk.calls).toEqual(calls);
});

test('a write without a term does not make the mark forget the term and the vote', async () => {
  const { disk, storage } = await written();
  await storage.close();
  const again = await loaded(disk);
  await writeTo(again.storage, { entries: entriesOf(6, 1) });
  await again.storage.close();
  await disk.store.write([{ type: 'delete', key: Buffer.from('h') }]);
  await expect(loaded(disk)).rejects.toThrow('its term is 0, but it had reached 1');
});

test('a write of the log does not make the mark forget the number of starts', async () => {
  const { disk, storage } = await written();
  await storage.close();
  await disk.store.write([{ type: 'delete', key: Buffer.from('b') }]);
  await expect(loaded(disk)).rejects.toThrow('its boot count is 0, but it had reached 1');
});

test('a write with a new vote ends only when the mark is synced', async () => {
  const { disk, storage } = await written();
  const mark = new Gate();
  mark.close();
  disk.before = (call) => (call === 'sync mark' ? mark.pass() : undefined);
  const outcome = outcomeOf(writeTo(storage, stateOf(2, 'n2')));
  await flush();
  expect(outcome.now).toBe('open');
  await mark.open();
  expect(outcome.now).toBeUndefined();
});

test.each([3, 4, 5])(
  'a store whose truncation at %i has failed still loads, and its mark guards the entries before it',
  async (index) => {
    const { disk, storage } = await written();
    disk.fail('write store');
    await expect(writeTo(storage, { entries: entriesOf(index, 2) })).rejects.toThrow('cannot write store');
    disk.fail('nothing');
    expect((await loaded(disk)).entries).toHaveLength(3);
    await disk.store.write([3, 4, 5].map((each) => ({ type: 'delete', key: entryKey(each) })));
    const outcome = await loaded(disk).then(
      () => 'loaded',
      ({ message }: Error) => message,
    );
    expect(outcome).toContain(index === 3 ? 'loaded' : `had reached ${index - 1}`);
  },
);

test.each<[string, TestWrite, string]>([
  ['an older snapshot', { snapshot: snapshotAt(1) }, 'snapshot 1 is older'],
  ['an entry that the snapshot covers', { entries: entriesOf(2, 1) }, 'cannot append at 2'],
  ['an entry after a gap', { entries: entriesOf(7, 1) }, 'cannot append at 7'],
  [
    'an entry that its own snapshot covers',
    { snapshot: snapshotAt(4), entries: entriesOf(4, 1) },
    'cannot append at 4',
  ],
  [
    'an entry after those that its snapshot removes',
    { snapshot: snapshotAt(4, 2), entries: entriesOf(6, 2) },
    'cannot append at 6',
  ],
])('a write of %s changes nothing, and is the last one', async (_, write, text) => {
  const { disk, storage } = await written();
  await expect(writeTo(storage, write)).rejects.toThrow(text);
  await expect(writeTo(storage, { entries: entriesOf(5, 2) })).rejects.toThrow(text);
  await expect(storeData(storage, wholeSnapshot(5, 1, Uint8Array.of(1)))).rejects.toThrow(text);
  expect(disk.calls).toEqual([]);
});

test('a storage is closed once, unlocked last, and takes no write after that', async () => {
  const { disk, storage } = await written();
  await storage.close();
  await storage.close();
  await expect(writeTo(storage, stateOf(2, null))).rejects.toThrow('after close');
  expect([disk.calls.toSorted(), disk.calls.at(-1)]).toEqual([
    ['close mark', 'close store', 'sync mark', 'unlock'],
    'unlock',
  ]);
});

test.each([
  ['term and vote', Buffer.from('h'), 'checksum of term and vote'],
  ['the number of starts', Buffer.from('b'), 'checksum of the boot count'],
  ['the first entry', entryKey(3), 'checksum of entry 3'],
])('a start refuses a store that has other bytes in place of %s', async (_, key, text) => {
  const { disk } = await written();
  const entry = (await disk.store.get(entryKey(4))) ?? new Uint8Array();
  await disk.store.write([{ type: 'put', key, value: key.length > 1 ? entry : entry.subarray(1) }]);
  await expect(loaded(disk)).rejects.toMatchObject({
    code: 'corrupt',
    message: expect.stringContaining(text),
  });
});

test.each<[string, TestWrite, number[]]>([
  [
    'a snapshot of its log, and the next entry',
    { snapshot: snapshotAt(4), entries: entriesOf(6, 1) },
    [5, 6],
  ],
  [
    'a snapshot right behind its log, and the next entry',
    { snapshot: snapshotAt(6), entries: entriesOf(7, 1) },
    [7],
  ],
  ['a snapshot of another log', { snapshot: snapshotAt(3, 2) }, []],
  ['a shorter end', { entries: entriesOf(3, 2) }, [3]],
])('after a write of %s, a start finds exactly the entries that are left', async (_, write, indexes) => {
  const { disk, storage } = await written();
  await writeTo(storage, write);
  await storage.close();
  expect((await loaded(disk)).entries.map(({ index }) => index)).toEqual(indexes);
  expect(disk.letters.replaceAll(/[^e]/g, '')).toHaveLength(indexes.length);
});
