import { describe, expect, it } from 'vitest';
import type { FieldTable } from '../../../../placement/model/index.ts';
import { createRowReader } from '../../../../src/state/read/table.ts';

const read = createRowReader({
  id: { type: 'id' },
  cap: { type: 'integer', min: 1, max: 9, nullable: true },
  role: { type: 'oneOf', of: ['a', 'b'] },
  on: { type: 'boolean', optional: true },
  labels: { type: 'map' },
  patch: { type: 'mapPatch' },
  parts: { type: 'list', of: { type: 'record', of: { n: { type: 'counter' } } } },
} as const satisfies FieldTable);

const ROW = { id: 'x', cap: null, role: 'a', labels: { a: 'b' }, patch: { a: null }, parts: [{ n: 1 }] };

describe('createRowReader', () => {
  it('returns a valid row, with and without optional fields', () => {
    expect(read(ROW, 'row')).toEqual(ROW);
    expect(read({ ...ROW, on: true }, 'row')).toEqual({ ...ROW, on: true });
  });

  it("returns the keys in the table's order, whatever order they have", () => {
    const { id, ...rest } = ROW;
    expect(Object.keys(read({ ...rest, id }, 'row'))).toEqual(Object.keys(ROW));
  });

  it('refuses a row that lacks any one of its required fields', () => {
    for (const key of Object.keys(ROW)) {
      const rest = Object.fromEntries(Object.entries(ROW).filter(([other]) => other !== key));
      expect(() => read(rest, 'row')).toThrow(`row.${key}: is missing`);
    }
  });

  it('does not check limits', () => {
    expect(read({ ...ROW, cap: 1_000 }, 'row').cap).toBe(1_000);
  });

  it.each<[string, unknown, string]>([
    ['a list instead of a map', [], 'row: must be a map'],
    ['a missing field', { ...ROW, id: undefined, cap: 1 }, 'row.id: must be a string'],
    ['an unknown field', { ...ROW, more: 1 }, 'row.more: is not a known field'],
    ['null in a field that is never null', { ...ROW, role: null }, 'row.role: must be one of a, b'],
    ['another type', { ...ROW, on: 1 }, 'row.on: must be true or false'],
    ['a negative number', { ...ROW, cap: -1 }, 'row.cap: must be a whole number'],
    ['a label that is null', { ...ROW, labels: { a: null } }, 'row.labels.a: must be a string'],
    ['a new label that is a number', { ...ROW, patch: { a: 1 } }, 'row.patch.a: must be a string or null'],
    [
      'a list item with a wrong type',
      { ...ROW, parts: [{ n: 1 }, { n: 'x' }] },
      'row.parts[1].n: must be a whole number',
    ],
    ['a list item without a field', { ...ROW, parts: [{}] }, 'row.parts[0].n: is missing'],
  ])('refuses %s and says where', (_what, value, message) => {
    expect(() => read(value, 'row')).toThrow(message);
  });
});
