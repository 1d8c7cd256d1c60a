import { expect, test } from 'vitest';
import { MemoryStorage, type Entry } from '../../../raft/index.ts';
import { createLevelDisk } from '../../../src/platform/disk/leveldb-disk.ts';
import { Crash, CrashingDisk } from '../../support/fakes/crashing-disk.ts';
import { openTestDirectory, temporaryDirectory } from '../../support/data-directories.ts';
import {
  contentsOf,
  wholeSnapshot,
  writeTo,
  type TestWrite,
  type WholeSnapshot,
} from '../../support/snapshot-data.ts';

function run(from: number, to: number, term: number): Entry[] {
  return Array.from({ length: to - from + 1 }, (_, at) => ({
    index: from + at,
    term,
    kind: 'command',
    data: new TextEncoder().encode(`${from + at}@${term}`),
  }));
}

const snapshot = (index: number, term: number, bytes: number) =>
  wholeSnapshot(
    index,
    term,
    Uint8Array.from({ length: bytes }, (_, at) => (at + index) % 251),
  );

/** Every kind of write a member makes, in mixed order. Chunks of a snapshot have 100 bytes. */
const WRITES: readonly TestWrite[] = [
  { hardState: { term: 1, votedFor: 'n1', commit: 0 }, entries: run(1, 1, 1) },
  { entries: run(2, 9, 1) },
  { hardState: { term: 2, votedFor: null, commit: 3 }, entries: run(5, 7, 2) },
  { hardState: { term: 3, votedFor: 'n2', commit: 3 } },
  { snapshot: snapshot(4, 1, 350) },
  { entries: run(7, 12, 3) },
  { snapshot: snapshot(8, 3, 120), entries: run(13, 13, 3) },
  { hardState: { term: 4, votedFor: null, commit: 9 }, snapshot: snapshot(10, 4, 200) },
  { hardState: { term: 4, votedFor: null, commit: 11 }, entries: run(11, 12, 4) },
  { snapshot: snapshot(30, 4, 0), entries: run(31, 31, 4) },
];

/** The expected state before the first write and after each one. */
async function expected(): Promise<unknown[]> {
  const model = new MemoryStorage();
  const states = [await contentsOf(model)];
  for (const write of WRITES) {
    await writeTo(model, write, 100);
    states.push(await contentsOf(model));
  }
  return states;
}

/** Runs the writes until the disk's process dies. Returns the number of acknowledged ones. */
async function live(path: string, crashing: CrashingDisk): Promise<number> {
  let acknowledged = 0;
  try {
    const { storage } = await openTestDirectory(path, crashing.asDisk());
    await storage.load();
    for (const write of WRITES) {
      await writeTo(storage, write, 100);
      acknowledged += 1;
    }
    await storage.close();
  } catch (error) {
    if (!(error instanceof Crash)) throw error;
  }
  return acknowledged;
}

test.each([false, true])(
  'hazard 20: a member killed at any storage call loses no acknowledged write (call carried out: %s)',
  async (done) => {
    const states = await expected();
    for (let point = 1; ; point += 1) {
      const directory = await temporaryDirectory();
      const crashing = new CrashingDisk(createLevelDisk(), point, done);
      const acknowledged = await live(directory.path, crashing);
      await crashing.bury();
      const { storage } = await openTestDirectory(directory.path);
      const found = await contentsOf(storage);
      // The write under way may have reached the disk, but only whole.
      const allowed = states.slice(acknowledged, acknowledged + 2);
      expect(allowed, `crash at call ${point}`).toContainEqual(found);
      await writeTo(storage, {
        hardState: { term: 9, votedFor: null, commit: 0 },
        snapshot: snapshot(40, 9, 10),
      });
      await storage.close();
      const again = await openTestDirectory(directory.path);
      expect((await again.storage.load()).snapshot?.meta.index).toBe(40);
      await again.storage.close();
      await directory.remove();
      if (!crashing.dead) {
        expect(acknowledged).toBe(WRITES.length);
        expect(point).toBeGreaterThan(20);
        return;
      }
    }
  },
);

const SENT = snapshot(30, 2, 350);
const NEXT = snapshot(40, 2, 150);

/** Copies snapshots from a peer and installs each. */
async function install(path: string, crashing: CrashingDisk, snapshots: WholeSnapshot[]): Promise<void> {
  try {
    const { storage } = await openTestDirectory(path, crashing.asDisk());
    await storage.load();
    for (const sent of snapshots) {
      const writer = await storage.receiveSnapshot(sent);
      while (writer.offset < sent.bytes) {
        await writer.append(sent.data.subarray(writer.offset, writer.offset + 100));
      }
      await storage.write({ hardState: null, entries: [], snapshot: await writer.finish(), pinned: [] });
    }
    await storage.close();
  } catch (error) {
    if (!(error instanceof Crash)) throw error;
  }
}

test.each([false, true])(
  'hazard 25: a member killed at any call of an install has its old log, or the snapshot whole (call carried out: %s)',
  async (done) => {
    const whole: TestWrite[] = [
      { hardState: { term: 2, votedFor: null, commit: 3 }, entries: run(1, 9, 1) },
      { snapshot: SENT },
      { snapshot: NEXT },
    ];
    const model = new MemoryStorage();
    await model.load();
    const states: unknown[] = [];
    for (const write of whole) {
      await writeTo(model, write, 100);
      states.push(await contentsOf(model));
    }
    const found = new Set<number>();
    for (let point = 1; ; point += 1) {
      const directory = await temporaryDirectory();
      const before = await openTestDirectory(directory.path);
      await before.storage.load();
      await writeTo(before.storage, whole[0] ?? {});
      await before.storage.close();
      const crashing = new CrashingDisk(createLevelDisk(), point, done);
      await install(directory.path, crashing, [SENT, NEXT]);
      await crashing.bury();
      const { storage } = await openTestDirectory(directory.path);
      const contents = await contentsOf(storage);
      expect(states, `crash at call ${point}`).toContainEqual(contents);
      found.add((await storage.load()).snapshot?.meta.index ?? 0);
      await storage.close();
      // The transfer continues, and nothing that it needs was lost.
      await install(directory.path, new CrashingDisk(createLevelDisk(), Infinity, false), [NEXT]);
      const again = await openTestDirectory(directory.path);
      expect(await contentsOf(again.storage)).toEqual(states.at(-1));
      await again.storage.close();
      await directory.remove();
      if (!crashing.dead) break;
    }
    expect([...found]).toEqual([0, 30, 40]);
  },
);
