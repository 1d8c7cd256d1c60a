import * as fc from 'fast-check';
import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import type {
  Configuration,
  Entry,
  RaftStorage,
  Snapshot,
  StorageWrite,
  StoredState,
} from '../../raft/index.ts';
import {
  contentsOf,
  readData,
  wholeSnapshot,
  writeTo,
  type TestWrite,
  type WholeSnapshot,
} from '../support/snapshot-data.ts';
import { scaled } from '../support/scale.ts';

/** One durable place. After the previous storage is closed, `open` returns a new one that finds its data. */
export interface StorageUnderTest {
  /** Returns a storage that is not loaded yet. */
  open(): Promise<RaftStorage>;
  cleanUp(): Promise<void>;
}

const CONFIGURATION: Configuration = {
  voters: ['n1', 'n2'],
  outgoing: ['n1'],
  learners: ['n3'],
  learnersNext: ['n2'],
  members: { n1: { directory: 'd1', address: 'n1:1', promote: true } },
  removed: ['n0'],
};

function entry(index: number, term: number, text = `${index}@${term}`): Entry {
  return { index, term, kind: 'command', data: new TextEncoder().encode(text) };
}

function run(from: number, to: number, term: number): Entry[] {
  return Array.from({ length: to - from + 1 }, (_, at) => entry(from + at, term));
}

function snapshotAt(index: number, term: number, text = `state ${index}@${term}`): WholeSnapshot {
  return wholeSnapshot(index, term, new TextEncoder().encode(text), CONFIGURATION);
}

function batch(part: Partial<StorageWrite>): StorageWrite {
  return { hardState: null, entries: [], snapshot: null, pinned: [], ...part };
}

/** Bytes in any order, so that chunks differ. */
function noise(length: number): Uint8Array {
  return Uint8Array.from({ length }, (_, at) => (at * 31 + (at >> 8)) & 255);
}

/** The conformance suite for every implementation of `RaftStorage`. */
export function describeStorage(name: string, factory: () => Promise<StorageUnderTest>): void {
  describe(`${name} keeps the storage contract`, () => {
    let place: StorageUnderTest;
    let storage: RaftStorage;

    async function reopen(): Promise<StoredState> {
      await storage.close();
      storage = await place.open();
      return storage.load();
    }

    /** The snapshot's text. */
    async function textOf(snapshot: Snapshot | null): Promise<string | null> {
      const data = snapshot === null ? null : await readData(storage, snapshot);
      return data && new TextDecoder().decode(data);
    }

    beforeEach(async () => {
      place = await factory();
      storage = await place.open();
      await storage.load();
    });

    afterEach(async () => {
      await storage.close();
      await place.cleanUp();
    });

    test('an empty storage has term 0, no vote and no log', async () => {
      expect(await reopen()).toEqual({
        hardState: { term: 0, votedFor: null, commit: 0 },
        snapshot: null,
        entries: [],
      });
    });

    test('load returns the hard state and entries of every kind with their bytes', async () => {
      const entries: Entry[] = [
        { index: 1, term: 1, kind: 'noop', data: new Uint8Array(0) },
        { index: 2, term: 1, kind: 'config', data: new TextEncoder().encode('{}') },
        {
          index: 3,
          term: 2,
          kind: 'command',
          data: Uint8Array.from({ length: 70_000 }, (_, at) => at % 251),
        },
      ];
      const hardState = { term: 2, votedFor: 'n2', commit: 1 };
      await storage.write(batch({ hardState, entries }));
      const found = await reopen();
      expect(found).toMatchObject({ hardState, snapshot: null });
      expect(found.entries.map((each) => ({ ...each, data: [...each.data] }))).toEqual(
        entries.map((each) => ({ ...each, data: [...each.data] })),
      );
    });

    test('a batch without hard state keeps the stored one', async () => {
      await storage.write(batch({ hardState: { term: 4, votedFor: null, commit: 0 } }));
      await storage.write(batch({ entries: run(1, 2, 4) }));
      expect((await reopen()).hardState).toEqual({ term: 4, votedFor: null, commit: 0 });
    });

    test('an append inside the log removes everything from its first index on', async () => {
      await storage.write(batch({ entries: run(1, 9, 1) }));
      await storage.write(batch({ entries: run(4, 5, 2) }));
      const { entries } = await reopen();
      expect(entries.map((each) => [each.index, each.term])).toEqual([
        [1, 1],
        [2, 1],
        [3, 1],
        [4, 2],
        [5, 2],
      ]);
    });

    test('an append at index 1 replaces the whole log', async () => {
      await storage.write(batch({ entries: run(1, 9, 1) }));
      await storage.write(batch({ entries: [entry(1, 3)] }));
      expect((await reopen()).entries).toHaveLength(1);
    });

    test('a snapshot inside a matching log keeps the later entries', async () => {
      await storage.write(batch({ entries: run(1, 9, 1) }));
      await writeTo(storage, { snapshot: snapshotAt(6, 1) });
      const state = await reopen();
      expect(state.snapshot?.meta).toEqual({ index: 6, term: 1, configuration: CONFIGURATION });
      expect(await textOf(state.snapshot)).toBe('state 6@1');
      expect(state.entries.map((each) => each.index)).toEqual([7, 8, 9]);
    });

    test('hazard 25: a snapshot whose term differs from the log at its index clears the log', async () => {
      await storage.write(batch({ entries: run(1, 9, 1) }));
      await writeTo(storage, { snapshot: snapshotAt(6, 2) });
      expect((await reopen()).entries).toEqual([]);
    });

    test('hazard 25: a snapshot past the log clears it, and the next entry follows the snapshot', async () => {
      await storage.write(batch({ entries: run(1, 9, 1) }));
      await writeTo(storage, { snapshot: snapshotAt(20, 3), entries: run(21, 22, 3) });
      const state = await reopen();
      expect(state.snapshot?.meta.index).toBe(20);
      expect(state.entries.map((each) => each.index)).toEqual([21, 22]);
    });

    test('load returns the newer of two snapshots', async () => {
      await storage.write(batch({ entries: run(1, 9, 1) }));
      await writeTo(storage, { snapshot: snapshotAt(3, 1) });
      await writeTo(storage, { snapshot: snapshotAt(8, 1) });
      const state = await reopen();
      expect(await textOf(state.snapshot)).toBe('state 8@1');
      expect(state.entries.map((each) => each.index)).toEqual([9]);
    });

    test('a large snapshot and an empty one are read as they were stored', async () => {
      const large = noise(3_000_000);
      await writeTo(storage, { snapshot: wholeSnapshot(5, 1, large) });
      const { snapshot } = await reopen();
      const found = snapshot && (await readData(storage, snapshot));
      expect(found !== null && Buffer.compare(found, large) === 0).toBe(true);
      await writeTo(storage, { snapshot: wholeSnapshot(6, 1, new Uint8Array(0)) });
      expect((await reopen()).snapshot).toMatchObject({ meta: { index: 6 }, bytes: 0 });
    });

    test('the log is written while the data of a snapshot are', async () => {
      await storage.write(batch({ entries: run(1, 9, 1) }));
      const writer = await storage.createSnapshot({ index: 5, term: 1, configuration: CONFIGURATION });
      await Promise.all([writer.append(noise(100)), storage.write(batch({ entries: run(10, 12, 1) }))]);
      await writer.append(noise(50));
      const snapshot = await writer.finish();
      expect(snapshot).toMatchObject({ bytes: 150 });
      expect((await reopen()).snapshot, 'no write has named it').toBeNull();
      expect(snapshot && (await readData(storage, snapshot))).toBeNull();
    });

    test('an earlier snapshot can be read while it is pinned', async () => {
      const [first, second] = [snapshotAt(3, 1), snapshotAt(6, 1)];
      await storage.write(batch({ entries: run(1, 9, 1) }));
      await writeTo(storage, { snapshot: first });
      await writeTo(storage, { snapshot: second, pinned: [first] });
      expect(await textOf(first)).toBe('state 3@1');
      await storage.write(batch({ entries: run(10, 10, 1) }));
      expect(await textOf(first)).toBeNull();
      expect(await textOf(second)).toBe('state 6@1');
    });

    test('a snapshot given up leaves nothing to read', async () => {
      const given = snapshotAt(3, 1);
      const writer = await storage.createSnapshot(given.meta);
      await writer.append(given.data);
      const snapshot = await writer.finish();
      expect(snapshot && (await textOf(snapshot))).toBe('state 3@1');
      await writer.discard();
      expect(snapshot && (await textOf(snapshot))).toBeNull();
    });

    test('hazard 23: a transfer that was interrupted continues at its offset, also after a restart', async () => {
      const sent = wholeSnapshot(40, 2, noise(1_000));
      const first = await storage.receiveSnapshot(sent);
      await first.append(sent.data.subarray(0, 400));
      const second = await storage.receiveSnapshot(sent);
      expect(second.offset).toBe(400);
      await second.append(sent.data.subarray(400, 800));
      await reopen();
      const third = await storage.receiveSnapshot(sent);
      expect(third.offset).toBe(800);
      await third.append(sent.data.subarray(800));
      expect(await third.finish()).toMatchObject({ meta: sent.meta, bytes: 1_000, crc: sent.crc });
      await storage.write(batch({ snapshot: sent }));
      await (await storage.receiveSnapshot(snapshotAt(50, 2))).append(noise(10));
      expect((await reopen()).snapshot?.meta.index).toBe(40);
      expect(Buffer.compare((await readData(storage, sent)) ?? Buffer.alloc(0), sent.data)).toBe(0);
    });

    test('a snapshot that waits to be written stays though a newer one is offered', async () => {
      const [first, newer] = [wholeSnapshot(40, 2, noise(1_000)), wholeSnapshot(50, 2, noise(900))];
      const writer = await storage.receiveSnapshot(first);
      await writer.append(first.data);
      await writer.finish();
      await (await storage.receiveSnapshot(newer)).append(newer.data.subarray(0, 400));
      expect(Buffer.compare((await readData(storage, first)) ?? Buffer.alloc(0), first.data)).toBe(0);
      await storage.write(batch({ snapshot: first }));
      expect((await reopen()).snapshot?.meta.index).toBe(40);
      expect(Buffer.compare((await readData(storage, first)) ?? Buffer.alloc(0), first.data)).toBe(0);
      expect((await storage.receiveSnapshot(newer)).offset).toBe(400);
    });

    test('a received snapshot that is finished again after it became current stays', async () => {
      const sent = wholeSnapshot(40, 2, noise(1_000));
      const writer = await storage.receiveSnapshot(sent);
      await writer.append(sent.data);
      await writer.finish();
      await storage.write(batch({ snapshot: sent }));
      await writer.finish();
      await storage.write(batch({ entries: run(41, 42, 2) }));
      expect(Buffer.compare((await readData(storage, sent)) ?? Buffer.alloc(0), sent.data)).toBe(0);
    });

    test('a transfer that the log has passed is deleted with the next write', async () => {
      const sent = wholeSnapshot(40, 2, noise(1_000));
      await (await storage.receiveSnapshot(sent)).append(sent.data.subarray(0, 400));
      await storage.write(batch({ entries: run(1, 50, 2) }));
      await writeTo(storage, { snapshot: snapshotAt(39, 2) });
      expect((await storage.receiveSnapshot(sent)).offset).toBe(400);
      await writeTo(storage, { snapshot: snapshotAt(40, 2) });
      expect((await storage.receiveSnapshot(sent)).offset).toBe(0);
    });

    test('a transfer starts over if the offered snapshot differs in anything', async () => {
      const sent = wholeSnapshot(40, 2, noise(1_000));
      const others = [
        wholeSnapshot(41, 2, sent.data),
        wholeSnapshot(40, 3, sent.data),
        wholeSnapshot(40, 2, noise(1_001)),
        wholeSnapshot(
          40,
          2,
          sent.data.map((byte) => byte ^ 1),
        ),
      ];
      for (const other of others) {
        await (await storage.receiveSnapshot(sent)).append(sent.data.subarray(0, 400));
        expect((await storage.receiveSnapshot(other)).offset).toBe(0);
      }
    });

    test('hazard 24: received data with one wrong bit, or too few, are refused and deleted', async () => {
      const sent = wholeSnapshot(40, 2, noise(1_000));
      const wrong = sent.data.map((byte, at) => (at === 700 ? byte ^ 4 : byte));
      for (const data of [wrong, sent.data.subarray(0, 999)]) {
        const writer = await storage.receiveSnapshot(sent);
        expect(writer.offset).toBe(0);
        await writer.append(data);
        expect(await writer.finish()).toBeNull();
        expect(await readData(storage, sent)).toBeNull();
        await expect(storage.write(batch({ snapshot: sent }))).rejects.toThrow(/not stored/);
        await storage.close();
        storage = await place.open();
        await storage.load();
      }
    });

    test('after any sequence of writes load returns the same as a plain model', async () => {
      await fc.assert(
        fc.property(
          fc.array(fc.tuple(fc.nat(5), fc.nat(11), fc.nat(6)), { maxLength: 14 }),
          async (steps) => {
            const fresh = await factory();
            let under = await fresh.open();
            await under.load();
            const model = new Model();
            for (const [kind, at, count] of steps) {
              if (kind === 5) {
                await under.close();
                under = await fresh.open();
                expect(await contentsOf(under)).toEqual(model.contents());
                continue;
              }
              await writeTo(under, model.next(kind, at, count), 4);
            }
            await under.close();
            under = await fresh.open();
            expect(await contentsOf(under)).toEqual(model.contents());
            await under.close();
            await fresh.cleanUp();
          },
        ),
        { numRuns: scaled(40) },
      );
    });
  });
}

/** Turns any numbers into a valid write and knows what must be stored after it. */
class Model {
  #term = 1;
  #hardState = { term: 0, votedFor: null as string | null, commit: 0 };
  #snapshot: WholeSnapshot | null = null;
  #entries = new Map<number, Entry>();

  next(kind: number, at: number, count: number): TestWrite {
    this.#term += 1;
    const base = this.#snapshot?.meta.index ?? 0;
    const last = base + this.#entries.size;
    if (kind === 0) return this.#setHardState(at);
    if (kind === 1 || kind === 2) return this.#append(base + 1 + (at % (last - base + 1)), count);
    return this.#cover(kind === 3 ? base + Math.min(at, last - base) : last + 1 + at, count);
  }

  /** In the form of `contentsOf`. */
  contents(): unknown {
    const base = this.#snapshot?.meta.index ?? 0;
    const entries: unknown[] = [];
    for (let index = base + 1; this.#entries.has(index); index++) {
      const entry = this.#entries.get(index)!;
      entries.push({ ...entry, data: Buffer.from(entry.data).toString('latin1') });
    }
    const snapshot = this.#snapshot && {
      ...this.#snapshot,
      data: Buffer.from(this.#snapshot.data).toString('base64'),
    };
    return { hardState: this.#hardState, snapshot, entries };
  }

  #setHardState(at: number): TestWrite {
    this.#hardState = { term: this.#term, votedFor: at % 2 === 0 ? null : `n${at}`, commit: at };
    return { hardState: this.#hardState };
  }

  #append(from: number, count: number): TestWrite {
    const entries = run(from, from + count, this.#term);
    for (const index of [...this.#entries.keys()]) if (index >= from) this.#entries.delete(index);
    for (const each of entries) this.#entries.set(each.index, each);
    return { entries };
  }

  #cover(index: number, count: number): TestWrite {
    const matching =
      this.#entries.get(index)?.term ??
      (index === this.#snapshot?.meta.index ? this.#snapshot.meta.term : undefined);
    if (index === 0) return this.#setHardState(count);
    const differs = matching === undefined || (count > 4 && index > (this.#snapshot?.meta.index ?? 0));
    this.#snapshot = snapshotAt(index, differs ? this.#term : matching);
    for (const each of [...this.#entries.keys()]) if (differs || each <= index) this.#entries.delete(each);
    return { snapshot: this.#snapshot };
  }
}
