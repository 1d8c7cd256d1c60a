import { expect, test } from 'vitest';
import type { Disk, FixedFile } from '../../../src/platform/disk/disk.ts';
import { Mark, missingFrom, type MarkValue } from '../../../src/log/mark.ts';
import { flush, Gate } from '../../raft/support/outcome.ts';
import { MemoryDisk } from '../../support/fakes/memory-disk.ts';

/** A file that records which of its writes were synced. */
function fakeFile(): { disk: Disk; writes: boolean[] } {
  const writes: boolean[] = [];
  const file: FixedFile = {
    read: async () => new Uint8Array(8_192),
    writeAt: async (_offset, _data, { sync }) => void writes.push(sync),
    close: async () => {},
  };
  return { disk: { openFixedFile: async () => file } as unknown as Disk, writes };
}

const at = (lastIndex: number): MarkValue => ({
  ...{ boot: 1, term: 1, votedFor: null },
  ...{ lastIndex, lastTerm: 1, lastCrc: lastIndex },
});

async function turn(): Promise<void> {
  await new Promise<void>((resolve) => void setImmediate(resolve));
}

test('the mark syncs one of 256 raises, so that a power cut loses no more than those', async () => {
  const { disk, writes } = fakeFile();
  const mark = await Mark.open(disk, 'mark', true);
  if (mark === null) throw new Error('a fresh file holds a mark');
  for (let index = 1; index <= 600; index++) {
    mark.raise(at(index));
    await turn();
  }
  expect(writes).toHaveLength(600);
  expect(writes.flatMap((synced, n) => (synced ? [n + 1] : []))).toEqual([256, 512]);
});

test('closing a raised mark syncs it', async () => {
  const { disk, writes } = fakeFile();
  const mark = await Mark.open(disk, 'mark', true);
  mark?.raise(at(1));
  await turn();
  await mark?.close();
  expect(writes).toEqual([false, true]);
});

async function opened(disk = new MemoryDisk()) {
  const mark = await Mark.open(disk, 'mark', true);
  if (mark === null) throw new Error('a fresh file has a mark');
  const stored = async () => (await Mark.open(disk, 'mark', false))?.value;
  const gate = new Gate();
  disk.before = () => gate.pass();
  return { disk, mark, stored, gate };
}

test('the newest mark is found after every restart, and the one before it if its write was torn', async () => {
  const disk = new MemoryDisk();
  const valueOf = (n: number): MarkValue => ({
    boot: n,
    term: 2 ** 33 + n,
    votedFor: 'é'.repeat(64),
    lastIndex: 2 ** 40 + n,
    lastTerm: 10 + n,
    lastCrc: 2 ** 32 - n,
  });
  for (const n of [1, 2, 3, 4]) {
    const { mark, stored } = await opened(disk);
    await mark.set(valueOf(n));
    expect(await stored()).toEqual(valueOf(n));
  }
  disk.files.get('mark')?.fill(7, 20, 4_096);
  expect((await opened(disk)).mark.value).toEqual(valueOf(3));
});

test('raises during a write of the mark become one write of the last value', async () => {
  const { disk, mark, stored, gate } = await opened();
  gate.close();
  for (const index of [1, 2, 3]) mark.raise(at(index));
  expect([mark.value, disk.calls]).toEqual([at(3), ['write mark']]);
  await gate.open();
  expect([await stored(), disk.calls]).toEqual([at(3), ['write mark', 'write mark']]);
});

test('lowering the mark waits for the write under way, and drops a raise that waits', async () => {
  const { disk, mark, stored, gate } = await opened();
  gate.close();
  for (const index of [8, 9]) mark.raise(at(index));
  const lowered = mark.set(at(2));
  await flush();
  expect(disk.calls).toEqual(['write mark']);
  await Promise.all([gate.open(), lowered]);
  await mark.close();
  expect([await stored(), mark.value, disk.calls]).toEqual([
    at(2),
    at(2),
    ['write mark', 'sync mark', 'close mark'],
  ]);
});

test('closing the mark waits for the write under way, and syncs the last value', async () => {
  const { disk, mark, stored, gate } = await opened();
  gate.close();
  for (const index of [8, 9]) mark.raise(at(index));
  const closed = mark.close();
  await flush();
  expect(disk.calls).toEqual(['write mark']);
  await Promise.all([gate.open(), closed]);
  expect([await stored(), disk.calls]).toEqual([at(9), ['write mark', 'sync mark', 'close mark']]);
});

test('a mark is never written again after a failed write', async () => {
  const { disk, mark } = await opened();
  disk.fail('write mark');
  for (const index of [1, 2]) mark.raise(at(index));
  await flush();
  mark.raise(at(3));
  await expect(mark.set(at(4))).rejects.toThrow('cannot write mark');
  await mark.close();
  expect(disk.calls).toEqual(['write mark', 'close mark']);
});

test('the file of a mark is closed though the last sync fails, or it has no valid slot', async () => {
  const { disk, mark } = await opened();
  mark.raise(at(1));
  disk.fail('sync mark');
  await expect(mark.close()).rejects.toThrow('cannot sync mark');
  disk.files.set('mark', new Uint8Array(100));
  expect(await Mark.open(disk, 'mark', false)).toBeNull();
  expect(disk.calls.slice(-2)).toEqual(['close mark', 'close mark']);
});

test.each<[string, Partial<MarkValue>, RegExp | null]>([
  ['the same state', {}, null],
  ['no vote yet', { votedFor: null }, null],
  ['another vote in an earlier term', { term: 2, votedFor: 'n9' }, null],
  ['an entry that the snapshot ends with', { lastIndex: 5, lastCrc: 0 }, null],
  ['the next term', { term: 4 }, /term is 3, but it had reached 4/],
  ['another vote', { votedFor: 'n9' }, /vote for n9/],
  ['one more entry', { lastIndex: 8 }, /ends at 7/],
  ['another term of its entry', { lastTerm: 2 }, /entry 7 differs/],
  ['another checksum of the first entry', { lastIndex: 6 }, /entry 6 differs/],
])('a store is compared with a mark that has %s', (_, change, loss) => {
  const found = {
    hardState: { term: 3, votedFor: 'n2', commit: 0 },
    baseIndex: 5,
    lastIndex: 7,
    entryAt: (crc: number) => ({ term: 1, crc }),
  };
  expect(missingFrom({ ...at(7), term: 3, votedFor: 'n2', ...change }, found)).toEqual(
    loss && expect.stringMatching(loss),
  );
});
