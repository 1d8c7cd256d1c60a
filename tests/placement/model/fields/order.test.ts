import { describe, expect, it } from 'vitest';
import { defaultsOf, inOrder, patchOf, type FieldTable } from '../../../../placement/model/index.ts';

const table = {
  name: { type: 'text', default: 'x' },
  cap: { type: 'integer', min: 0, max: 9, nullable: true, default: null },
  labels: { type: 'map', default: {} },
  parts: { type: 'list', of: { type: 'record', of: { b: { type: 'counter' }, a: { type: 'counter' } } } },
  note: { type: 'text', optional: true },
} as const satisfies FieldTable;

describe('inOrder', () => {
  it('returns the fields of the table in the order of the table, at every depth', () => {
    const given = {
      more: 1,
      note: 'n',
      parts: [{ a: 1, b: 2 }],
      labels: { z: '1', a: '2' },
      cap: null,
      name: 'x',
    };
    expect(JSON.stringify(inOrder(table)(given))).toBe(
      '{"name":"x","cap":null,"labels":{"a":"2","z":"1"},"parts":[{"b":2,"a":1}],"note":"n"}',
    );
  });

  it('leaves out an optional field that the row does not have', () => {
    const row = inOrder(table)({ name: 'x', cap: 1, labels: {}, parts: [] });
    expect(Object.keys(row)).toEqual(['name', 'cap', 'labels', 'parts']);
  });

  it('copies only the fields that a patch has', () => {
    expect(inOrder(patchOf(table))({ cap: 3 })).toEqual({ cap: 3 });
  });
});

describe('defaultsOf', () => {
  it('returns a row with every default', () => {
    const { name, cap, labels } = table;
    expect(defaultsOf({ name, cap, labels })).toEqual({ name: 'x', cap: null, labels: {} });
  });
});
