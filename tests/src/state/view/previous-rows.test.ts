import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { hashRow, StateHash } from '../../../../src/state/hash/hash.ts';
import { Table } from '../../../../src/state/tables/table.ts';

const write = fc.tuple(fc.integer({ min: 0, max: 9 }), fc.option(fc.integer({ min: 0, max: 99 })));

test('a frozen view of a table does not change with later writes', async () => {
  await fc.assert(
    fc.property(fc.array(write), fc.array(write), (earlier, later) => {
      const table = new Table<number, { readonly value: number }>(new StateHash(), (row) =>
        hashRow('row', row),
      );
      const apply = ([key, value]: [number, number | null]): void => {
        if (value === null) table.delete(key);
        else table.put(key, { value });
      };
      earlier.forEach(apply);
      const before = new Map(table.rows);
      const frozen = table.freeze();
      for (const each of later) {
        apply(each);
        expect(frozen.size).toBe(before.size);
        expect(new Map(frozen)).toEqual(before);
        expect(new Set(frozen.keys())).toEqual(new Set(before.keys()));
        expect([...frozen.values()]).toHaveLength(before.size);
        for (let key = 0; key < 10; key++) {
          expect(frozen.get(key)).toBe(before.get(key));
          expect(frozen.has(key)).toBe(before.has(key));
        }
      }
      table.release();
      apply([3, 7]);
      expect(table.rows.get(3)).toEqual({ value: 7 });
    }),
  );
});
