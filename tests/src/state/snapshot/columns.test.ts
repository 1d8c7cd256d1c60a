import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { createColumnReader, createColumnWriter } from '../../../../src/state/snapshot/columns.ts';
import { createBlockHasher, createRowHasher } from '../../../../src/state/hash/hash.ts';

const table = {
  name: { type: 'text', nullable: true },
  brokers: { type: 'list', of: { type: 'id' } },
  labels: { type: 'map', optional: true },
} as const;
const write = createColumnWriter(table);
const read = createColumnReader(table);

const text = fc.constantFrom('', 'a', 'b', 'a,b', 'null', 'é'.repeat(3_000));
const row = fc.record(
  { name: fc.option(text), brokers: fc.array(text, { maxLength: 2 }), labels: fc.dictionary(text, text) },
  { requiredKeys: ['name', 'brokers'] },
);

describe('a block of rows by column', () => {
  it('gives the same rows back', async () => {
    await fc.assert(
      fc.property(fc.array(row, { minLength: 1 }), (rows) => {
        const again = read(write(rows), 'block').rows;
        expect(again).toEqual(rows);
        expect(again.map((one) => 'labels' in one)).toEqual(rows.map((one) => 'labels' in one));
      }),
    );
  });

  it('has the hash and the size of its rows together', async () => {
    const [hashOne, hashAll] = [createRowHasher('t', table), createBlockHasher('t', table)];
    await fc.assert(
      fc.property(fc.array(row, { minLength: 1 }), (rows) => {
        const sum = rows
          .map(hashOne)
          .reduce((x, y) => ({ a: (x.a + y.a) | 0, b: (x.b + y.b) | 0, bytes: x.bytes + y.bytes }));
        expect(hashAll(read(write(rows), 'block').columns, rows.length)).toEqual(sum);
      }),
    );
  });

  it('has each value once, whatever the order of its keys', () => {
    const rows = [
      { name: 'x', brokers: ['b1'], labels: { b: '2', a: '1' } },
      { name: 'y', brokers: ['b1'] },
      { name: 'x', brokers: ['b1'], labels: { a: '1', b: '2' } },
    ];
    expect(write(rows)).toEqual({
      name: { values: ['x', 'y'], picks: [1, 2, 1] },
      brokers: { values: [['b1']], picks: [1, 1, 1] },
      labels: { values: [{ a: '1', b: '2' }], picks: [1, 0, 1] },
    });
  });

  it('has no column for a field that no row has, so that a new optional field changes no bytes', () => {
    expect(write([{ name: 'x', brokers: [] }])).not.toHaveProperty('labels');
  });

  const name = { values: ['x'], picks: [1] };
  const brokers = { values: [[]], picks: [1] };
  it.each([
    [{ name }, /block.brokers: is missing/],
    [{ name, brokers, zone: name }, /block.zone: is not a known field/],
    [{ name, brokers: { ...brokers, more: 1 } }, /brokers.more: is not a known field/],
    [{ name, brokers: name }, /brokers.values\[0]: must be a list/],
    [{ name, brokers: { ...brokers, picks: [1, 1] } }, /must be a list of 1 numbers/],
    [{ name, brokers: { ...brokers, picks: [0] } }, /picks\[0]: picks no value/],
    [{ name, brokers: { ...brokers, picks: [2] } }, /picks\[0]: picks no value/],
    [{ name, brokers: { ...brokers, picks: ['1'] } }, /brokers.picks: must be/],
  ])('refuses %j', (block, message) => {
    expect(() => read(block, 'block')).toThrow(message);
  });
});
