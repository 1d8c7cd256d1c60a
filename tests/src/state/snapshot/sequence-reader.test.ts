import { Packr } from 'msgpackr';
import { expect, it } from 'vitest';
import { atOnce, SequenceReader, type Steps } from '../../../../src/state/snapshot/sequence-reader.ts';

const packr = new Packr({ useRecords: false });
const VALUES = [1, 'two', { three: 3, text: 'x'.repeat(40), list: [1.5, null, -70_000, 2 ** 40, 'ü'] }];
const bytes = Buffer.concat([
  Buffer.from([0x82, 0xdd, 0, 0, 0, 3]),
  ...VALUES.map((value) => Buffer.from(packr.pack(value))),
]);

function* all(): Steps<unknown> {
  const reader = new SequenceReader();
  const found: unknown[] = [yield* reader.mapHeader(), yield* reader.arrayHeader()];
  yield* reader.values(2, (value) => found.push(value));
  found.push(yield* reader.value());
  yield* reader.end();
  return found;
}

it('reads headers and values one after the other', () => {
  expect(atOnce(all(), bytes)).toEqual([2, 3, ...VALUES]);
});

it('reads the same from chunks of any size', () => {
  for (let size = 1; size <= bytes.length; size += 1) {
    const steps = all();
    let at = 0;
    let step = steps.next(null);
    while (step.done !== true) {
      step = steps.next(at < bytes.length ? bytes.subarray(at, at + size) : null);
      at += size;
    }
    expect(step.value, `chunks of ${size} bytes`).toEqual([2, 3, ...VALUES]);
  }
});

it('refuses bytes that end too early or too late, and a value where a header should be', () => {
  for (let length = 0; length < bytes.length; length += 1) {
    expect(() => atOnce(all(), bytes.subarray(0, length)), `${length} bytes`).toThrow('end too early');
  }
  expect(() => atOnce(all(), Buffer.concat([bytes, bytes]))).toThrow('bytes after its end');
  expect(() => atOnce(all(), bytes.subarray(1))).toThrow('a map was expected');
  expect(() => atOnce(all(), Buffer.concat([bytes.subarray(0, 1), bytes]))).toThrow('a list was expected');
});

it('passes on an error of the caller', () => {
  const reader = new SequenceReader();
  const failing = reader.values(1, () => {
    throw new Error('no such row');
  });
  expect(() => atOnce(failing, bytes.subarray(6))).toThrow('no such row');
});
