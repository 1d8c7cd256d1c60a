import { pack, unpack } from 'msgpackr';
import { expect, test } from 'vitest';
import { MsgpackReader } from '../../../../src/wire/peer/msgpack-reader.ts';
import { MsgpackWriter } from '../../../../src/wire/peer/msgpack-writer.ts';

/** Starts with a single byte, so that every value makes the buffer grow. */
function written(write: (writer: MsgpackWriter) => void): Uint8Array {
  const writer = new MsgpackWriter(1);
  write(writer);
  return writer.finish();
}

test.each([0, 127, 128, 255, 256, 65_535, 65_536, 2 ** 32 - 1, 2 ** 32, Number.MAX_SAFE_INTEGER])(
  'the number %i is read as it was written, unless it is above the limit',
  (value) => {
    const bytes = written((writer) => writer.uint(value));
    expect([new MsgpackReader(bytes).uint(value), Number(unpack(bytes))]).toEqual([value, value]);
    expect(() => new MsgpackReader(bytes).uint(value - 1)).toThrow('a number is above');
  },
);

test.each([0, 31, 32, 255, 256, 65_535, 65_536])(
  'a text and data of %i bytes are read as they were written, unless they are above the limit',
  (length) => {
    const text = 'x'.repeat(length);
    const [asText, asData] = [
      written((writer) => writer.string(text)),
      written((writer) => writer.bytes(Buffer.from(text))),
    ];
    const read = [
      new MsgpackReader(asText).string(length),
      Buffer.from(new MsgpackReader(asData).bytes(length)),
      unpack(asText),
      Buffer.from(unpack(asData) as Uint8Array),
    ];
    expect(read.map(String)).toEqual([text, text, text, text]);
    expect(() => new MsgpackReader(asText).string(length - 1)).toThrow('the limit is');
  },
);

test.each([15, 16, 17])(
  'an array of %i items is read as it was written, unless it is above the limit or cut off',
  (count) => {
    const items = Array.from({ length: count }, () => null);
    const bytes = written((writer) => (writer.array(count), items.forEach(() => writer.nil())));
    expect([
      unpack(bytes),
      new MsgpackReader(bytes).array(count),
      new MsgpackReader(pack(items)).array(count),
    ]).toEqual([items, count, count]);
    expect(() => new MsgpackReader(bytes).array(count - 1)).toThrow('an array has');
    expect(() => new MsgpackReader(bytes.subarray(0, -1)).array(count)).toThrow('an array has');
  },
);

test.each<[string, number, (reader: MsgpackReader) => unknown]>([
  ['a number', 0x80, (reader) => reader.uint()],
  ['a number', 0xcb, (reader) => reader.uint()],
  ['a number', 0xd0, (reader) => reader.uint()],
  ['a boolean', 0xc0, (reader) => reader.boolean()],
  ['a string', 0xdc, (reader) => reader.string(9)],
  ['bytes', 0xc7, (reader) => reader.bytes(9)],
  ['an array', 0xdb, (reader) => reader.array(9)],
  ['an array', 0xde, (reader) => reader.array(9)],
])('%s is not read from a value with the neighbouring code %i', (what, code, read) => {
  expect(() => read(new MsgpackReader(Uint8Array.of(code, ...new Uint8Array(20))))).toThrow(
    `expected ${what}`,
  );
});

test('a text that is not UTF-8 is refused', () => {
  expect(() => new MsgpackReader(Uint8Array.of(0xa2, 0xc3, 0x28)).string(9)).toThrow('not valid UTF-8');
});

test('booleans, encoded values and an array of unknown length make the buffer grow too', () => {
  const values = [
    written((writer) => (writer.raw(Uint8Array.of(0x93, 1)), writer.boolean(true), writer.boolean(false))),
    written((writer) => (writer.raw(Uint8Array.of(0x92)), writer.boolean(true), writer.openArray()(0))),
    written((writer) => (writer.raw(Uint8Array.of(0x91)), writer.boolean(false))),
  ];
  expect(values.map((bytes): unknown => unpack(bytes))).toEqual([[1, true, false], [true, []], [false]]);
});

test('data that are cut off are not read from the memory behind their frame', () => {
  const bytes = written((writer) => writer.bytes(Uint8Array.of(1, 2, 3)));
  expect(() => new MsgpackReader(bytes.subarray(0, -1)).bytes(9)).toThrow('it ends too early');
});
