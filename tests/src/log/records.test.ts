import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import {
  decodeBootCount,
  decodeChunk,
  decodeEntry,
  decodeHardState,
  decodeSnapshotRecord,
  encodeBootCount,
  encodeChunk,
  encodeEntry,
  encodeHardState,
  encodeSnapshotRecord,
} from '../../../src/log/records.ts';

const count = fc.nat({ max: Number.MAX_SAFE_INTEGER });
const crc = fc.nat({ max: 0xffffffff });
const id = fc.string({ minLength: 1, unit: 'grapheme' });
const ids = fc.array(id, { maxLength: 3 });
const data = fc.uint8Array({ maxLength: 40 }).map((bytes) => Buffer.from(bytes));
const entry = fc.record({
  index: count,
  term: count,
  kind: fc.constantFrom('noop', 'command', 'config'),
  data,
});
const hardState = fc.record({ term: count, commit: count, votedFor: fc.option(id) });
const snapshot = fc.record({
  id: count,
  snapshot: fc.record({
    meta: fc.record({
      index: count,
      term: count,
      configuration: fc.record({
        ...{ voters: ids, outgoing: ids, learners: ids, learnersNext: ids, removed: ids },
        members: fc.constant({ n1: { directory: 'd1', address: 'n1:1', promote: true } }),
      }),
    }),
    bytes: count,
    crc,
  }),
  chunkBytes: crc,
  stored: fc.record({ bytes: count, crc }),
});

/** Checks that the decoder refuses the value with any one bit flipped, and any shorter value. */
function expectDamageFound(value: Uint8Array, decode: (bytes: Uint8Array) => unknown): void {
  for (let bit = 0; bit < value.length * 8; bit++) {
    const damaged = Uint8Array.from(value);
    damaged[bit >> 3] = (damaged[bit >> 3] ?? 0) ^ (1 << (bit & 7));
    expect(decode(damaged), `bit ${bit}`).toBeNull();
  }
  for (let length = 0; length < value.length; length++) {
    expect(decode(value.slice(0, length)), `${length} bytes`).toBeNull();
  }
}

/** Checks that every value is the same after it was encoded and decoded. */
async function expectKept<T>(values: fc.Arbitrary<T>, decoded: (value: T) => unknown): Promise<void> {
  await fc.assert(
    fc.property(values, (value) => {
      expect(decoded(value)).toEqual(value);
    }),
  );
}

describe('stored values', () => {
  it('return what was stored', async () => {
    await expectKept(fc.record({ entry, previousCrc: crc }), (each) => {
      const stored = encodeEntry(each.entry, each.previousCrc);
      const found = decodeEntry(stored.value);
      expect(found?.crc).toBe(stored.crc);
      return { entry: found?.entry, previousCrc: found?.previousCrc };
    });
    await expectKept(hardState, (each) => decodeHardState(encodeHardState(each)));
    await expectKept(count, (each) => decodeBootCount(encodeBootCount(each)));
    await expectKept(snapshot, (each) => decodeSnapshotRecord(encodeSnapshotRecord(each)));
  });

  it('are refused with any bit flipped or the end cut off', () => {
    const bytes = Uint8Array.of(1, 2, 3);
    expectDamageFound(
      encodeEntry({ index: 7, term: 2, kind: 'command', data: bytes }, 99).value,
      decodeEntry,
    );
    expectDamageFound(encodeHardState({ term: 3, commit: 7, votedFor: 'n1' }), decodeHardState);
    expectDamageFound(encodeBootCount(5), decodeBootCount);
    expectDamageFound(encodeChunk(1, 2, bytes), (value) => decodeChunk(value, 1, 2));
  });

  it('are refused in the place of another chunk', () => {
    const value = encodeChunk(4, 1, Uint8Array.of(9));
    expect(decodeChunk(value, 4, 1)).toEqual(Buffer.of(9));
    expect([decodeChunk(value, 4, 2), decodeChunk(value, 3, 1)]).toEqual([null, null]);
  });
});
