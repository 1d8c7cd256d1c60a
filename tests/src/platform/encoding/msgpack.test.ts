import { deepStrictEqual } from 'node:assert';
import * as fc from 'fast-check';
import { Packr } from 'msgpackr';
import { describe, expect, test } from 'vitest';
import { brokerCodec, JSON_SUBPROTOCOL, MSGPACK_SUBPROTOCOL } from '../../../../src/protocol/messages.ts';
import {
  decodeFrame,
  decodeStored,
  encodeFrame,
  encodeStored,
} from '../../../../src/platform/encoding/msgpack.ts';
import { MAX_MSGPACK_NESTING } from '../../../../src/platform/encoding/msgpack-decoder.ts';
import { scaled } from '../../../support/scale.ts';

const packr = new Packr({ useRecords: false, int64AsType: 'number' });
const text = (value: string): number[] => [0xa0 + value.length, ...Buffer.from(value)];

describe('plain MessagePack', () => {
  test('plain data is read as it was written, also by msgpackr', async () => {
    const anyText = fc.string({ unit: 'binary', maxLength: 100 });
    const leaf = fc.oneof(
      fc.string({ maxLength: 300 }),
      anyText,
      fc.double().filter((number) => number !== 0),
      fc.maxSafeInteger(),
      fc.integer({ min: -70_000, max: 70_000 }),
      fc.boolean(),
      fc.constant(null),
      fc.uint8Array({ maxLength: 300 }).map((bytes) => Buffer.from(bytes)),
    );
    const names = fc.constantFrom('toJSON', ...Object.getOwnPropertyNames(Object.prototype));
    const key = fc.oneof(anyText, names).filter((one) => one !== '__proto__');
    const value = fc.letrec((tie) => ({
      any: fc.oneof({ maxDepth: 3 }, leaf, tie('list'), tie('map')),
      list: fc.array(tie('any'), { maxLength: 20, size: 'max' }),
      map: fc.dictionary(key, tie('any'), { maxKeys: 20, noNullPrototype: true }),
    })).any;
    await fc.assert(
      fc.property(value, (given) => {
        deepStrictEqual(decodeStored(encodeStored(given)), given);
        deepStrictEqual(decodeFrame(encodeFrame(given)), given);
        deepStrictEqual(packr.unpack(Buffer.from(encodeFrame(given))), given);
      }),
      { numRuns: scaled(1_000) },
    );
  });

  test.each([0, 20, 70, 300, 70_000])('a leading U+FEFF stays before %i more characters', (length) => {
    const note = `\uFEFF${'x'.repeat(length)}`;
    expect(decodeStored(encodeStored({ [note]: note }))).toEqual({ [note]: note });
    expect(decodeFrame(encodeFrame({ [note]: 1, [note.slice(1)]: 2 }))).toEqual({
      [note]: 1,
      [note.slice(1)]: 2,
    });
  });

  test('a frame has integers of 64 bits and no `undefined`, and leaves the message as it is', () => {
    const message = { a: [2 ** 40], b: undefined };
    expect([...encodeFrame(message)]).toEqual([0xde, 0, 1, ...text('a'), 0x91, 0xd3, 0, 0, 1, 0, 0, 0, 0, 0]);
    expect(message).toStrictEqual({ a: [2 ** 40], b: undefined });
  });

  test('stored bytes have a float for such an integer, which every release reads', () => {
    expect(encodeStored(2 ** 40)[0]).toBe(0xcb);
  });

  test('stored bytes may have a key twice, as two halves of surrogate pairs leave it', () => {
    expect(decodeStored(encodeStored({ '\uD800': 'a', '\uD801': 'b' }))).toEqual({ '\uFFFD': 'b' });
  });

  test('a stored key `__proto__` is a key', () => {
    const map = JSON.parse('{"__proto__": {"a": 1}}');
    deepStrictEqual(decodeStored(encodeStored(map)), map);
  });

  test('every length encoding passes, and fails if truncated', () => {
    const inside = [...text('k'), 1];
    const frames = [
      [0xd9, 1, 0x61],
      [0xda, 0, 1, 0x61],
      [0xdb, 0, 0, 0, 1, 0x61],
      [0xc4, 1, 0],
      [0xc5, 0, 1, 0],
      [0xc6, 0, 0, 0, 1, 0],
      [0xdc, 0, 2, ...inside],
      [0xdd, 0, 0, 0, 2, ...inside],
      [0xde, 0, 1, ...inside],
      [0xdf, 0, 0, 0, 1, ...inside],
      [0xca, 0, 0, 0, 0],
      [0xcf, 0, 0, 0, 0, 0, 0, 0, 1],
      [0xd3, 0xff, 0, 0, 0, 0, 0, 0, 1],
      [0xcd, 1, 1],
    ];
    for (const frame of frames) {
      decodeFrame(Uint8Array.from(frame));
      for (let end = 0; end < frame.length; end += 1) {
        expect(() => decodeFrame(Uint8Array.from(frame.slice(0, end)))).toThrow(/past its end/);
      }
      expect(() => decodeFrame(Uint8Array.from([...frame, 1]))).toThrow(/after its end/);
    }
  });

  test('nesting up to the limit passes', () => {
    const nested = (levels: number, code: number): Uint8Array =>
      Uint8Array.from([...Array.from({ length: levels }, () => code), 0xc0]);
    decodeFrame(nested(MAX_MSGPACK_NESTING, 0x91));
    expect(() => decodeFrame(nested(MAX_MSGPACK_NESTING + 1, 0x91))).toThrow(/16 levels/);
    expect(() => decodeFrame(nested(20_000, 0x91))).toThrow(/16 levels/);
    const maps = Array.from({ length: 20_000 }, () => [0x81, ...text('a')]).flat();
    expect(() => decodeFrame(Uint8Array.from([...maps, 0xc0]))).toThrow(/16 levels/);
  });
});

describe('hazard 38: a malformed broker frame is refused', () => {
  const decode = (bytes: readonly number[]) =>
    brokerCodec(MSGPACK_SUBPROTOCOL).decode(Uint8Array.from(bytes));

  test.each([
    ['a list of 2^32 - 1', [0xdd, 0xff, 0xff, 0xff, 0xff], /past its end/],
    ['a map of 2^32 - 1', [0xdf, 0xff, 0xff, 0xff, 0xff], /past its end/],
    ['a string of 2^32 - 1 bytes', [0xdb, 0xff, 0xff, 0xff, 0xff], /past its end/],
    ['bytes of 2^32 - 1', [0xc6, 0xff, 0xff, 0xff, 0xff], /past its end/],
    ['a map with one entry too few', [0x82, ...text('a'), 1, 0xc0], /not a string|past its end/],
    ['a number as a key', [0x81, 1, 1], /not a string/],
    ['a list as a key', [0x81, 0x91, 1, 1], /not a string/],
    ['a date', [0xd6, 0xff, 0, 0, 0, 1], /extension/],
    ['a set', [0xd4, 0x73, 0, 0x90], /extension/],
    ['a regular expression', [0xd4, 0x78, 0, 0x92, ...text('a+'), ...text('g')], /extension/],
    ['a record with code made for it', [0xd4, 0x72, 0x40, 0x91, ...text('a'), 1], /extension/],
    ['an unknown code', [0xc1], /unknown code/],
    ['nothing at all', [], /past its end/],
  ])('%s', (_, bytes, message) => {
    expect(() => decode(bytes)).toThrow(message);
  });

  test.each([
    ['a key twice', [0x82, ...text('id'), 1, ...text('id'), 2], /the key "id" twice/],
    [
      'a key twice, its length written in two ways',
      [0x82, ...text('id'), 1, 0xd9, 2, 0x69, 0x64, 2],
      /the key "id" twice/,
    ],
    [
      'a key twice, after a map inside',
      [0x82, ...text('a'), 0x81, ...text('a'), 1, ...text('a'), 2],
      /the key "a" twice/,
    ],
    [
      'a key of more bytes than its text takes',
      [0x82, ...text('id'), 1, 0xa3, 0xc1, 0xa9, 0x64, 2],
      /not UTF-8/,
    ],
    ['a label named __proto__', [0x81, ...text('labels'), 0x81, ...text('__proto__'), 1], /"__proto__"/],
  ])('%s', (_, bytes, message) => {
    expect(() => decode(bytes)).toThrow(message);
  });

  test('the same key in different maps, and as a value, passes', () => {
    const inner = [0x81, ...text('a'), ...text('a')];
    expect(decode([0x82, ...text('a'), ...inner, ...text('b'), 0x92, ...inner, ...inner])).toEqual({
      a: { a: 'a' },
      b: [{ a: 'a' }, { a: 'a' }],
    });
  });

  test.each([
    ['{"id": 1, "type": "heartbeat", "id": 2}', /the key "id" twice/],
    ['{"labels": {"__proto__": "x"}}', /the key "__proto__"/],
  ])('JSON %s', (frame, message) => {
    expect(() => brokerCodec(JSON_SUBPROTOCOL).decode(frame)).toThrow(message);
  });

  test('2^60 decodes to an unsafe integer, which later checks refuse', () => {
    const decoded = decode([0xcf, 0x10, 0, 0, 0, 0, 0, 0, 0]);
    expect(typeof decoded).toBe('number');
    expect(Number.isSafeInteger(decoded)).toBe(false);
  });
});
