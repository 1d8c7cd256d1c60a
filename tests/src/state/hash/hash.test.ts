import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { inOrder } from '../../../../placement/model/index.ts';
import { hashRow, createRowHasher, StateHash, type Plain } from '../../../../src/state/hash/hash.ts';
import { scaled } from '../../../support/scale.ts';

const header = hashRow('header', {});
const digest = (rows: readonly Plain[]) => {
  const hash = new StateHash();
  for (const row of rows) hash.add(hashRow('t', row));
  return hash.digest(header);
};

describe('the state hash', () => {
  it('is 16 hex digits and never changes between versions, since members compare it', () => {
    expect(digest([])).toBe(FROZEN_EMPTY);
    expect(digest([{ id: 'b1', n: 1, list: ['a', null, true], big: 2 ** 40 }])).toBe(FROZEN_ROW);
  });

  it('does not depend on the order of rows, nor on removed rows', () => {
    const rows: Plain[] = [{ a: 1 }, { a: 2 }, { b: 'x' }];
    expect(digest([...rows].reverse())).toBe(digest(rows));
    const hash = new StateHash();
    for (const row of rows) hash.add(hashRow('t', row));
    hash.remove(hashRow('t', { a: 2 }));
    expect(hash.digest(header)).toBe(digest([{ a: 1 }, { b: 'x' }]));
  });

  it('is the same from a field table as from the canonical form, whatever the order of keys', () => {
    const id = { type: 'id', meaning: '' } as const;
    const move = { type: 'record', of: { from: id, to: id }, nullable: true, meaning: '' } as const;
    const fields = { leader: id, home: { ...id, optional: true }, move } as const;
    for (const row of [
      { move: null, leader: 'b1' },
      { move: { to: 'b2', from: 'b1' }, home: 'b3', leader: 'b1' },
    ])
      expect(createRowHasher('t', fields)(row)).toEqual(hashRow('t', inOrder(fields)(row)));
  });

  it('differs for rows that differ in one value', () => {
    const rows: Plain[] = [
      { a: 1 },
      { a: 1 + 2 ** 32 },
      { a: 1 + 2 ** 33 },
      { a: -1 },
      { a: '1' },
      { a: null },
      { a: false },
      { a: true },
      { a: [] },
      { a: {} },
      { a: [1] },
      { a: ['1'] },
      { a: ['', ''] },
      { a: [''] },
      { a: ['x', ''] },
      { a: ['', 'x'] },
      { b: 1 },
      { a: 1, b: null },
      {},
    ];
    expect(new Set(rows.map((row) => digest([row]))).size).toBe(rows.length);
    expect(new StateHash().digest(hashRow('x', { a: 1 }))).not.toBe(
      new StateHash().digest(hashRow('y', { a: 1 })),
    );
  });

  it('does not collide for similar rows, in either lane', () => {
    const a = new Set<number>();
    const b = new Set<number>();
    const both = new Set<string>();
    const N = 20_000;
    for (let i = 0; i < N; i++) {
      const row = hashRow('assignment', { shard: `stream:s/${i}`, generation: i % 7 });
      a.add(row.a);
      b.add(row.b);
      both.add(`${row.a},${row.b}`);
    }
    expect(both.size).toBe(N);
    // 20,000 random values of 32 bits have about 0.05 collisions.
    expect(a.size).toBeGreaterThan(N - 5);
    expect(b.size).toBeGreaterThan(N - 5);
  });

  it('changes with any field of any row', async () => {
    const plain = fc.letrec<{ value: Plain }>((tie) => ({
      value: fc.oneof(
        { depthSize: 'small' },
        fc.constant(null),
        fc.boolean(),
        fc.maxSafeInteger(),
        fc.string(),
        fc.array(tie('value'), { maxLength: 3 }),
        fc.dictionary(fc.string(), tie('value'), { maxKeys: 3 }),
      ),
    })).value;
    await fc.assert(
      fc.property(plain, plain, (x, y) => {
        const same = JSON.stringify(x) === JSON.stringify(y);
        expect(digest([x]) === digest([y])).toBe(same);
      }),
      { numRuns: scaled(2_000) },
    );
  });
});

const FROZEN_EMPTY = '7dd858d66d11987f';
const FROZEN_ROW = '120c2b96f06e399b';
