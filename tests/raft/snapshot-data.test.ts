import { crc32 as zlibCrc32 } from 'node:zlib';
import { expect, test } from 'vitest';
import { crc32, inChunks, isSameSnapshot, joined } from '../../raft/snapshot-data.ts';
import { snapshotAt } from './support/one-core.ts';

const DATA = Uint8Array.from({ length: 300 }, (_, at) => at * 7);

test('the checksum of a snapshot is the standard CRC-32, also if it is made in pieces', () => {
  expect(crc32(DATA.subarray(9), crc32(DATA.subarray(0, 9)))).toBe(zlibCrc32(DATA));
});

test('snapshots differ if their index, term, size or checksum does', () => {
  const others = [
    snapshotAt(5),
    snapshotAt(6),
    snapshotAt(5, 2),
    snapshotAt(5, 1, 2),
    { ...snapshotAt(5), crc: 1 },
  ];
  expect(others.map((other) => isSameSnapshot(snapshotAt(5), other))).toEqual([
    true,
    false,
    false,
    false,
    false,
  ]);
});

test.each([
  [[], []],
  [[4], [4, null]],
  [
    [1, 0, 3, 1],
    [null, null, 4, null, null, 1],
  ],
  [
    [3, 10],
    [null, 4, 4, 4, null, 1],
  ],
])('parts of the sizes %j become chunks of four bytes, with a pause after each part', (sizes, steps) => {
  let at = 0;
  const parts = sizes.map((size) => DATA.subarray(at, (at += size)));
  const chunks = [...inChunks(parts.values(), 4)];
  expect(chunks.map((chunk) => chunk?.length ?? null)).toEqual(steps);
  expect(joined(chunks.filter((chunk) => chunk !== null))).toEqual(DATA.subarray(0, at));
});
