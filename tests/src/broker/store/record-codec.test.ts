import { expect, it } from 'vitest';
import {
  decodeMeta,
  decodeRecord,
  encodeMeta,
  encodeRecord,
  metaKey,
  recordKey,
} from '../../../../src/broker/store/record-codec.ts';

const RECORD = { epoch: 2 ** 40 + 3, payload: Buffer.from('abc') };
const META = { id: 1, shard: 's/0', resourceRevision: 2, end: 3, epochs: [[4, 0]] } as const;
const CORRUPT = expect.objectContaining({ code: 'corrupt' }) as Error;

it('a stored record keeps an offset and an epoch beyond 32 bits, and an empty payload', () => {
  for (const record of [RECORD, { epoch: 1, payload: Buffer.alloc(0) }])
    expect(decodeRecord(2 ** 33 + 1, encodeRecord(2 ** 33 + 1, record))).toEqual(record);
});

it('a record that is stored under the key of another offset is corrupt', () => {
  for (const offset of [4, 6, 2 ** 32 + 5])
    expect(() => decodeRecord(offset, encodeRecord(5, RECORD))).toThrow(CORRUPT);
});

it.each([
  ['record', encodeRecord(5, RECORD), (bytes: Uint8Array) => decodeRecord(5, bytes)],
  ['description of a shard', encodeMeta(META), decodeMeta],
])('a stored %s is corrupt if any byte has changed or its end is missing', (_, bytes, decode) => {
  expect(() => decode(bytes)).not.toThrow();
  for (let at = 0; at < bytes.length; at++) {
    expect(() => decode(Uint8Array.from(bytes, (byte, i) => (i === at ? byte ^ 1 : byte)))).toThrow(CORRUPT);
    expect(() => decode(bytes.subarray(0, at))).toThrow(CORRUPT);
  }
});

it('the keys of records are in the order of their shards and then of their offsets', () => {
  const offsets = [0, 255, 256, 2 ** 32 - 1, 2 ** 32, 2 ** 40];
  const keys = [1, 255, 256].flatMap((id) =>
    offsets.map((at) => Buffer.from(recordKey(id, at)).toString('hex')),
  );
  expect([...new Set(keys)].sort()).toEqual(keys);
});

it('keys and records have the bytes that existing data directories have', () => {
  const stored = [metaKey(2), recordKey(2, 5), encodeRecord(5, RECORD).subarray(4)];
  expect(stored.map((bytes) => Buffer.from(bytes).toString('hex'))).toEqual([
    '6d00000002',
    '72000000020000000000000005',
    '00000000000000050000010000000003616263',
  ]);
});
