import { afterAll, beforeAll, expect, test } from 'vitest';
import type { Entry } from '../../../raft/index.ts';
import { loadFlipped, placesOf } from '../../support/fuzz/bit-flips.ts';
import { openTestDirectory, temporaryDirectory } from '../../support/data-directories.ts';
import { contentsOf, wholeSnapshot, writeTo, type TestWrite } from '../../support/snapshot-data.ts';
import { scaled } from '../../support/scale.ts';

/** Enough to touch every kind of record in a few seconds. TEST_FLIPS=40000 flips every bit. */
const FLIPS = Number(process.env.TEST_FLIPS ?? scaled(250));

let directory: { path: string; remove: () => Promise<void> };
let whole: unknown;

function run(from: number, to: number, term: number): Entry[] {
  return Array.from({ length: to - from + 1 }, (_, at) => ({
    index: from + at,
    term,
    kind: 'command',
    data: new TextEncoder().encode(`entry ${from + at} of term ${term}`),
  }));
}

/** Each boot turns the contents of LevelDB's log into a table, so both kinds of file have relevant data. */
beforeAll(async () => {
  directory = await temporaryDirectory();
  const data = new Uint8Array(2_000).fill(7);
  const boots: TestWrite[][] = [
    [{ hardState: { term: 1, votedFor: 'n1', commit: 0 }, entries: run(1, 8, 1) }],
    [{ hardState: { term: 2, votedFor: null, commit: 4 }, entries: run(6, 9, 2) }],
    [{ snapshot: wholeSnapshot(5, 1, data) }],
    [
      { entries: run(10, 12, 2) },
      { hardState: { term: 3, votedFor: 'n2', commit: 9 } },
      { entries: run(13, 14, 3) },
    ],
  ];
  for (const writes of boots) {
    const { storage } = await openTestDirectory(directory.path);
    await storage.load();
    for (const write of writes) {
      await writeTo(storage, write);
    }
    await storage.close();
  }
  const places = await placesOf(directory.path);
  const { storage } = await openTestDirectory(directory.path);
  whole = await contentsOf(storage);
  await storage.close();
  expect(places.length).toBeGreaterThan(3_000);
});
afterAll(() => directory.remove());

test('hazard 32: a storage with any single bit flipped either refuses to load or loads the right data', async () => {
  const places = await placesOf(directory.path);
  // Most of the mark is padding. Skip the bytes after its records.
  const counted = places.filter(({ file, byte }) => file !== 'mark' || byte % 4096 < 256);
  const outcomes = new Map<string, number>();
  for (let flip = 0; flip < FLIPS; flip += 1) {
    const place = counted[Math.floor((flip * counted.length) / FLIPS)];
    if (place === undefined) throw new Error('no such place');
    const outcome = await loadFlipped(directory.path, place, flip % 8, (found) => {
      expect(found, `${place.file} byte ${place.byte} bit ${flip % 8}`).toEqual(whole);
    });
    const kind = outcome ?? 'unharmed';
    outcomes.set(kind, (outcomes.get(kind) ?? 0) + 1);
  }
  expect([...outcomes.keys()].sort()).toEqual(['corrupt', 'unharmed']);
});
